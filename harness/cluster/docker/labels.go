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

// Labels of everything that a run makes.
const (
	labelOurs = "cartwheel"      // "true"
	labelRun  = "cartwheel.run"  // the run's name
	labelNode = "cartwheel.node" // containers and volumes: whose
	labelRole = "cartwheel.role" // containers: "host", "store", "companion", ...
	labelPid  = "cartwheel.pid"  // the process that made it, for people
	// where that process runs: its lease can be judged only there
	labelMachine = "cartwheel.machine"
	labelLease   = "cartwheel.lease" // path of its locked file
	labelSince   = "cartwheel.since" // when it began, Unix seconds
	// sidecars: id of the container that they are attached to
	labelAttached = "cartwheel.attached"
	// sidecars: the state in which that was found, for people
	labelFound = "cartwheel.found"
	labelImage = "cartwheel.image" // images, which outlive runs: "store" or "host"
)

// An owner is the process that a run's objects belong to, as its labels tell.
type owner struct {
	machine string
	lease   string
	since   time.Time
}

func (o owner) labels(run string) map[string]string {
	return map[string]string{
		labelOurs:    "true",
		labelRun:     run,
		labelPid:     strconv.Itoa(os.Getpid()),
		labelMachine: o.machine,
		labelLease:   o.lease,
		labelSince:   strconv.FormatInt(o.since.Unix(), 10),
	}
}

func ownerOf(labels map[string]string) owner {
	seconds, err := strconv.ParseInt(labels[labelSince], 10, 64)
	if err != nil {
		seconds = 0 // a label nobody could have written: treat it as old
	}
	return owner{machine: labels[labelMachine], lease: labels[labelLease], since: time.Unix(seconds,
		0)}
}

// Claim marks a run as live until release is called or this process dies. It returns the labels
// for what the run makes, by which [Ownerless] judges it. It needs no engine.
func Claim(ctx context.Context, run string) (labels map[string]string, release func(), err error) {
	held, err := holdRun(ctx, run)
	if err != nil {
		return nil, nil, err
	}
	self := owner{machine: machine(), lease: held.path, since: time.Now()}
	return self.labels(run), held.release, nil
}

// Unreleased reports whether a process has died with a [Claim] on a run whose name has the prefix.
// Forget removes these claims.
func Unreleased(prefix string) (some bool, forget func()) {
	paths, _ := filepath.Glob(filepath.Join(leaseDir(), "run-"+prefix+"*.lock"))
	paths = slices.DeleteFunc(paths, func(path string) bool {
		gone, _ := holderGone(path)
		return !gone
	})
	return len(paths) > 0, func() {
		for _, path := range paths {
			dropLease(path)
		}
	}
}

// holdRun takes the lease of a run. Whoever looks for stale runs holds it for a moment, hence the
// short wait.
func holdRun(ctx context.Context, run string) (*lease, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	held, err := await(ctx, "run-"+run)
	if err != nil {
		return nil, fmt.Errorf("run %s: is it running already? %w", run, err)
	}
	return held, nil
}

// Ownerless reports whether the run is gone that has made what has these labels.
func Ownerless(labels map[string]string) bool {
	return ownerOf(labels).stale(machine(), time.Now(), holderGone)
}

// abandonedAfter is the age at which a run counts as left behind even if its owner
// cannot be asked. No run lasts that long.
const abandonedAfter = 6 * time.Hour

// stale reports whether the owner is gone. A live owner on this machine is never stale,
// however old its run. An owner that cannot be judged from here is by its age.
func (o owner) stale(machine string, now time.Time, gone func(path string) (bool, error)) bool {
	if o.machine == machine && o.lease != "" {
		if dead, err := gone(o.lease); err == nil {
			return dead
		}
	}
	return now.Sub(o.since) > abandonedAfter
}

// machine names this machine, or the container that the harness runs in.
func machine() string {
	name, err := os.Hostname()
	if err != nil {
		return "unknown"
	}
	return name
}

// ours selects everything that any run made, or one run if it is named. What has no run
// was started by hand: it inherits the other labels from our images.
func ours(run string) filters.Args {
	of := labelRun
	if run != "" {
		of += "=" + run
	}
	return filters.NewArgs(filters.Arg("label", labelOurs+"=true"), filters.Arg("label", of))
}
