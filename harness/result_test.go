package harness_test

import (
	"testing"

	"cartwheel/harness"
)

func TestControlIsAnExpectedFailureOnlyWithItsExpectedAnomalies(t *testing.T) {
	for _, c := range []struct {
		expected, shown []string
		want            string
	}{
		{nil, []string{"lost", "crash"}, "expected failure"},
		{[]string{"lost", "stale"}, []string{"lost"}, "expected failure"},
		{[]string{"lost"}, []string{"lost", "crash"}, "invalid"},
		{[]string{"lost"}, nil, "invalid"},
	} {
		finding := harness.Finding{Verdict: harness.Invalid}
		for _, kind := range c.shown {
			finding.Anomalies = append(finding.Anomalies, harness.Anomaly{Kind: kind})
		}

		res := harness.Result{
			Plan: harness.Plan{Control: true, Expected: c.expected}, Verdict: harness.Invalid,
			Findings: []harness.Finding{{Verdict: harness.Valid}, finding},
		}
		if got := res.Word(); got != c.want {
			t.Errorf("expected %q, shown %q: got %q, want %q", c.expected, c.shown, got, c.want)
		}
	}
}
