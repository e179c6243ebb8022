package nemesis

import (
	"context"
	"errors"
	"time"

	"cartwheel/harness"
)

// A commandDrivenStore is a third-party store whose administrative tasks and membership
// changes are commands in its target file.
type commandDrivenStore interface {
	// Faults lists the faults of a kind for which the store has commands. If there are none, the
	// error says what to do.
	Faults(c harness.Cluster, kind string) ([]string, error)
	// Serving reports whether all members serve clients.
	Serving(ctx context.Context, c harness.Cluster) bool
	// Pace returns the store's time limits.
	Pace() harness.TimeLimits
}

// commandRefusalTimeout is how long a store may keep rejecting a command while all its members
// serve, in addition to its failure detection time. For example, etcd refuses membership changes
// until it has been connected to all members for five seconds.
const commandRefusalTimeout = 20 * time.Second

// noteRunningCommand notes that the command of a change or of a hook begins on a node.
func (reg *faultRegistry) noteRunningCommand(f harness.Fault, n harness.NodeID) {
	reg.running.Store(f.Kind, n)
	announceRequest(f)
}

func announceRequest(f harness.Fault) {
	if f.OnRequest != nil {
		f.OnRequest()
	}
}

// commandRetryPauseMin is the first pause before a command is repeated. It is short because the
// first attempt often meets a node that has only just started.
const commandRetryPauseMin = 125 * time.Millisecond

// retryCommand repeats do until it succeeds. Other faults may be the cause of a failure, so it
// gives up only when ctx ends, or when do has kept failing while the store serves. The caller
// holds the registry's lock, and do is called with the lock held.
func (reg *faultRegistry) retryCommand(
	ctx context.Context, store commandDrivenStore, c harness.Cluster, do func() error,
) error {
	var commandErr error
	var since time.Time // start of the current run of failures on a serving store
	err := reg.retryWithBackoff(ctx, commandRetryPauseMin, changeRetryInterval, func() error {
		err := do()
		if err == nil || ctx.Err() != nil {
			return err
		}

		excused := errors.Is(err, harness.ErrPending) || errors.Is(err, errRequiredNodesStopped)
		_ = reg.withoutLock(ctx, func() error {
			excused = excused || !store.Serving(ctx, c)
			return nil
		})

		switch {
		case excused:
			since = time.Time{}
		case since.IsZero():
			since = time.Now()
		case time.Since(since) >= commandRefusalTimeout+store.Pace().Notice:
			commandErr = err
			return nil
		}
		return err
	})
	return errors.Join(err, commandErr)
}
