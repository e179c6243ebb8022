package result

import (
	"testing"

	"cartwheel/harness"
)

func TestOldFailuresMayPreventChecksIfThereIsABaseline(t *testing.T) {
	for _, c := range []struct {
		baseline, missed   string
		operations, faults int
		want               harness.Verdict
	}{
		{"old", "convergence", 100, 1, harness.Valid},
		{"old", "convergence", 0, 1, harness.Unknown},
		{"old", "convergence", 100, 0, harness.Unknown},
		{"old", "listings", 100, 1, harness.Unknown},
		{"", "", 100, 1, harness.Unknown},
	} {
		var r Result
		r.Plan.Baseline.Name, r.Plan.Offered = c.baseline, []string{FaultRowName("kill")}
		r.Tally.Seeds, r.Tally.Known, r.BaselineMissed = 2, 2, []string{c.missed}
		r.Tally.Operations, r.Tally.Faults = c.operations, c.faults
		r.Tally.Claims = []ClaimRow{{Name: "convergence", Missed: 2}}
		if r.setVerdict(Rules{}); r.Verdict != c.want {
			t.Errorf("%+v: got %s, %q; want %s", c, r.Verdict, r.Problems, c.want)
		}
	}
}

func TestMergedPartsShowTheRunOfTheMostUrgentAnswer(t *testing.T) {
	for _, urgent := range []Answer{Undecided, Regression} {
		var r Result
		for _, answer := range []Answer{InBaseline, urgent, InBaseline} {
			r.addPart(Part{Groups: []Group{{
				Name: "a under kill", Count: 1, Comparison: Comparison{Answer: answer},
				First: Example{Run: string(answer)}, Caveat: string(answer),
			}}})
		}
		g := r.Groups[0]
		if g.Comparison.Answer != urgent || g.First.Run != string(urgent) || g.Caveat != g.First.Run {
			t.Errorf("got %+v, want the run and caveat of %q", g, urgent)
		}
	}
}
