package verdict

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
)

// incompleteRunDoubts returns the reasons why a history is not that of a complete run.
func incompleteRunDoubts(h []harness.Op) (doubts doubt.List) {
	ended := false
	for _, op := range h {
		if op.Process != harness.FinalProcess || op.Kind == harness.Invoke {
			continue
		}
		switch {
		case op.F == harness.SettleOp && op.Kind == harness.Info:
			// Nodes may keep pending work, such as hints, for a damaged node that is down, and so
			// never become quiescent. That is no reason for doubt: the store has had its time to
			// settle, and the final reads show whether that was enough.
			if len(nodestate.FromHistory(h).UnavailableDamagedNodes()) == 0 {
				doubts.Add(doubt.StillConverging, "the cluster did not become quiescent: "+op.Error)
			}
		case op.F == finalstate.RepairOp && op.Kind != harness.OK:
			doubts.Add(doubt.RepairFailed, "the repair command failed on "+string(op.Node)+": "+op.Error)
		case op.F == harness.EndOp:
			ended, doubts = true, append(doubts, recordedProblems(op)...)
		}
	}

	if !ended {
		doubts.Add(doubt.Unfinished, "the run was cut short: its final phase is missing")
	}
	return doubts
}

// recordedProblems returns the problems of a run from the completion of its
// [harness.EndOp].
func recordedProblems(end harness.Op) (problems doubt.List) {
	fallback := doubt.Other // for the histories of earlier releases, which have only the error
	for _, flaw := range end.Flaws {
		if flaw.Kind == harness.Unfinished { // it tells the checkers that the wait was too short
			fallback = doubt.StillConverging
		} else {
			problems.Add(harness.DoubtKind(flaw.Kind), flaw.What)
		}
	}

	if len(problems) == 0 && end.Kind == harness.Info {
		problems.Add(fallback, end.Error)
	}
	return problems
}

func noSuccessDoubts(s harness.Stats) (doubts doubt.List) {
	switch {
	case s == harness.Stats{}:
		doubts.Add(doubt.TooFewOperations, "no client ran an operation")
	case s.OK == 0:
		doubts.Add(doubt.RequestsFailed,
			fmt.Sprintf("no operation succeeded: %d failed, %d are indeterminate", s.Fail, s.Info))
	}
	return doubts
}

// unverifiedFaultDoubts returns a doubt for each planned fault that was not injected, verified and
// healed.
func unverifiedFaultDoubts(p harness.Plan, records []harness.FaultRecord) (doubts doubt.List) {
	if len(p.Schedule) == 0 && p.Nemesis != "" && p.Nemesis != "none" {
		doubts.Add(doubt.FaultNotInjected,
			fmt.Sprintf("nemesis %s had no fault to inject, so fault tolerance was not tested", p.Nemesis))
	}

	for _, f := range p.Schedule {
		what := fmt.Sprintf("fault %s (%s)", f.ID, story.Fault(f))
		i := slices.IndexFunc(records, func(r harness.FaultRecord) bool { return r.Fault.ID == f.ID })
		if i < 0 {
			doubts.Add(doubt.FaultNotInjected, what+" was never injected")
			continue
		}

		switch e := records[i].Evidence; {
		case e.Missed && len(e.Problems) == 1 && f.Does(harness.DropsUnsynced|harness.ImpairsDisk):
			doubts.Add(doubt.DataNotReached, what+" was not verified: "+e.Problems[0])
		case e.Missed && len(e.Problems) == 1:
			doubts.Add(doubt.FaultWithoutTarget, what+" was not verified: "+e.Problems[0])
		case len(e.Problems) > 0:
			doubts.Add(doubt.FaultNotVerified, what+" was not verified: "+strings.Join(e.Problems, "; "))
		case e.Injected > 0 && e.Healed == 0:
			doubts.Add(doubt.FaultNotVerified, what+" was not healed")
		case !e.IsVerified():
			doubts.Add(doubt.FaultNotVerified, what+" was not verified: no probe shows that it was active and then healed")
		}
	}
	return doubts
}

// idleDiskDoubts returns a doubt if faults have changed files, but none on a node that wrote under
// load. One such fault may come before the node's first write.
func idleDiskDoubts(records []harness.FaultRecord) (doubts []string) {
	for _, r := range records {
		switch f := r.Fault; {
		case !f.LeavesDamage() || !r.Evidence.IsVerified():
		case r.Evidence.Idle == "":
			return nil
		default:
			doubts = append(doubts, fmt.Sprintf("fault %s (%s %s) was not verified: %s", f.ID, f.Kind, f.Name, r.Evidence.Idle))
		}
	}
	return doubts
}
