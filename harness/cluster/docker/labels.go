package docker

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/docker/docker/api/types/filters"
)

// Labels on the objects that a run creates.
const (
	labelOurs = "cartwheel"      // "true"
	labelRun  = "cartwheel.run"  // the run's name
	labelNode = "cartwheel.node" // on containers and volumes: the node that they belong to
	labelRole = "cartwheel.role" // containers: "host", "store", "companion", ...
	labelPid  = "cartwheel.pid"  // the creating process, for diagnostics only
	// the host name of that process; its lease can be checked only there
	labelMachine  = "cartwheel.machine"
	labelLease    = "cartwheel.lease" // path of the process's lock file
	labelRunStart = "cartwheel.since" // when the run began, in Unix seconds
	// on sidecars: the ID of the container that they are attached to
	labelAttached = "cartwheel.attached"
	// on sidecars: that container's initial state, for diagnostics only
	labelInitialState = "cartwheel.found"
	labelImageKind    = "cartwheel.image" // images, which outlive runs: "store" or "host"
)

// An ownerProcess is the process that created an object, according to the object's labels.
type ownerProcess struct {
	machine string
	lease   string
	since   time.Time
}

func (o ownerProcess) labels(run string) map[string]string {
	return map[string]string{
		labelOurs:     "true",
		labelRun:      run,
		labelPid:      strconv.Itoa(os.Getpid()),
		labelMachine:  o.machine,
		labelLease:    o.lease,
		labelRunStart: strconv.FormatInt(o.since.Unix(), 10),
	}
}

func ownerOf(labels map[string]string) ownerProcess {
	seconds, err := strconv.ParseInt(labels[labelRunStart], 10, 64)
	if err != nil {
		seconds = 0 // treat an invalid label as very old
	}
	return ownerProcess{machine: labels[labelMachine], lease: labels[labelLease], since: time.Unix(seconds, 0)}
}

// Claim marks a run as live until release is called or this process dies. It returns the labels to
// put on the run's objects, which [IsOrphaned] checks. It needs no engine.
func Claim(ctx context.Context, run string) (labels map[string]string, release func(), err error) {
	held, err := acquireRunLease(ctx, run)
	if err != nil {
		return nil, nil, err
	}
	self := ownerProcess{machine: machineName(), lease: held.path, since: time.Now()}
	return self.labels(run), held.release, nil
}

// HasAbandonedClaims reports whether a process has died with a [Claim] on a run whose name has the
// prefix. Calling forget removes those claims.
func HasAbandonedClaims(prefix string) (some bool, forget func()) {
	paths, _ := filepath.Glob(filepath.Join(leaseDir(), "run-"+prefix+"*.lock"))
	paths = slices.DeleteFunc(paths, func(path string) bool {
		gone, _ := isLeaseHolderGone(path)
		return !gone
	})
	return len(paths) > 0, func() {
		for _, path := range paths {
			removeStaleLease(path)
		}
	}
}

// acquireRunLease acquires the lease of a run. It waits briefly, because a scan for stale runs
// holds the lease for a moment.
func acquireRunLease(ctx context.Context, run string) (*lease, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	held, err := awaitLease(ctx, "run-"+run)
	if err != nil {
		return nil, fmt.Errorf("run %s: is it running already? %w", run, err)
	}
	return held, nil
}

// IsOrphaned reports whether the run that created an object with these labels is gone.
func IsOrphaned(labels map[string]string) bool {
	return ownerOf(labels).isGone(machineName(), time.Now(), isLeaseHolderGone)
}

// abandonedAfter is the age at which a run counts as abandoned if its lease cannot be checked. No
// run lasts that long.
const abandonedAfter = 6 * time.Hour

// isGone reports whether the owner is gone. A live owner on this machine is never stale, however
// old its run. If the lease cannot be checked from here, the run's age decides.
func (o ownerProcess) isGone(machine string, now time.Time, gone func(path string) (bool, error)) bool {
	if o.machine == machine && o.lease != "" {
		if dead, err := gone(o.lease); err == nil {
			return dead
		}
	}
	return now.Sub(o.since) > abandonedAfter
}

// machineName names this machine, or the container that the harness runs in.
func machineName() string {
	name, err := os.Hostname()
	if err != nil {
		return "unknown"
	}
	return name
}

// runFilter returns a filter for the objects of one run, or of all runs if run is empty. It
// requires the run label, because containers that users start from our images inherit the other
// labels.
func runFilter(run string) filters.Args {
	label := labelRun
	if run != "" {
		label += "=" + run
	}
	return filters.NewArgs(filters.Arg("label", labelOurs+"=true"), filters.Arg("label", label))
}
