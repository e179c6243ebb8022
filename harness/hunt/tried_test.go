package hunt

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/seeds"
)

func TestABudgetKeepsAThirdForShrinking(t *testing.T) {
	for _, c := range []struct {
		verdict harness.Verdict
		end     seeds.End
		runs    int
	}{{harness.Valid, seeds.Passed, 9}, {harness.Invalid, seeds.Failed, 6}} {
		p := Part{Plan: Plan{Seeds: 100, Parts: 1, Shrink: 1, Budget: 9 * time.Minute}}
		data, _ := json.Marshal(RunFinding(harness.Result{
			Verdict: c.verdict, Plan: harness.Plan{Workload: "set"},
			Findings: []harness.Finding{
				{Checker: "c", Verdict: c.verdict, Anomalies: []harness.Anomaly{{Kind: "lost"}}},
			},
			Faults: []harness.FaultRecord{{Fault: harness.Fault{Kind: "kill"}}}, // not verified
		}))
		for p.Left() > 0 {
			p.Add(seeds.Outcome{End: c.end, Took: time.Minute, Report: seeds.Report{Data: data}},
				func(uint64) string { return "" })
		}
		p.Plan.Offered = []string{FaultRow("kill")}
		want := []Row{{Name: "fault kill"}, {"workload set", c.runs, p.Tally.Failures, 0}}
		if rows := (Result{Plan: p.Plan, Tally: p.Tally}).Rows(); !slices.Equal(rows, want) {
			t.Errorf("%s: got %v, want %v", c.verdict, rows, want)
		}
	}
}

func TestARealRunIsCountedWithTheVerdictOfItsFolder(t *testing.T) {
	run := func(v harness.Verdict) seeds.Outcome {
		res := harness.Result{Verdict: v, Thin: v == harness.Unknown, Plan: harness.Plan{Workload: "set"}}
		return reporting(0, seeds.Passed, RunFinding(res))
	}
	var all Tally
	if all.Add(run(harness.Unknown)); all.Verdict(Rules{UnknownOK: true}, true) != harness.Unknown {
		t.Error("a hunt without a valid run has passed")
	}
	all.Add(run(harness.Valid))
	if all.Valid != 1 || all.Unknown != 1 || all.Tried[WorkloadRow("set")].Unknown != 1 ||
		all.Verdict(Rules{}, true) != harness.Valid {
		t.Errorf("one valid and one unknown run are counted as %+v", all)
	}
}
