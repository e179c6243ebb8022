package verdict

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/history/batch"
)

func TestLostWriteProvesNothingAfterTooManyLostDisks(t *testing.T) {
	thirdParty := harness.Plan{Terms: harness.Terms{Model: "quorum"}}
	for _, test := range []struct {
		plan   harness.Plan
		excess string
		want   harness.Verdict
	}{
		{thirdParty, "", harness.Invalid},
		{thirdParty, "three disks", harness.Unknown},
		{harness.Plan{}, "three disks", harness.Invalid}, // its checkers excuse what those disks held
	} {
		findings := []harness.Finding{{Checker: "durability", Verdict: harness.Invalid}}
		outcome := harness.Op{Process: harness.FinalProcess, F: script.Function, Kind: harness.OK}
		outcome.Result, _ = json.Marshal(script.Outcome{ExcessDiskLoss: test.excess})
		excuseBreakages(findings, breakagesOf(harness.Result{Plan: test.plan}, []harness.Op{outcome}), batch.Of(nil))

		got := findings[0]
		if got.Verdict != test.want || got.Verdict == harness.Unknown && !strings.Contains(got.Summary, test.excess) {
			t.Errorf("third-party store %t, excess %q: got %s: %s; want %s",
				test.plan.ThirdParty(), test.excess, got.Verdict, got.Summary, test.want)
		}
	}
}

func TestGuaranteeOfAScriptNamesNoDeletes(t *testing.T) {
	outcome := harness.Op{Process: harness.FinalProcess, F: script.Function, Kind: harness.OK, Result: []byte("{}")}
	const registers = "eventual consistency for registers"
	for want, lines := range map[string][]harness.Op{registers: {outcome}, registers + " with deletes": nil} {
		terms := harness.Terms{Model: "eventual", Guarantee: registers + " with deletes"}
		plan := harness.Plan{Workload: "delete", Terms: terms}

		a := Assess(t.Context(), plan, harness.Workload{}, batch.Of(lines), nil, time.Minute, false)
		if got := a.Plan.Terms.Guarantee; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
