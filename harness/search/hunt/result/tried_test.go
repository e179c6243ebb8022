package result

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/seeds"
)

func TestBudgetKeepsAThirdForShrinking(t *testing.T) {
	for _, c := range []struct {
		verdict harness.Verdict
		end     seeds.End
		runs    int
	}{{harness.Valid, seeds.Passed, 9}, {harness.Invalid, seeds.Failed, 6}} {
		p := Part{Plan: Plan{Seeds: 100, Parts: 1, Shrink: 1, Budget: 9 * time.Minute}}
		data, _ := json.Marshal(SummarizeRealRun(harness.Result{
			Verdict: c.verdict, Plan: harness.Plan{Workload: "set"},
			Findings: []harness.Finding{
				{Checker: "c", Verdict: c.verdict, Anomalies: []harness.Anomaly{{Kind: "lost"}}},
			},
			Faults: []harness.FaultRecord{{Fault: harness.Fault{Kind: "kill"}}}, // not verified
		}))
		for p.RemainingSeeds() > 0 {
			p.Add(seeds.Outcome{End: c.end, Took: time.Minute, Report: seeds.Report{Data: data}},
				func(uint64) string { return "" })
		}
		p.Plan.Offered = []string{FaultRowName("kill")}
		want := []Row{{Name: "fault kill"}, {"workload set", c.runs, p.Tally.Failures, 0}}
		if rows := (Result{Plan: p.Plan, Tally: p.Tally}).Rows(); !slices.Equal(rows, want) {
			t.Errorf("%s: got %v, want %v", c.verdict, rows, want)
		}
	}
}

func TestRealRunIsCountedWithTheVerdictOfItsFolder(t *testing.T) {
	run := func(v harness.Verdict) seeds.Outcome {
		res := harness.Result{Verdict: v, Thin: v == harness.Unknown, Plan: harness.Plan{Workload: "set"}}
		return outcomeWithReport(0, seeds.Passed, SummarizeRealRun(res))
	}
	var all Tally
	if all.Add(run(harness.Unknown)); all.Verdict(Rules{UnknownOK: true}, true) != harness.Unknown {
		t.Error("a hunt without a valid run has passed")
	}
	all.Add(run(harness.Valid))
	if all.Valid != 1 || all.Unknown != 1 || all.Tried[WorkloadRowName("set")].Unknown != 1 ||
		all.Verdict(Rules{}, true) != harness.Valid {
		t.Errorf("one valid and one unknown run are counted as %+v", all)
	}
}

func TestHuntDecidesAClaimOverAllRuns(t *testing.T) {
	var (
		held        = harness.ClaimResult{Name: "W = 2", Outcome: harness.ClaimHeld}
		missed      = harness.ClaimResult{Name: "W = 2", Outcome: harness.ClaimNotChecked, Detail: "why"}
		unexercised = harness.ClaimResult{Name: "W = 2", Outcome: harness.ClaimNotChecked, Unexercised: true}
	)
	for _, c := range []struct {
		runs []harness.ClaimResult
		want harness.Verdict
	}{
		{[]harness.ClaimResult{missed, held}, harness.Valid},
		{[]harness.ClaimResult{unexercised, unexercised}, harness.Valid},
		{[]harness.ClaimResult{unexercised, missed, unexercised}, harness.Unknown},
	} {
		var all Tally
		for _, claim := range c.runs {
			res := harness.Result{
				Verdict: harness.Valid, Plan: harness.Plan{Workload: "set"}, Claims: []harness.ClaimResult{claim},
			}
			if claim.Missed() {
				res.Verdict, res.Thin = harness.Unknown, true
			}
			var part Tally
			part.Add(outcomeWithReport(0, seeds.Passed, SummarizeRealRun(res)))
			all.merge(part)
		}
		got := all.ClaimResults()
		if v := all.Verdict(Rules{}, true); v != c.want || len(got) != 1 ||
			c.want == harness.Unknown && got[0].Detail != "why" {
			t.Errorf("%v: got %s with %+v, want %s", c.runs, v, got, c.want)
		}
	}
}

func TestOnlyVerifiedFaultsCountAsTried(t *testing.T) {
	verified := harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}}
	f := SummarizeRealRun(harness.Result{Verdict: harness.Invalid, Faults: []harness.FaultRecord{
		{Fault: harness.Fault{Kind: "script", Name: "./a.sh"}, Evidence: verified},
		{Fault: harness.Fault{Kind: "kill", Name: "evicted"}, Evidence: verified},
		{Fault: harness.Fault{Kind: "pause", Name: "one"}, Evidence: verified},
		{Fault: harness.Fault{Kind: "kill", Name: "one"}, Evidence: harness.Evidence{Injected: 1}},
	}})
	if want := []string{"fault ./a.sh", "fault pause", "fault pause=one"}; !slices.Equal(f.Tried, want) {
		t.Errorf("got %q, want %q", f.Tried, want)
	}
}
