package nemesis

import (
	"context"
	"fmt"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// A lock is a mutex that may be held across calls to the cluster. It is a channel, so that a wait
// can be cancelled and lets virtual time advance. The channel is created on first use, because it
// must belong to the simulation's synctest bubble and a nemesis may be created outside it. The
// zero value is ready to use.
type lock struct {
	once sync.Once
	ch   chan struct{}
}

// moment is the pause between two holders of a lock. It is longer than the nanoseconds by which
// the runner separates faults that are planned for the same instant.
const moment = time.Microsecond

// acquire returns once the lock is held, or with the context's error. After acquiring it, it
// sleeps briefly. In virtual time this lets the previous holder record its fault first, so that
// the order of history lines does not depend on the scheduler.
func (l *lock) acquire(ctx context.Context) error {
	l.once.Do(func() { l.ch = make(chan struct{}, 1) })
	select {
	case l.ch <- struct{}{}:
		ctxtime.Sleep(ctx, moment)
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *lock) release() { <-l.ch }

// A side is one of the two steps of a fault, injection or healing, with its words for messages.
type side struct{ verb, done string }

var (
	injecting = side{"inject", "injected"}
	healing   = side{"heal", "healed"}
)

// hold acquires the lock to inject or heal a fault. A failure is recorded in the fault's evidence.
func (l *lock) hold(ctx context.Context, e proof, s side, f harness.Fault) error {
	err := l.acquire(ctx)
	if err == nil {
		return nil
	}
	e.problem("it was not %s: %v", s.done, err)
	return fmt.Errorf("%s %s: %w", s.verb, f.ID, err)
}

// await acquires a lock that the previous fault holds until it is healed. On a timeout this fault
// is recorded as missed; the previous fault reports the real problem.
func (l *lock) await(ctx context.Context, e proof, f harness.Fault) error {
	err := l.acquire(ctx)
	if err == nil {
		return nil
	}
	e.missed("it was not injected: the fault before it was not healed in time")
	return fmt.Errorf("inject %s: %w", f.ID, err)
}

// turns keeps two faults of a nemesis from being active at once, since their probes would observe
// the same clock or disk. Plans keep them apart, but healing may be late because it waits for a
// node to run.
type turns struct {
	turn  lock   // held while a fault is active
	begun string // the active fault; guarded by the registry's lock
}

// begin waits for the fault's turn and acquires the registry's lock.
func (t *turns) begin(ctx context.Context, reg *registry, e proof, f harness.Fault) error {
	if err := t.turn.await(ctx, e, f); err != nil {
		return err
	}
	if err := reg.hold(ctx, e, injecting, f); err != nil {
		t.turn.release()
		return err
	}
	t.begun = f.ID
	return nil
}

// has reports whether f is the active fault. If not, f was never injected, and healing it must not
// touch the state of another fault. The caller holds the registry's lock.
func (t *turns) has(f harness.Fault) bool { return t.begun == f.ID }

// end lets the next fault begin. The caller holds the registry's lock.
func (t *turns) end() {
	t.begun = ""
	t.turn.release()
}
