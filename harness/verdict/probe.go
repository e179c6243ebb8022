package verdict

import (
	"encoding/json"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/finding/story"
)

// Before the load, a target may try each form of unusual keys and values. It records a claim for each.

const probeChecker = "probe"

func recordedForms(h []harness.Op) (forms []harness.ClaimResult) {
	for _, op := range h {
		if op.Process == harness.FinalProcess && op.F == harness.EndOp && len(op.Result) > 0 {
			_ = json.Unmarshal(op.Result, &forms) // other tools may put anything there
		}
	}
	return forms
}

// addProbeFinding reports the forms for which the probe has read wrong data. That needs no fault, and
// explains what the checkers have found in the same forms, so it comes first.
func (a *Assessment) addProbeFinding() {
	f := harness.Finding{Checker: probeChecker, Verdict: harness.Invalid, Claims: []harness.ClaimResult{}}
	var faults, names []string
	for _, r := range a.Faults {
		faults = append(faults, r.Fault.ID)
	}

	for _, form := range recordedForms(a.outline) {
		if form.Outcome == harness.ClaimViolated {
			names = append(names, form.Name)
			f.Anomalies = append(f.Anomalies, harness.Anomaly{
				Kind: causality.Phantom, Story: []string{story.Capital(form.Detail) + "."}, Faults: []string{}, Later: faults,
			})
		}
	}

	if len(names) > 0 {
		f.Summary = "wrong data was read before the load, with " + JoinFirstNames(names)
		f.Counts = map[string]int{causality.Phantom: len(names)}
		a.Findings = slices.Insert(a.Findings, 0, f)
	}
}

// claimsOfForms returns the claims that the target has recorded.
func (a *Assessment) claimsOfForms() (claims []harness.ClaimResult) {
	hasFailed := slices.ContainsFunc(a.Findings, func(f harness.Finding) bool { return f.Verdict != harness.Valid })
	for _, c := range recordedForms(a.outline) {
		switch {
		case a.claimPlan.hasRow(c.Name): // earlier releases also recorded what the plan has now
		case c.Outcome == harness.ClaimHeld && hasFailed:
			c.Outcome, c.Unexercised = harness.ClaimNotChecked, true
			c.Detail = "the run did not pass, perhaps for another reason"
			claims = append(claims, c)
		default:
			claims = append(claims, c)
		}
	}
	return claims
}
