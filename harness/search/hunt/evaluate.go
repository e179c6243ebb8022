package hunt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict"
	"cartwheel/harness/verdict/failure"
)

// evaluateAttempt returns the entry of a run that has ended, and what to tell the user about a
// repeat. An aborted run counts as unknown: on real nodes it does not prove a bug.
func (h *Hunt) evaluateAttempt(a *attempt) (e logEntry, message string) {
	p, r := h.planner, a.round
	e = logEntry{Round: r, Took: a.took}
	e.Seed, e.Replaces = r.Seed, slices.Concat(a.provisionalEntries, p.waitEntries(r))
	e.Extra = !r.countsAsSeedRun() && !(r.Purpose == forControl && a.hadInfrastructureError())
	if r.isPartOfSearch() {
		h.recordFunctionSupport(&e, a)
	}
	if e.Leaderless = a.leaderless; a.leaderless && len(p.faultsOnLeader()) > 0 {
		h.printNoteOnce("left out: faults on the coordinator, because the store has no leader")
	}
	if a.observer.timedOut.Load() && a.err == nil {
		a.Result = h.blameTimeoutOnKnownHang(a.Result)
	}

	instances := failure.InstancesInRun(a.Result, a.earlierKinds)
	var failures []failure.Failure
	if !a.lacksFunction && !r.OnBaseline {
		failures = p.newTriage().Classify(instances)
	}

	e.Summary = new(h.summarizeRun(e, a, failures))
	if a.Verdict != harness.Valid || p.comparison != nil { // a replay needs the faults that the run has had
		e.Round.Time = cmp.Or(a.Plan.Time, r.Time)
		e.Round.Faults = append([]harness.Fault{}, a.Plan.Schedule...)
	}

	e.Round.Choices = nil
	if r.isPartOfSearch() && !a.cutOff {
		e.Round.Choices = choicesMade(r, a.Result)
		countNodeFailures(e.Round.Choices, a)
	}
	if r.countsAsSeedRun() || r.isRedundancyCheck() {
		p.recordLeads(&e, a.Result)
	}

	switch {
	case !r.isPartOfSearch(), r.isRedundancyCheck(), p.planStuckChangeControl(&e, a):
	case slices.ContainsFunc(e.Summary.Failures, p.isNewFailure):
		e.Summary.Limits = append(e.Summary.Limits, a.unfinishedFaults()...)
	default:
		message = p.planRepeat(&e, a)
	}

	if r.countsAsSeedRun() && r.Answers > 0 {
		e.Extra = a.cutOff // then nothing has shown that the store is not to blame for the first run
		if !a.cutOff {
			e.Replaces = append(e.Replaces, r.Answers)
		}
	}

	if r.isRedundancyCheck() {
		e.Summary = new(result.OnlyFailures(*e.Summary, "checks of redundancy"))
		h.noteRedundancyCheck(&e, a)
	} else if e.Extra {
		e.Summary = new(result.OnlyFailures(*e.Summary, "control runs and replays"))
		if r.isControl() {
			e.Summary.Tried = sweptFormRows(a)
		}
	}

	if !r.OnBaseline {
		e.Summary.Limits = append(e.Summary.Limits, a.describeGaps()...)
	}

	coversFaults := r.isPartOfSearch() && r.Pattern != rapidFaultsPattern.name && !r.isRedundancyCheck()
	if coversFaults && !a.cutOff && !e.Summary.EndedEarly {
		e.Summary.Record.AddGrid(a.Result, failures)
	} else if len(e.Summary.Failures) > 0 { // any other run passes no cell, but can fail one
		e.Summary.Record.AddGrid(harness.Result{Plan: a.Plan}, failures)
	}
	if r.Purpose == forStuckChange {
		p.decideStuckChange(&e, a)
	} else if p.comparison != nil {
		p.addComparisonToEntry(&e, a, instances, failures)
	}
	return e, message
}

// summarizeRun summarizes a run for the result of the hunt.
func (h *Hunt) summarizeRun(e logEntry, a *attempt, failures []failure.Failure) result.RunSummary {
	r, f := a.round, result.SummarizeRealRun(a.Result)
	if a.cutOff {
		return result.RunSummary{EndedEarly: true, Record: a.observer.summary()}
	}

	f.Run, f.Record, f.After = relativeRunPath(a.Dir), a.observer.summary(), cmp.Or(a.failedAfter, h.elapsed())
	if r.Pattern == rapidFaultsPattern.name {
		f.Tried = result.AsRapidFaultRows(f.Tried)
	} else {
		f.Tried = append(f.Tried, intersection(h.variedSettingRows(), r.settingRows())...)
	}

	f.Claims = append(f.Claims, h.claimsOfSkippedWorkloads(e, a.Plan.Terms)...)
	if n := len(a.earlierSeeds); n > 0 && a.Verdict != harness.Valid {
		f.Reasons = append(slices.Clone(f.Reasons),
			fmt.Sprintf("its nodes had run %s before: %v", story.Count(n, "seed", "seeds"), a.earlierSeeds))
	}

	for _, finding := range a.Findings {
		for _, warning := range finding.Warnings {
			f.Record.Warnings = append(f.Record.Warnings, fmt.Sprintf("seed %d: %s", r.Seed, warning))
		}
	}

	if r.Limit != "" {
		f.Limits = []string{r.Limit}
	}
	if a.Verdict != harness.Unknown || a.Thin { // a run without a verdict has only cost time
		f.Tried = slices.Concat(f.Tried, longPartitionRows(a), killedNodeRows(a.Result))
		if r.Purpose == forLead {
			f.Record.Followed = []string{r.About}
		}
	}

	for _, named := range failures {
		f.Failures = append(f.Failures, result.GroupOf(named, a.example()))
	}

	f.Known = len(failures) > 0 && !slices.ContainsFunc(f.Failures, h.planner.isNewFailure)
	if doubts := a.unknownReasons(); f.Known && len(doubts) > 0 && h.baseline == nil {
		f.Failures = append(f.Failures, result.Group{
			End: string(harness.Unknown), What: "undecided beside a known failure",
			First: a.example(), Problem: strings.Join(doubts, "; "),
		})
	}

	if nodesFailed(a.Result) || h.baseline != nil && a.observer.timedOut.Load() {
		f.Claims = markClaimsUncheckable(f.Claims)
	}
	return f
}

// blameTimeoutOnKnownHang takes a run in which a node still timed out at the end. The checker
// reports a hang only if it can rule out other causes, such as a skewed clock. But a known hang
// that needs no fault is the likeliest, and would otherwise make most hunts unknown.
func (h *Hunt) blameTimeoutOnKnownHang(res harness.Result) harness.Result {
	i := slices.IndexFunc(res.Findings, func(f harness.Finding) bool {
		return f.Checker == "liveness" && f.Verdict == harness.Unknown
	})
	if i < 0 || nodesFailed(res) || h.known.EntryOf(failure.Name(property.Hang, nil)) == "" {
		return res
	}

	res.Findings = slices.Clone(res.Findings)
	f := &res.Findings[i]
	f.Anomalies = []harness.Anomaly{{Kind: property.Hang, Story: []string{f.Summary}}}
	f.Verdict = harness.Invalid
	res.Verdict = verdict.Of(res)
	return res
}

// unknownReasons returns why an attempt would be unknown without its failures, since accepting them
// does not accept what else went wrong. Nodes that have crashed or do not serve are explanation
// enough, as is a run that the hunt has not needed.
func (a *attempt) unknownReasons() []string {
	if a.Verdict == harness.Unknown && !a.Thin && !a.cutOff {
		return a.Reasons
	}
	if a.Verdict != harness.Invalid || a.wasStoppedAsUnneeded() || nodesFailed(a.Result) {
		return nil
	}

	doubts := doubt.Of(a.Result).Except(doubt.Coverage)
	if a.wasShortened() {
		doubts = doubts.Except(doubt.Setup)
	}
	return doubts.Texts()
}

// markClaimsUncheckable marks the claims that a run has not checked as ones that it could not
// check. The result still lists them, but a store whose accepted failure ends every run can pass.
func markClaimsUncheckable(claims []harness.ClaimResult) []harness.ClaimResult {
	claims = slices.Clone(claims)
	for i, c := range claims {
		if c.Missed() && c.Checker != "" {
			claims[i].Unexercised = true
			claims[i].Detail = "a node crashed or did not serve"
		}
	}
	return claims
}

// nodesFailed reports whether nodes of a run have crashed, or did not serve.
func nodesFailed(res harness.Result) bool {
	return slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
		return f.Verdict == harness.Invalid && (f.Checker == "crashes" || f.Checker == "liveness")
	})
}
