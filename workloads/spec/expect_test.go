package spec

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/finding/invariantkind"
)

func TestFailedControlExplainsOnlyItsEarliestUnintendedViolation(t *testing.T) {
	res := withoutKinds(harness.Result{Findings: []harness.Finding{
		{Checker: "lost-writes", Verdict: harness.Invalid, Anomalies: []harness.Anomaly{{Kind: "lost-write"}}},
		{Checker: "audits", Verdict: harness.Invalid, Anomalies: []harness.Anomaly{
			{Kind: invariantkind.LostCopy, Invariant: "effect", At: 2, Story: []string{"The effect."}},
			{Kind: invariantkind.SkippedStep, Invariant: "cause", At: 1, Story: []string{"The cause."}},
		}},
	}}, []string{"lost-write"})

	got := Describe(res)
	if causeOf(res) != "cause" || !strings.Contains(got, "\nThe cause.\n") || strings.Contains(got, "no lost") {
		t.Errorf("got the cause %q and:\n%s\nwant only the earlier invariant", causeOf(res), got)
	}
}
