package runner

import (
	"context"
	"errors"
	"time"

	"cartwheel/harness"
	retry "cartwheel/internal/fault/restart"
)

const (
	// exitsFor is how long a correct node may exit at each start, for example until its old lease
	// has expired. A store's own times can raise and lower it.
	exitsFor = 45 * time.Second
	// slowAfter is the least time that a recovery takes before clients slow down.
	slowAfter = 30 * time.Second
)

// heal undoes a fault, even if the run was interrupted. If a node cannot be started, the fault is
// not verified and the run cannot be valid any more, so it is marked to end.
func (r *run) heal(ctx context.Context, f harness.Fault, e *harness.Evidence, delay time.Duration,
) error {
	// Healing may have to wait for other faults to end.
	healing, limit := context.WithoutCancel(ctx), r.o.FaultLimit+max(0, r.o.Time+delay-r.now())
	if !harness.Simulated(r.rec.Plan.World) { // virtual time costs nothing
		policy := retry.Policy{Limit: r.retryLimit(f), Stop: ctx.Done()}
		if healing = retry.With(healing, policy); restartsNodes(f) {
			limit += policy.Limit
		}
	}
	healing, cancel := context.WithTimeout(healing, limit)
	defer cancel()
	err := guarded(func() error { return r.o.Nemesis.Heal(healing, r.o.Cluster, f, e, r.now) })
	if errors.Is(err, retry.ErrGivenUp) && !r.restarts.givenUp.Swap(true) {
		r.board.note("the run ends early, because a node does not start after " + f.ID)
	}
	return err
}

// retryLimit returns how long the heal of a fault retries a node that does not start. It counts
// from the end of the faults that do not wait for this one, because they may be the cause.
func (r *run) retryLimit(f harness.Fault) time.Duration {
	if r.restarts.givenUp.Load() {
		return 0
	}
	end, awaited := f.Stop, r.restarts.of(f) != nil
	for _, g := range r.rec.Plan.Schedule {
		if g.Start < f.Stop || !awaited {
			end = max(end, g.Stop)
		}
	}
	own := max(exitsFor, r.o.ConvergeLimit) + r.o.Workload.Terms.Pace.Notice
	return end - f.Stop + min(r.o.StartLimit, own)
}

// slowDownIfLong slows the clients down once a recovery has taken longer than the planned load,
// until done is called. Otherwise the wait would make up most of the history.
func (r *run) slowDownIfLong() (done func()) {
	timer := time.AfterFunc(max(slowAfter, r.o.Time), func() { r.restarts.long.Add(1) })
	return func() {
		if !timer.Stop() {
			r.restarts.long.Add(-1)
		}
	}
}

// awaitFailed waits until the nodes that the last round of final reads skipped serve again, or
// until the deadline. No key can converge without them, and each round records every key.
func (f *finalReads) awaitFailed(ctx context.Context, deadline time.Duration) {
	began := f.now()
	ctx, cancel := context.WithTimeout(ctx, deadline-began)
	defer cancel()
	for _, n := range f.nodes {
		for len(f.failed[n]) >= failuresMax && !f.damaged(n) &&
			guarded(func() error { return f.o.Target.Ready(ctx, f.o.Cluster, n) }) != nil {
			if f.hopeless(ctx, began) || !sleep(ctx, rereadPause) {
				return
			}
		}
	}
}
