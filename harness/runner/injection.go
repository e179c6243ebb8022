package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/optional"
	"cartwheel/internal/panics"
)

// An injection injects and heals one fault, and records both in the history. Schedules, episodes,
// scripts and the check of redundancy only decide when.
type injection struct {
	*loadPhase
	fault    harness.Fault
	evidence harness.Evidence
	stage    *faultStage

	delay       time.Duration   // how far the schedule is behind
	triggeredBy harness.NodeID  // that has met the fault's trigger
	change      *changeProgress // is set by [injection.followChange]
}

// beginFault counts a fault as active, and adds to it what its plan does not say. The caller must then
// inject and heal it.
func (r *loadPhase) beginFault(f harness.Fault) *injection {
	in := &injection{loadPhase: r, fault: f, stage: r.newFaultStage()}
	r.extendLinksToAddedNodes(&in.fault)

	in.fault.Diskless = r.killsDisklessNodes(f)
	in.fault.SurvivesWipe = in.fault.Diskless && optional.TraitsOf(r.opts.Target).SurvivesWipe
	if f.LeavesDamage() {
		in.fault.Disk = new(*f.Disk)
		in.fault.Disk.MustStart = r.opts.Workload.Terms.StartsOnDamage && (!f.RewindsDisk() || f.Disk.Tolerated)
	}
	return in
}

func (r *loadPhase) killsDisklessNodes(f harness.Fault) bool {
	return f.EndsProcesses() && optional.TraitsOf(r.opts.Target).Diskless
}

// followChange lets other goroutines follow a change of members or a hook while it is injected.
// earlier are the faults that are active or stay.
func (in *injection) followChange(earlier []harness.Fault) {
	p := &changeProgress{loadPhase: in.loadPhase, before: harness.MembersAfter(in.nodes, earlier...)}
	p.after = harness.MembersAfter(p.before, in.fault)
	in.change, in.fault.OnRequest = p, func() { p.requested.mark(in.now()) }
}

// inject injects and verifies the fault. Problems become part of the evidence.
func (in *injection) inject(ctx context.Context) {
	f, e := in.fault, &in.evidence
	// Only the heal records what becomes of a change. A replay knows that earlier than the run did,
	// and must write the same lines.
	f.Then = ""
	in.recordAction(f, timeline.Inject, func() (err error) {
		// On a busy machine an earlier membership change may still be running, so allow overtime.
		ctx, cancel := context.WithTimeout(ctx, in.opts.FaultLimit+in.opts.Overtime)
		defer cancel()

		*e, err = in.opts.Nemesis.Inject(ctx, in.opts.Cluster, f, in.now)
		if f.On != nil && len(e.Probes) > 0 {
			noteTrigger(e, *f.On, in.triggeredBy, f.Start+in.delay)
		}
		if f.Does(harness.AwaitsWrites) && !in.hasWrittenSinceFirstKill() {
			e.Idle = "no write succeeded while one node was down"
		}
		return err
	})

	if e.Reached != nil {
		in.fault.Point = e.Reached
		in.reachedPoints.Store(f.ID, e.Reached)
	}
	in.progress.addActiveFault(in.fault)
	if in.change != nil {
		in.change.noteInjection(*e)
	}
}

func (in *injection) hasWrittenSinceFirstKill() bool {
	probes := in.evidence.Probes
	i := slices.IndexFunc(probes, func(p harness.Probe) bool { return p.When == "during" })
	return i >= 0 && time.Duration(in.recoveries.lastWrite.Load()) > probes[i].Time
}

// heal heals the fault, and returns once the restarting nodes serve. outcome says what becomes of a
// change of members. The result differs from it if the change has failed, and so was undone.
func (in *injection) heal(
	ctx context.Context, outcome harness.ChangeOutcome, restarting []harness.NodeID,
) harness.ChangeOutcome {
	if in.change != nil {
		in.change.awaitInjection()
		in.evidence.ChangeEnded = in.change.ended.time()
	}

	f, e := in.fault, &in.evidence
	f.Then = outcome
	in.stage.advanceTo(faultHealing)
	in.settleOutcome(&f, *e)
	in.recordAction(f, timeline.Heal, func() error {
		err := in.healFault(ctx, f, e, in.delay)
		in.stage.advanceTo(faultRecovering)
		if err == nil && len(restarting) > 0 {
			in.awaitRestartedNodes(ctx, f, e, restarting)
		}
		return err
	})

	in.recoveries.lastHeal.Store(int64(in.now()))
	in.stage.advanceTo(faultOver)
	in.reportHealAndResample(f, *e)
	return f.Then
}

// recordAction runs the injection or the heal. After an error it sets [harness.Evidence.FailedAt],
// unless the error is the store's own: its process has ended, it has refused a request of its
// operator, or it is all that can fail in a simulation.
func (in *injection) recordAction(f harness.Fault, action string, do func() error) {
	in.runAndRecordFaultAction(f, action, &in.evidence, func() error {
		defer in.rereads.trackFaultAction(f, action, in.now)()

		began := in.now()
		err := panics.Catch(do)
		isOfStore := errors.Is(err, harness.ErrEnded) || f.Does(harness.ChangesMembers|harness.RunsTask) ||
			harness.Simulated(in.recording.Plan.Backend)
		if err != nil && !isOfStore && in.evidence.FailedAt == 0 {
			in.evidence.FailedAt = began
		}
		return err
	})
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

func (r *loadPhase) newFaultStage() *faultStage {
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
