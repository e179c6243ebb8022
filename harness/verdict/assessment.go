package verdict

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/verdict/answers"
	"cartwheel/harness/verdict/evidence"
)

// An Assessment has the facts about a run. [Assessment.Decide] derives the verdict from them, and
// can be called again after a finding or a doubt has been added.
type Assessment struct {
	harness.Result // without the verdict and its reasons

	troubles      doubt.List // why the run did not finish normally
	doubts        doubt.List // what else the history shows against the run, apart from its findings
	questions     doubt.List // about the answers of the store
	refusedWrites []string   // if the run is unknown, the likely cause of its other doubts
	unconnected   []string   // if the run is not valid, why its set-up may be to blame
	remarks       []string   // they do not affect the verdict
	validRemarks  []string   // likewise, and only a valid run has them
	outline       []harness.Op
	claimPlan     claimPlan
	breakages     []breakage
}

// Assess checks a history. Only that of a whole run must have all phases.
func Assess(
	ctx context.Context, p harness.Plan, w harness.Workload, h *batch.History,
	malformedErr error, budget time.Duration, isWholeRun bool,
) *Assessment {
	p.Terms.Guarantee = cmp.Or(w.Terms.Guarantee, p.Terms.Guarantee) // a stored run may have older wording
	a := &Assessment{Result: WithHistorySummary(harness.Result{Plan: p, Findings: []harness.Finding{}}, h)}

	h = withoutUnfinishedFinalReads(h)
	a.outline = h.Outline()
	_, scripted := script.OutcomeOf(a.outline)
	if scripted {
		a.Plan.Terms.Guarantee = guaranteeOfScript(p)
	}
	if isWholeRun && len(w.Checkers) > 0 {
		w.Checkers = withEarlierRunsChecker(withCrashChecker(WithCopiesChecker(w, p, a.outline), a.outline), a.outline)
		w.Checkers = withRedundancyChecker(script.WithChecker(w.Checkers, a.outline), p)
	}

	a.claimPlan, a.breakages = planClaims(p, w, scripted), breakagesOf(a.Result, a.outline)

	removals := crash.Removals(a.outline)
	a.doubts.Add(doubt.ContainerRemoved, describeRemovals(removals)...)

	if malformedErr != nil { // checkers would report nonsense
		a.doubts.Add(doubt.MalformedHistory, fmt.Sprintf("the history is malformed: %v", malformedErr))
	} else {
		a.Findings = runCheckers(ctx, PassPlanToCheckers(w.Checkers, p), h, budget)
		a.Findings = separateClockCollisions(ctx, a.Result, w.Checkers, h, budget)
		if scripted {
			markIdleCheckersUnchecked(a.Findings)
		}
		excuseBreakages(a.Findings, a.breakages, h)
		markDuplicates(a.Findings)
		a.explainFindings(a.Findings, h)
		a.Findings = withOtherKeyFirst(a.Findings)
		a.addProbeFinding()
		a.Claims, a.questions = a.collectClaims(h), answers.Doubts(a.Findings, a.outline)
	}

	if len(w.Checkers) == 0 {
		a.doubts.Add(doubt.Other, "nothing was checked")
	}
	if isWholeRun {
		a.doubts = append(a.doubts, incompleteRunDoubts(a.outline)...)
	}
	a.assessCoverage(w.Events, h)
	if scripted {
		a.listMissingEventsAsUnexercised()
	} else if isWholeRun {
		a.validRemarks = shortFaultRemarks(a.Result)
	}
	preliminary := a.Decide()
	if len(removals) == 0 { // or else the cause is known
		if a.refusedWrites = refusedWriteReasons(preliminary, h); len(a.questions) == 0 {
			a.unconnected = unconnectedReasons(preliminary, h)
		}
	}

	if err := h.Err(); err != nil { // checkers may have seen only a part of the history
		a = &Assessment{Result: a.Result}
		a.Findings, a.Claims, a.Missing = []harness.Finding{}, nil, nil
		a.doubts.Add(doubt.Other, "the history was not checked: "+err.Error())
	}
	return a
}

// CheckModel checks a history from any source with the given checkers. It needs no plan: the only
// other condition is that some operations succeeded. If unique is set, two puts of a key must not
// write the same value.
func CheckModel(
	ctx context.Context, name string, checkers []harness.Checker, unique bool, h *batch.History, budget time.Duration,
) harness.Result {
	p := InferPlan(h)
	p.Suite, p.Workload = name, name
	// faults are shown in the report, but need no verification
	p.Nemesis, p.Schedule = "none", []harness.Fault{}
	return Assess(ctx, p, harness.Workload{Checkers: checkers}, h, h.Validate(unique), budget, false).Decide()
}

// explainFindings adds the likely causes to the anomalies of some findings, also to the presumed ones.
func (a *Assessment) explainFindings(findings []harness.Finding, h *batch.History) {
	all := harness.Result{Plan: a.Plan, Faults: a.Faults, Findings: slices.Clip(findings)}
	for _, f := range findings {
		if f.Presumed != nil {
			all.Findings = append(all.Findings, *f.Presumed)
		}
	}
	addLikelyTriggers(all, h.Excerpt(all.Findings...))

	for i := range findings {
		cause.AttributeToOtherKeys(&findings[i], h)
	}
	cause.AddSharedFacts(all.Findings, h, a.Plan.Terms.Replication)
	evidence.AddTables(all, h.Excerpt(all.Findings...))
}

// WithHistorySummary adds to a result what needs no checker.
func WithHistorySummary(res harness.Result, h *batch.History) harness.Result {
	outline := h.Outline()
	res.Stats = CountCompletions(h)
	res.Latency = latencyPercentiles(h, res.Stats.OK)
	res.Phases, res.Faults = phaseRecords(outline), faultRecords(h)
	res.Logged, res.NeverSucceeded = crash.LoggedEvents(outline), functionSuccessesOf(outline).neverSucceeded()
	return res
}

// withoutUnfinishedFinalReads removes the final reads of a run that was stopped during them. They
// do not show the final state, because the store has not had its time to converge.
func withoutUnfinishedFinalReads(h *batch.History) *batch.History {
	lines := h.Shared()
	for i := len(lines) - 1; i >= 0; i-- {
		if op := &lines[i]; op.Process == harness.FinalProcess && op.F == harness.EndOp {
			if op.Kind == harness.Invoke {
				return h.WithoutReadsAfter(op.Index)
			}
			break
		}
	}
	return h
}

// assessCoverage adds a doubt for everything that the run was meant to test, and has not tested.
func (a *Assessment) assessCoverage(events []harness.Event, h *batch.History) {
	a.doubts = slices.Concat(a.doubts, noSuccessDoubts(a.Stats), unverifiedFaultDoubts(a.Plan, a.Faults))
	a.doubts.Add(doubt.FaultBypassed, bypassedPartitionDoubts(a.Result)...)

	mixed, unmixed := mixedVersionCoverage(a.Plan, a.Faults, h)
	a.doubts.Add(doubt.VersionsNotMixed, unmixed...)

	unreached, unseen := crashPointCoverageGaps(a.Faults)
	a.doubts = append(a.doubts, unreached...)

	unwritten, untested := powerLossCoverageGaps(a.Faults)
	if !blamesPowerLoss(a.Result) {
		a.doubts.Add(doubt.DataNotReached, unwritten...)
	}

	a.doubts.Add(doubt.DataNotReached, idleDiskDoubts(a.Faults)...)

	var eventDoubts doubt.List
	a.Events, a.Missing, eventDoubts = countRequiredEvents(a.Plan, events, h)
	a.doubts = append(a.doubts, eventDoubts...)
	a.doubts.Add(doubt.UncheckedClaim, uncheckedClaimDoubts(a.Result)...)

	a.remarks = slices.Concat(mixed, unseen, untested, lowRateRemarks(a.Result), disklessRemarks(a.Plan, a.outline))
}

// AddTrouble adds a reason why the run did not finish normally.
func (a *Assessment) AddTrouble(kind harness.DoubtKind, text string) {
	a.Trouble = text
	a.troubles = slices.Insert(a.troubles, 0, harness.Doubt{Kind: kind, Text: text})
}

// AddRemarks adds sentences that do not affect the verdict.
func (a *Assessment) AddRemarks(remarks ...string) { a.remarks = append(a.remarks, remarks...) }

// OfUnfinishedRun returns the verdict for the findings of a run that is still going on.
func OfUnfinishedRun(res harness.Result) harness.Result {
	a := Assessment{Result: res}
	a.doubts.Add(doubt.Unfinished, "the run has not finished")
	return a.Decide()
}
