package hunt

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// measureDegradations returns what a run could and could not do, see [failure.MeasureDegradations].
func (a *attempt) measureDegradations() ([]failure.Measurement, error) {
	all, err := failure.MeasureDegradations(a.Result)

	// A node that hangs leaves any checks undecided, and so does the hunt if it ends the run.
	doubtsLiveness := func(f harness.Finding) bool { return f.Checker == "liveness" && f.Verdict != harness.Valid }
	hung := a.observer.timedOut.Load() && slices.ContainsFunc(a.Findings, doubtsLiveness) || a.endedAtHang.Load()
	if hung || a.wasShortened() && (!a.round.countsAsSeedRun() || len(a.unknownReasons()) == 0) {
		all = filter(all, func(m failure.Measurement) bool { return m.Kind != failure.UndecidedCheck })
	}

	switch {
	case hung:
		m := failure.MeasureUndecidedCheck(a.Result, "liveness", "a node's requests still timed out at the end")
		m.Checker = "liveness"
		m.Severe = !nodesFailed(a.Result) && !a.wasStoppedAsUnneeded() // or else the hang itself is compared
		all = append(all, m)
	case a.observer.memberChangeStuck.Load():
		all = append(all,
			failure.MeasureUndecidedCheck(a.Result, failure.WholeRunCheck, "a membership change did not end"))
	}
	return all, err
}

// addSevereDegradations adds the severe degradations of a run of the current build to its entry.
// From then on the comparison decides whether an unknown run keeps the hunt from passing.
func (p *planner) addSevereDegradations(e *logEntry, measurements []failure.Measurement, example result.Example) {
	severe := filter(measurements, func(m failure.Measurement) bool { return m.Severe })

	if e.isUnknown() {
		if !slices.ContainsFunc(severe, func(m failure.Measurement) bool { return m.Kind == failure.UndecidedCheck }) {
			m := failure.MeasureUndecidedCheck(harness.Result{}, failure.WholeRunCheck, e.Summary.Reasons...)
			m.Possible = failure.FaultKinds(e.Round.Faults)
			severe = append(severe, m)
		}

		reasons := strings.Join(e.Summary.Reasons, "; ")
		limit := fmt.Sprintf("seed %d had no verdict: %s (%s)", e.Seed, reasons, example.Run)
		if e.Repeat != nil {
			limit = cmp.Or(e.Repeat.Limit, limit)
		}
		e.Excuses, e.Summary.Limits = len(p.log), append(e.Summary.Limits, limit)
	}

	for _, m := range severe {
		s := suspect{
			Group:    result.GroupOf(failure.Failure{Instance: m.Instance, Name: m.Name()}, example),
			Sighting: newObservedAnomaly(m.Instance),
			Run:      e.Round.asRun(),
		}
		e.Suspects = append(e.Suspects, s)

		if m.Kind == failure.UndecidedCheck && s.knownName(p.known) != "" { // so its claims may stay unchecked
			for _, c := range filter(e.Summary.Claims, harness.ClaimResult.Missed) {
				if c.Checker == m.Checker {
					e.BaselineMissed = append(e.BaselineMissed, c.Name)
				}
			}
		}
	}
}

// isUnknown reports whether the entry's run would make a hunt without a baseline unknown.
func (e *logEntry) isUnknown() bool {
	return e.Round.Purpose != forControl && !e.Extra && e.Summary.Verdict == harness.Unknown && !e.Summary.LacksCoverage
}

// canStartComparison reports whether a sighting in the round's run begins a comparison. Control
// runs and replays are too short for some checks, and a replay repeats faults whose errors are
// known.
func (r round) canStartComparison(a observedAnomaly) bool {
	if r.countsAsSeedRun() || r.Purpose == forStuckChange || !a.isDegradation() {
		return true
	}
	return a.anomalyKind() != failure.UndecidedCheck && len(a.Possible) == 0
}
