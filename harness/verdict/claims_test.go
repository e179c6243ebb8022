package verdict

import (
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

func TestNoClaimHoldsWithoutACount(t *testing.T) {
	for cases := range 2 {
		listed := harness.ClaimResult{Name: "listed", Outcome: harness.ClaimHeld, Checked: cases}
		res := harness.Result{Stats: harness.Stats{OK: 9}, Findings: []harness.Finding{
			{Verdict: harness.Valid, Properties: []string{"derived"}, Checked: cases},
			{Verdict: harness.Valid, Claims: []harness.ClaimResult{listed}},
		}}
		a := Assessment{Result: res, claimPlan: planClaims(res.Plan, harness.Workload{}, false)}
		got := a.collectClaims(batch.Of(nil))
		if len(got) != 2 || got[0].Missed() != (cases == 0) || got[1].Missed() != (cases == 0) {
			t.Errorf("with %d cases: got %+v; want 2 claims, missed: %t", cases, got, cases == 0)
		}
	}
}

func TestPowerLossThatLostWritesHasTestedTheStore(t *testing.T) {
	for kind, want := range map[string]bool{"power": true, "partition": false} {
		res := harness.Result{
			Faults:   []harness.FaultRecord{{Fault: harness.Fault{ID: "f1", Kind: kind}}},
			Findings: []harness.Finding{{Anomalies: []harness.Anomaly{{Faults: []string{"f1"}}}}},
		}
		if blamesPowerLoss(res) != want {
			t.Errorf("%s: want %t", kind, want)
		}
	}
}
