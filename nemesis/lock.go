package nemesis

import (
	"context"
	"fmt"
	"sync"
	"time"

	"cartwheel/harness"
)

// A lock is held over calls of the cluster. It is a channel, so that waiting for it ends with
// the context and lets virtual time pass. The channel is made at first use, because it belongs
// to the bubble of a simulation, and a nemesis may be older than that. The zero value works.
type lock struct {
	once sync.Once
	ch   chan struct{}
}

// moment is how long a lock rests between two holders. It is longer than the nanoseconds by
// which a runner separates faults that are planned for one instant.
const moment = time.Microsecond

// acquire returns once the lock is held, or with the context's error. It then waits a moment.
// In virtual time the holder before has recorded its fault by then, so that the scheduler does
// not decide the order of the records.
func (l *lock) acquire(ctx context.Context) error {
	l.once.Do(func() { l.ch = make(chan struct{}, 1) })
	select {
	case l.ch <- struct{}{}:
		wait(ctx, moment)
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *lock) release() { <-l.ch }

// A side of a fault is its injection or its heal.
type side struct{ verb, done string }

var (
	injecting = side{"inject", "injected"}
	healing   = side{"heal", "healed"}
)

// hold acquires the lock to inject or heal a fault. A failure is a problem of the fault.
func (l *lock) hold(ctx context.Context, e proof, s side, f harness.Fault) error {
	err := l.acquire(ctx)
	if err == nil {
		return nil
	}
	e.problem("it was not %s: %v", s.done, err)
	return fmt.Errorf("%s %s: %w", s.verb, f.ID, err)
}

// await acquires a lock that the fault before holds until it is healed. If that takes too long, the
// fault before has the problem, and this one is left out.
func (l *lock) await(ctx context.Context, e proof, f harness.Fault) error {
	err := l.acquire(ctx)
	if err == nil {
		return nil
	}
	e.missed("it was not injected: the fault before it was not healed in time")
	return fmt.Errorf("inject %s: %w", f.ID, err)
}

// turns keeps two faults of a nemesis from being active at once, since their probes would
// look at the same clock or disk. Plans keep them apart, but a heal may be late: it may wait
// for a node to run.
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

// has reports whether it is the fault's turn. Otherwise it never began, and what it would have
// touched belongs to another. The caller holds the registry's lock.
func (t *turns) has(f harness.Fault) bool { return t.begun == f.ID }

// end passes the turn on. The caller holds the registry's lock.
func (t *turns) end() {
	t.begun = ""
	t.turn.release()
}
