package runner

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/internal/panics"
)

const (
	// restartExitTolerance is how long a correct node may keep exiting whenever it is started, for
	// example until its old lease has expired. The store's time limits can raise or lower this
	// time, see [loadPhase.recoveryLimit].
	restartExitTolerance = 45 * time.Second
)

// healFault undoes a fault, even if the run was interrupted. If a node cannot be started, the run
// cannot be valid any more, so healFault ends the run early.
func (r *loadPhase) healFault(ctx context.Context, f harness.Fault, e *harness.Evidence, delay time.Duration) error {
	// Healing may have to wait for other faults to end.
	healing, limit := context.WithoutCancel(ctx), r.opts.FaultLimit+max(0, r.opts.Time+delay-r.now())
	if r.opts.Recovery == Observed && f.Does(harness.ChangesMembers) {
		// Let an interrupt cancel this heal: reverting a membership change may take minutes, and
		// such a cluster is removed after an interrupt anyway.
		healing = ctx
	}

	if !harness.Simulated(r.recording.Plan.Backend) {
		// A simulation needs no policy that cuts retries short, because virtual time costs nothing.
		f.RestartPolicy = &harness.RestartPolicy{
			Limit:       r.healRetryTimeLimit(f),
			Interrupted: func() bool { return ctx.Err() != nil },
			IsHopeless:  func() bool { return r.isAnyCrashLooping(ctx, f.Nodes) },
			OnGiveUp:    func() { r.endEarly("a node does not start after " + f.ID) },
		}
		if restartsNodes(f) {
			limit += f.RestartPolicy.Limit
		}
	}

	healing, cancel := context.WithTimeout(healing, limit)
	defer cancel()
	return panics.Catch(func() error { return r.opts.Nemesis.Heal(healing, r.opts.Cluster, f, e, r.now) })
}

// endEarly skips the remaining faults and waits of a run that cannot be valid any more.
func (r *runState) endEarly(reason string) {
	if !r.recoveries.givenUp.Swap(true) {
		r.progress.addNote("the run ends early, because " + reason)
		r.recordProblem(doubt.NotServing, "the run ended early, because %s", reason)
	}
}

// endEarlyIfExitedForGood ends the run early if the error of a readiness check says that a node has
// exited for good, although no fault is active and its files are intact.
func (r *runState) endEarlyIfExitedForGood(n harness.NodeID, err error) {
	if errors.Is(err, harness.ErrEnded) && r.opts.Recovery == Observed && !r.isDamaged(n) &&
		r.recoveries.activeFaults.Load() == 0 && !r.supervised.Load() {
		r.endEarly(string(n) + " has exited")
	}
}

// hasNodeExitedForGood reports whether a wait after the load is pointless, because a node will not
// run again.
func (r *runState) hasNodeExitedForGood(ctx context.Context) bool {
	if r.opts.Recovery != Observed {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, r.opts.ReadyLimit)
	defer cancel()

	if k, ok := r.opts.Cluster.(harness.Killer); ok && !r.recoveries.givenUp.Load() {
		for _, n := range r.currentNodes() {
			if alive, err := k.Alive(ctx, n); err == nil && !alive {
				ready := func() error { return r.opts.Target.Ready(ctx, r.opts.Cluster, n) }
				r.endEarlyIfExitedForGood(n, panics.Catch(ready))
			}
		}
	}
	return r.recoveries.givenUp.Load()
}

// reportHealAndResample reports the end of a fault, and samples local copies again to see the
// fault's effects.
func (r *loadPhase) reportHealAndResample(f harness.Fault, e harness.Evidence) {
	outcome := "healed"
	down := func(n harness.NodeID) bool {
		_, overdue := r.recoveries.overdueNodes.Load(n)
		return overdue || r.recoveries.givenUp.Load()
	}
	if restartsNodes(f) && slices.ContainsFunc(f.Nodes, down) {
		outcome = "ended, but a node does not serve"
	} else if len(e.Problems) > 0 {
		outcome = "ended, but was not verified"
	}
	r.progress.removeActiveFault(f, outcome)
	r.resampleRecentKeys()
}

// healRetryTimeLimit returns how long the heal of a fault retries a node that does not start. The
// limit includes the time until the end of all faults that do not wait for this fault, because they
// may be what keeps the node from starting.
func (r *loadPhase) healRetryTimeLimit(f harness.Fault) time.Duration {
	if r.recoveries.givenUp.Load() {
		return 0
	}
	end, awaited := f.Stop, r.recoveries.forFault(f) != nil
	for _, g := range r.recording.Plan.Schedule {
		if g.Start < f.Stop || !awaited {
			end = max(end, g.Stop)
		}
	}
	return end - f.Stop + r.recoveryLimit()
}

// recoveryLimit returns how long a node that has been started may wait for its peers.
func (r *loadPhase) recoveryLimit() time.Duration {
	notice := r.opts.Workload.Terms.TimeLimits.Notice
	return min(r.opts.StartLimit, max(restartExitTolerance, r.opts.ConvergeLimit)+notice)
}

// throttleOnLongRecovery slows the clients down, until done is called, once recoveries have doubled
// the planned length of the load. Otherwise the waits would make up most of the history, and of the
// keys that must be read at the end. delay is the time that earlier recoveries have added.
func (r *loadPhase) throttleOnLongRecovery(delay time.Duration) (done func()) {
	timer := time.AfterFunc(r.opts.Time-delay, func() { r.recoveries.longRecoveries.Add(1) })
	return func() {
		if !timer.Stop() {
			r.recoveries.longRecoveries.Add(-1)
		}
	}
}
