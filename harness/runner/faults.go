package runner

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/panics"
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

	stage := r.beginFault()
	defer stage.advanceTo(faultOver)

	var evidence harness.Evidence
	if err := r.resolveRole(ctx, &f, f.Stop+delay, over); err != nil {
		evidence.Missed = errors.Is(err, errNoNode)
		r.runAndRecordFaultAction(f, timeline.Inject, &evidence, func() error { return err })
		return
	}

	r.retargetAfterChanges(&f)
	r.injectFault(ctx, &f, &evidence, triggeredBy, delay)
	r.progress.addActiveFault(f)

	stop := r.healTimeAfterMemberChange(ctx, f, r.healTime(f, evidence, delay))
	stop = r.healTimeAfterShutdown(ctx, f, stop, over)
	if !r.sleepUntil(ctx, stop+own, over) {
		ctxtime.Sleep(context.WithoutCancel(ctx), own+1)
	}

	r.delayHealForOverlap(ctx, f)
	f.Then = r.scheduledOutcome(f, max(delay, r.now()-f.Stop))
	var restarting []harness.NodeID
	if restart != nil {
		defer r.throttleOnLongRecovery(delay)()
		restarting = nodesToAwait(f, nil)
	}

	r.healAndAwaitNodes(ctx, f, &evidence, stage, delay, restarting)
	if restart != nil {
		restart.healed.Store(true)
		r.awaitClientOpsSucceed(ctx, over)
	}
}

// healAndAwaitNodes heals and records a fault. The heal ends when the restarting nodes serve.
func (r *loadPhase) healAndAwaitNodes(
	ctx context.Context, f harness.Fault, evidence *harness.Evidence, stage *faultStage, delay time.Duration,
	restarting []harness.NodeID,
) {
	stage.advanceTo(faultHealing)
	r.settleOutcome(&f, *evidence)
	r.runAndRecordFaultAction(f, timeline.Heal, evidence, func() error {
		defer r.rereads.trackFaultAction(f, timeline.Heal, r.now)()
		began := r.now()
		err := r.healFault(ctx, f, evidence, delay)
		r.noteFailedAction(f, evidence, began, err)
		stage.advanceTo(faultRecovering)
		if err == nil && len(restarting) > 0 {
			r.awaitRestartedNodes(ctx, f, evidence, restarting)
		}
		return err
	})

	r.recoveries.lastHeal.Store(int64(r.now()))
	stage.advanceTo(faultOver)
	r.reportHealAndResample(f, *evidence)
}

// completeFault adds to a fault what its plan does not say, before the history records it.
func (r *loadPhase) completeFault(f *harness.Fault) {
	r.extendLinksToAddedNodes(f)
	f.Diskless = r.killsDisklessNodes(*f)
	f.SurvivesWipe = f.Diskless && optional.TraitsOf(r.opts.Target).SurvivesWipe
}

func (r *loadPhase) killsDisklessNodes(f harness.Fault) bool {
	return f.EndsProcesses() && optional.TraitsOf(r.opts.Target).Diskless
}

// injectFault injects and records a fault. It completes f with the links and the point that the
// fault turns out to have.
func (r *loadPhase) injectFault(
	ctx context.Context, f *harness.Fault, evidence *harness.Evidence, triggeredBy harness.NodeID, delay time.Duration,
) {
	r.completeFault(f)
	r.runAndRecordFaultAction(*f, timeline.Inject, evidence, func() error {
		defer r.rereads.trackFaultAction(*f, timeline.Inject, r.now)()
		// On a busy machine an earlier membership change may still be running, so allow overtime.
		ctx, cancel := context.WithTimeout(ctx, r.opts.FaultLimit+r.opts.Overtime)
		defer cancel()

		began := r.now()
		err := panics.Catch(func() (err error) {
			*evidence, err = r.opts.Nemesis.Inject(ctx, r.opts.Cluster, *f, r.now)
			if f.On != nil && len(evidence.Probes) > 0 {
				noteTrigger(evidence, *f.On, triggeredBy, f.Start+delay)
			}
			if f.Does(harness.AwaitsWrites) && !r.hasWrittenSinceFirstKill(*evidence) {
				evidence.Idle = "no write succeeded while one node was down"
			}
			return err
		})
		r.noteFailedAction(*f, evidence, began, err)
		return err
	})

	if evidence.Reached != nil {
		f.Point = evidence.Reached
		r.reachedPoints.Store(f.ID, f.Point)
	}
}

// noteFailedAction sets [harness.Evidence.FailedAt] after an error of an injection or a heal, unless
// the error is the store's own: its process has ended, it has refused a request of its operator, or
// it is all that can fail in a simulation.
func (r *loadPhase) noteFailedAction(f harness.Fault, e *harness.Evidence, began time.Duration, err error) {
	isOfStore := errors.Is(err, harness.ErrEnded) || f.Does(harness.ChangesMembers|harness.RunsTask) ||
		harness.Simulated(r.recording.Plan.Backend)
	if err != nil && !isOfStore && e.FailedAt == 0 {
		e.FailedAt = began
	}
}

func (r *loadPhase) hasWrittenSinceFirstKill(e harness.Evidence) bool {
	i := slices.IndexFunc(e.Probes, func(p harness.Probe) bool { return p.When == "during" })
	return i >= 0 && time.Duration(r.recoveries.lastWrite.Load()) > e.Probes[i].Time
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

// The stages of a fault that has begun. Other parts of the run ask how many faults have not yet left
// each of them.
const (
	faultLasting    = iota // it has not been active for long enough
	faultHealing           // it is being undone
	faultRecovering        // its nodes are restarting
	faultOver
)

// A faultStage keeps one fault in the counters of the stages that it has not left.
type faultStage struct {
	current  int
	counters [faultOver]*atomic.Int32
}

func (r *loadPhase) beginFault() *faultStage {
	s := &faultStage{counters: [...]*atomic.Int32{
		faultLasting:    &r.pendingFaults,
		faultHealing:    &r.recoveries.activeFaults,
		faultRecovering: &r.recoveries.underway,
	}}

	for _, counter := range s.counters {
		counter.Add(1)
	}
	return s
}

// advanceTo leaves all earlier stages. It does nothing if the fault has come that far.
func (s *faultStage) advanceTo(stage int) {
	for ; s.current < stage; s.current++ {
		s.counters[s.current].Add(-1)
	}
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

// runAndRecordFaultAction runs the injection or the healing of a fault and writes it to the
// journal. Errors become part of the evidence.
func (r *loadPhase) runAndRecordFaultAction(
	f harness.Fault, action string, evidence *harness.Evidence, do func() error,
) {
	f.OnRequest = nil
	op := harness.Op{
		Process: harness.NemesisProcess, Kind: harness.Invoke, F: f.Kind,
		Phase: harness.Load, Action: action, Fault: &f,
	}
	r.appendNemesisLine(op)
	problems := len(evidence.Problems)
	err := do()
	if err != nil && len(evidence.Problems) == problems {
		evidence.Problems = append(evidence.Problems, fmt.Sprintf("%s: %v", action, err))
	}

	for i := problems; i < len(evidence.Problems); i++ {
		evidence.Problems[i] = r.opts.Secrets.Mask(evidence.Problems[i])
	}

	r.opts.Series.trackMemberChangeDurations(evidence.Changes)
	seen := *evidence
	if seen.Reached != nil {
		aimed := f
		aimed.Point, op.Fault = seen.Reached, &aimed
	}

	op.Kind, op.Evidence = harness.OK, &seen
	if len(evidence.Problems) > 0 {
		op.Kind, op.Error = harness.Info, strings.Join(evidence.Problems, "; ")
	}
	r.appendNemesisLine(op)
}

// appendNemesisLine writes a nemesis line to the journal. If that fails, append only logs the
// error, because the next client line or closing the journal returns it again.
func (r *runState) appendNemesisLine(op harness.Op) {
	line, err := r.journal.Append(op)
	if err != nil {
		r.opts.Logger.Error("journal line was lost", "f", op.F, "err", err)
	}
	r.faultLines.add(line)
}
