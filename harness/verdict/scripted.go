package verdict

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/label"
)

// A script tests what its author has chosen. Whatever else the store claims is listed as not
// checked, and does not make the run unknown.

const notInScript = "the script does not exercise it"

// guaranteeOfScript returns the guarantee for the verdict of a script. By default a script gets the
// workload that checks most, although it may neither delete nor list keys.
func guaranteeOfScript(p harness.Plan) string {
	if p.ThirdParty() && (p.Workload == "delete" || p.Workload == "scan") {
		return p.Terms.Model.Describe("registers")
	}
	return p.Terms.Guarantee
}

// markIdleCheckersUnchecked takes the findings that are unknown only for a lack of requests.
func markIdleCheckersUnchecked(findings []harness.Finding) {
	for i, f := range findings {
		if f.Verdict == harness.Unknown && (f.Doubt == doubt.NothingToCheck || f.Doubt == doubt.TooFewOperations) {
			f.Verdict, f.Doubt, f.Unchecked, f.Summary = harness.Valid, "", true, notInScript
			findings[i] = f
		}
	}
}

// unmetExpectationReasons returns the headline of a run in which only the script has failed.
func unmetExpectationReasons(p harness.Plan, f harness.Finding) []string {
	return []string{
		"an expectation of the scenario was not met: " + label.DescribeViolation(f),
		"no checker has found a violation, so either " + StoreName(p) + " or the expectation may be wrong",
	}
}

// listMissingEventsAsUnexercised lets a script do without the events that its workload requires.
func (a *Assessment) listMissingEventsAsUnexercised() {
	for _, event := range a.Missing {
		a.Claims = append(a.Claims, claim.NotExercised(event, notInScript))
	}

	a.Missing = nil
	a.Events = slices.DeleteFunc(a.Events, func(e harness.EventRecord) bool { return e.Count == 0 })
	a.doubts = slices.DeleteFunc(a.doubts, func(d harness.Doubt) bool { return d.Kind == doubt.MissingEvent })
}
