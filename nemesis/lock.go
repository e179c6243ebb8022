package nemesis

import (
	"context"
	"fmt"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// A contextLock is a mutex that may be held across calls to the cluster. It is a channel, so that a
// wait can be cancelled and lets virtual time advance. The channel is created on first use, because
// it must belong to the simulation's synctest bubble and a nemesis may be created outside it. The
// zero value is ready to use.
type contextLock struct {
	once sync.Once
	ch   chan struct{}
}

// handoverPause is the pause between two holders of a lock. It is longer than the nanoseconds by
// which the runner separates faults that are planned for the same instant.
const handoverPause = time.Microsecond

// acquire returns once the lock is held, or with the context's error. After acquiring it, it
// sleeps briefly. In virtual time this lets the previous holder record its fault first, so that
// the order of history lines does not depend on the scheduler.
func (l *contextLock) acquire(ctx context.Context) error {
	l.once.Do(func() { l.ch = make(chan struct{}, 1) })
	select {
	case l.ch <- struct{}{}:
		ctxtime.Sleep(ctx, handoverPause)
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *contextLock) release() { <-l.ch }

// A faultStep is one of the two steps of a fault, injection or healing, with its words for
// messages.
type faultStep struct{ verb, participle string }

var (
	injectStep = faultStep{"inject", "injected"}
	healStep   = faultStep{"heal", "healed"}
)

// acquireForStep acquires the lock to inject or heal a fault. A failure is recorded in the fault's
// evidence.
func (l *contextLock) acquireForStep(ctx context.Context, e evidenceRecorder, s faultStep, f harness.Fault) error {
	err := l.acquire(ctx)
	if err == nil {
		return nil
	}
	e.addProblem("it was not %s: %v", s.participle, err)
	return fmt.Errorf("%s %s: %w", s.verb, f.ID, err)
}

// acquireAfterPreviousFault acquires a lock that the previous fault holds until it is healed. On a
// timeout this fault is recorded as missed; the previous fault reports the real problem.
func (l *contextLock) acquireAfterPreviousFault(ctx context.Context, e evidenceRecorder, f harness.Fault) error {
	err := l.acquire(ctx)
	if err == nil {
		return nil
	}
	e.markNothingAffected("it was not injected: the fault before it was not healed in time")
	return fmt.Errorf("inject %s: %w", f.ID, err)
}

// faultSerializer keeps two faults of a nemesis from being active at once, since their probes would
// observe the same clock or disk. Plans keep them apart, but healing may be late because it waits
// for a node to run.
type faultSerializer struct {
	turn        contextLock // held while a fault is active
	activeFault string      // the active fault; guarded by the registry's lock
}

// beginFault waits for the fault's turn and acquires the registry's lock.
func (s *faultSerializer) beginFault(
	ctx context.Context, reg *faultRegistry, e evidenceRecorder, f harness.Fault,
) error {
	if err := s.turn.acquireAfterPreviousFault(ctx, e, f); err != nil {
		return err
	}
	if err := reg.lockAndRecordExits(ctx, e, injectStep, f); err != nil {
		s.turn.release()
		return err
	}
	s.activeFault = f.ID
	return nil
}

// isActive reports whether f is the active fault. If not, f was never injected, and healing it must
// not touch the state of another fault. The caller holds the registry's lock.
func (s *faultSerializer) isActive(f harness.Fault) bool { return s.activeFault == f.ID }

// endFault lets the next fault begin. The caller holds the registry's lock.
func (s *faultSerializer) endFault() {
	s.activeFault = ""
	s.turn.release()
}
