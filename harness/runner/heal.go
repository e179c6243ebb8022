package runner

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
	retry "cartwheel/internal/fault/restart"
)

const (
	// exitsFor is how long a correct node may keep exiting whenever it is started, for example
	// until its old lease has expired. The store's time limits can raise or lower this time, see
	// [loadingRun.recoveryLimit].
	exitsFor = 45 * time.Second
	// slowAfter is the least time that a recovery takes before clients slow down.
	slowAfter = 30 * time.Second
)

// heal undoes a fault, even if the run was interrupted. If a node cannot be started, the run cannot
// be valid any more, so heal ends the run early.
func (r *loadingRun) heal(ctx context.Context, f harness.Fault, e *harness.Evidence,
	delay time.Duration,
) error {
	// Healing may have to wait for other faults to end.
	healing, limit := context.WithoutCancel(ctx), r.o.FaultLimit+max(0, r.o.Time+delay-r.now())
	if r.o.Recovery == Observed && f.Does(harness.ChangesMembers) {
		// Let an interrupt cancel this heal: reverting a membership change may take minutes, and
		// such a cluster is removed after an interrupt anyway.
		healing = ctx
	}
	if !harness.Simulated(r.rec.Plan.World) {
		// A simulation needs no policy that cuts retries short, because virtual time costs nothing.
		policy := retry.Policy{Limit: r.retryLimit(f), Stop: ctx.Done()}
		policy.Useless = func() bool { return r.keepCrashing(ctx, f.Nodes) }
		policy.GivenUp = func() { r.endEarly("a node does not start after " + f.ID) }
		if healing = retry.With(healing, policy); restartsNodes(f) {
			limit += policy.Limit
		}
	}
	healing, cancel := context.WithTimeout(healing, limit)
	defer cancel()
	return guarded(func() error { return r.o.Nemesis.Heal(healing, r.o.Cluster, f, e, r.now) })
}

// endEarly skips the remaining faults and waits of a run that cannot be valid any more.
func (r *run) endEarly(reason string) {
	if !r.restarts.givenUp.Swap(true) {
		r.board.note("the run ends early, because " + reason)
		r.problem("the run ended early, because %s", reason)
	}
}

// noteExit ends the run early if the error of a readiness check says that a node has exited for
// good, although no fault is active and its files are intact.
func (r *run) noteExit(n harness.NodeID, err error) {
	if errors.Is(err, harness.ErrEnded) && r.o.Recovery == Observed && !r.damaged(n) &&
		r.restarts.active.Load() == 0 && !r.supervised.Load() {
		r.endEarly(string(n) + " has exited")
	}
}

// nodeEnded reports whether a wait after the load is pointless, because a node will not run again.
func (r *run) nodeEnded(ctx context.Context) bool {
	if r.o.Recovery != Observed {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, r.o.ReadyLimit)
	defer cancel()
	if k, ok := r.o.Cluster.(harness.Killer); ok && !r.restarts.givenUp.Load() {
		for _, n := range r.nodes {
			if alive, err := k.Alive(ctx, n); err == nil && !alive {
				ready := func() error { return r.o.Target.Ready(ctx, r.o.Cluster, n) }
				r.noteExit(n, guarded(ready))
			}
		}
	}
	return r.restarts.givenUp.Load()
}

// healed reports the end of a fault, and samples local copies again to see the fault's effects.
func (r *loadingRun) healed(f harness.Fault, e harness.Evidence) {
	outcome := "healed"
	down := func(n harness.NodeID) bool {
		_, overdue := r.restarts.overdue.Load(n)
		return overdue || r.restarts.givenUp.Load()
	}
	if restartsNodes(f) && slices.ContainsFunc(f.Nodes, down) {
		outcome = "ended, but a node does not serve"
	} else if len(e.Problems) > 0 {
		outcome = "ended, but was not verified"
	}
	r.board.ended(f, outcome)
	r.sampleAfterFault()
}

// retryLimit returns how long the heal of a fault retries a node that does not start. The limit
// includes the time until the end of all faults that do not wait for this fault, because they may
// be what keeps the node from starting.
func (r *loadingRun) retryLimit(f harness.Fault) time.Duration {
	if r.restarts.givenUp.Load() {
		return 0
	}
	end, awaited := f.Stop, r.restarts.of(f) != nil
	for _, g := range r.rec.Plan.Schedule {
		if g.Start < f.Stop || !awaited {
			end = max(end, g.Stop)
		}
	}
	return end - f.Stop + r.recoveryLimit()
}

// recoveryLimit returns how long a node that has been started may wait for its peers.
func (r *loadingRun) recoveryLimit() time.Duration {
	return min(r.o.StartLimit, max(exitsFor, r.o.ConvergeLimit)+r.o.Workload.Terms.Pace.Notice)
}

// slowDownIfLong slows the clients down once a recovery has taken longer than the planned load,
// until done is called. Otherwise the wait would make up most of the history.
func (r *loadingRun) slowDownIfLong() (done func()) {
	timer := time.AfterFunc(max(slowAfter, r.o.Time), func() { r.restarts.long.Add(1) })
	return func() {
		if !timer.Stop() {
			r.restarts.long.Add(-1)
		}
	}
}

// awaitFailed waits until the nodes that the last round of final reads skipped serve again, or
// until the deadline. No key can converge without those nodes, so further rounds would only fill
// the history with reads of every key.
func (f *finalReads) awaitFailed(ctx context.Context, deadline time.Duration) {
	began := f.now()
	ctx, cancel := context.WithTimeout(ctx, deadline-began)
	defer cancel()
	for _, n := range f.nodes {
		for len(f.failed[n]) >= failuresMax && !f.damaged(n) &&
			guarded(func() error { return f.o.Target.Ready(ctx, f.o.Cluster, n) }) != nil {
			if f.nodeEnded(ctx) || f.hopeless(ctx, began) || !ctxtime.Sleep(ctx, rereadPause) {
				return
			}
		}
	}
}
