package runner

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/ctxtime"
)

// lateFaultMinDurationCap caps the minimum duration of a fault that was injected late.
const lateFaultMinDurationCap = 2 * time.Second

// loadEndPollEvery is how often a load that runs past its planned time checks whether it may end.
const loadEndPollEvery = 100 * time.Millisecond

// runFault runs the i-th fault of the schedule. It heals the fault at the planned time, or at once
// if the load ends. No fault begins after the end of the load. On a busy machine a fault may begin
// late. It then still lasts half of its planned time, up to [lateFaultMinDurationCap], because a
// shorter fault would test nothing. See [recoveryTracker] for how recovery delays later faults.
func (r *loadPhase) runFault(ctx context.Context, i int, f harness.Fault, over <-chan struct{}) {
	// Faults that are planned for the same instant begin a nanosecond apart, in the schedule's
	// order.
	own := time.Duration(i)
	delay, restart := r.awaitEarlierRecoveries(i), r.recoveries.forFault(f)
	if restart != nil && i > 0 && r.shouldSkipFault(f.Start+delay) {
		restart.delay, restart.skipped = delay, true
		r.recoveries.finish(restart)
		return
	}

	if restart != nil {
		defer func() {
			restart.delay = max(delay, r.now()-f.Stop)
			r.recoveries.finish(restart)
			r.progress.extendPhase(r.opts.Time + restart.delay)
		}()
	}

	var triggeredBy harness.NodeID
	if f.On != nil && r.sleepUntil(ctx, f.Start+delay, over) {
		triggeredBy = r.awaitTrigger(ctx, &f)
		delay = r.now() - f.Start
	}
	defer r.startCopyReadsBeforeCrash(ctx, f, f.Start+delay, over).Wait()

	if !r.sleepUntil(ctx, f.Start+delay+own, over) {
		return
	}
	if due := r.now(); r.opts.Recovery == Observed && f.On == nil {
		r.recoveries.awaitHealedFaultRecovery()
		if delay += r.now() - due; ctx.Err() != nil {
			return
		}
	}

	if r.recoveries.loadEndedAt.Load() != nil {
		return
	}

	searching := r.newFaultStage() // the load must not end meanwhile
	defer searching.advanceTo(faultOver)
	if err := r.resolveRole(ctx, &f, f.Stop+delay, over); err != nil {
		evidence := harness.Evidence{Missed: errors.Is(err, errNoNode)}
		r.runAndRecordFaultAction(f, timeline.Inject, &evidence, func() error { return err })
		return
	}

	r.retargetAfterChanges(&f)
	in := r.beginFault(f)
	searching.advanceTo(faultOver)
	in.delay, in.triggeredBy = delay, triggeredBy
	in.inject(ctx)

	stop := r.healTimeAfterMemberChange(ctx, in.fault, r.healTime(f, in.evidence, delay))
	stop = r.healTimeAfterShutdown(ctx, f, stop, over)
	if !r.sleepUntil(ctx, stop+own, over) {
		ctxtime.Sleep(context.WithoutCancel(ctx), own+1)
	}

	r.delayHealForOverlap(ctx, in.fault)
	outcome := r.scheduledOutcome(f, max(delay, r.now()-f.Stop))
	if restart == nil {
		in.heal(ctx, outcome, nil)
		return
	}

	defer r.throttleOnLongRecovery(delay)()
	in.heal(ctx, outcome, nodesToAwait(f, nil))
	restart.healed.Store(true)
	r.awaitClientOpsSucceed(ctx, over)
}

// healTime returns when a fault is due to be healed. One that began late is extended.
func (r *loadPhase) healTime(f harness.Fault, evidence harness.Evidence, delay time.Duration) time.Duration {
	stop := f.Stop + delay
	if evidence.Injected <= 0 {
		return stop
	}

	stop = max(stop, evidence.Injected+min((f.Stop-f.Start)/2, lateFaultMinDurationCap))
	if f.On != nil {
		stop = max(stop, evidence.Injected+f.On.Lasts)
	}
	if f.Does(harness.ChangesMembers) && r.opts.Recovery == Observed {
		stop = max(stop, r.now()+newMembershipTimeMin)
	}
	if r.scheduledOutcome(f, delay) == harness.ChangeStays {
		return stop
	}
	return r.revertTimeAfterTombstones(f, stop)
}

// shouldSkipFault reports whether a fault that would begin at a time is to be skipped, see
// [Options.FaultsUntil] and [Options.OpsUntil].
func (r *loadPhase) shouldSkipFault(start time.Duration) bool {
	return r.opts.FaultsUntil > 0 && start > r.opts.FaultsUntil ||
		r.hasReachedOpsLimit() || r.recoveries.shouldEndLoad()
}

// hasReachedOpsLimit reports whether the load has reached [Options.OpsUntil]. Each operation has
// two lines in the journal.
func (r *loadPhase) hasReachedOpsLimit() bool {
	return r.opts.OpsUntil > 0 && r.journal.Len() >= 2*r.opts.OpsUntil
}

// recordActualSchedule makes the plan say what has happened, for replays: it removes the skipped
// faults, names the points that were reached, and says which changes have stayed.
func (r *loadPhase) recordActualSchedule(ctx context.Context) error {
	endedEarly := r.recoveries.loadEndedAt.Load() != nil || ctx.Err() != nil
	begun, outcomes := make(map[string]bool), make(map[string]harness.ChangeOutcome)
	for _, line := range r.faultLines.all() {
		begun[line.Fault.ID], outcomes[line.Fault.ID] = true, line.Fault.Then
	}

	var faults []harness.Fault
	changed := false
	for _, f := range r.recording.Plan.Schedule {
		if point, ok := r.reachedPoints.Load(f.ID); ok {
			f.Point, changed = point.(*harness.Point), true
		}
		if outcome := outcomes[f.ID]; outcome != "" && outcome != f.Then {
			f.Then, changed = outcome, true
		}
		if g := r.recoveries.forFault(f); g != nil && g.skipped || (endedEarly || r.hasSkippedRest) && !begun[f.ID] {
			changed = true
		} else {
			faults = append(faults, f)
		}
	}

	if !changed {
		return nil
	}
	return r.replaceSchedule(faults)
}

// replaceSchedule changes the plan and its file. No other goroutine may read the plan meanwhile.
func (r *loadPhase) replaceSchedule(faults []harness.Fault) error {
	r.recording.Plan.Schedule = faults
	if r.recording.Dir == "" {
		return nil
	}
	return saveJSON(filepath.Join(r.recording.Dir, scheduleFile), r.recording.Plan.Schedule)
}

// rolePollEvery is the polling interval while no node has a fault's role.
const rolePollEvery = 100 * time.Millisecond

// leaderQueryTimeout is how long a target may take to name its leader. The limit is long because
// the target may have to start a program.
const leaderQueryTimeout = 30 * time.Second

var errNoNode = errors.New("no node")

// resolveRole finds the nodes of a fault that names a role. It waits until a node has the role, but
// at most until the fault's end.
func (r *loadPhase) resolveRole(ctx context.Context, f *harness.Fault, end time.Duration, over <-chan struct{}) error {
	if f.Role == nil || len(f.Nodes) > 0 {
		return nil
	}

	finder, ok := r.opts.Target.(harness.RoleFinder)
	if !ok {
		return fmt.Errorf("find the nodes for the fault: target %s has no roles", r.recording.Plan.Target)
	}

	role, limit := *f.Role, r.opts.OpTimeout
	if role.Name == harness.Leader {
		limit = max(limit, leaderQueryTimeout)
	}

	for {
		if role.Key == "" && role.Name != harness.HintHolder && role.Name != harness.Leader {
			r.mu.Lock()
			role.Key = r.latestKey
			r.mu.Unlock()
		}
		attempt, cancel := context.WithTimeout(ctx, limit)
		nodes, err := finder.Find(attempt, r.opts.Cluster, role)
		cancel()
		if err == nil && len(nodes) > 0 {
			f.Nodes, f.Role = nodes, &role
			return nil
		}
		if now := r.now(); now+rolePollEvery >= end || !r.sleepUntil(ctx, now+rolePollEvery, over) {
			return errors.Join(fmt.Errorf("find the nodes for the fault: %w was %s in time", errNoNode, role.Name), err)
		}
	}
}

// sleepUntil waits until the given time. It returns false if the load ends first.
func (r *runState) sleepUntil(ctx context.Context, at time.Duration, over <-chan struct{}) bool {
	timer := time.NewTimer(at - r.now())
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-over:
		return false
	case <-ctx.Done():
		return false
	}
}
