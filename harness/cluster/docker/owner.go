package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// Claim marks a run as live until release is called or this process dies. It returns the labels to
// put on the run's objects, which [IsOrphaned] checks. It needs no engine.
func Claim(ctx context.Context, run string) (labels map[string]string, release func(), err error) {
	// A scan for stale runs holds the lease for a moment.
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	held, err := awaitLease(ctx, "run-"+run)
	if err != nil {
		return nil, nil, fmt.Errorf("run %s: is it running already? %w", run, err)
	}

	here := currentPlace()
	here.recordBoot()
	return map[string]string{
		labelOurs:         "true",
		labelRun:          run,
		labelOldStart:     "99999999999",
		labelLease:        held.path,
		labelPid:          strconv.Itoa(os.Getpid()),
		labelMachine:      here.machine,
		labelBoot:         here.boot,
		labelPidNamespace: here.pidNamespace,
	}, held.release, nil
}

// HasAbandonedClaims reports whether a process has died with a [Claim] on a run whose name has the
// prefix. Calling forget removes those claims.
func HasAbandonedClaims(prefix string) (some bool, forget func()) {
	paths, _ := filepath.Glob(filepath.Join(leaseDir(), "run-"+prefix+"*.lock"))
	paths = slices.DeleteFunc(paths, func(path string) bool { return inspectLease(path) != leaseAbandoned })
	return len(paths) > 0, func() {
		for _, path := range paths {
			removeStaleLease(path)
		}
	}
}

// IsOrphaned reports whether it is proven that the process that created an object with these labels
// has ended. Neither a missing lock file nor the age of a run proves that: the process may have
// another temporary folder, or run on another machine.
func IsOrphaned(labels map[string]string) bool {
	here := currentPlace()
	there := place{machine: labels[labelMachine], boot: labels[labelBoot], pidNamespace: labels[labelPidNamespace]}
	lease := inspectLease(leasePath(labels))

	switch {
	case lease == leaseHeld:
		return false
	case there.boot == "" || here.boot == "":
		return lease == leaseAbandoned && there.machine == here.machine
	case there.boot != here.boot: // another kernel's locks need not show here, even in a shared folder
		return there.machine == here.machine && there.isBootRecorded()
	case lease == leaseAbandoned:
		return true
	}
	return there == here && here.pidNamespace != "" && isProcessGone(labels[labelPid])
}

func leasePath(labels map[string]string) string {
	return cmp.Or(labels[labelLease], labels[labelOldLease])
}

// isProcessGone reports whether no process of any user has the ID in this PID namespace.
func isProcessGone(id string) bool {
	pid, err := strconv.Atoi(id)
	return err == nil && pid > 0 && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}

// A place is where a process runs. A field that the system does not tell is empty.
type place struct {
	machine      string // the host name, which may be that of a container
	boot         string // differs for each start of each kernel
	pidNamespace string // unique among the namespaces that exist in that kernel
}

func currentPlace() place {
	machine, _ := os.Hostname()
	return place{machine: machine, boot: bootID(), pidNamespace: pidNamespaceID()}
}

// bootRecordPath names a file that outlasts a reboot, unlike the temporary folder. It tells an
// earlier boot of this machine from another machine with the same name, such as a clone.
func (p place) bootRecordPath() (string, error) {
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "cartwheel", "boots", url.PathEscape(p.machine+"-"+p.boot)), err
}

// recordBoot ignores errors. Without the record, only the user can remove a run after a reboot.
func (p place) recordBoot() {
	if path, err := p.bootRecordPath(); err == nil && os.MkdirAll(filepath.Dir(path), 0o700) == nil {
		_ = os.WriteFile(path, nil, 0o600)
	}
}

func (p place) isBootRecorded() bool {
	path, err := p.bootRecordPath()
	if err == nil {
		_, err = os.Stat(path)
	}
	return err == nil
}
