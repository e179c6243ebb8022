package verdict

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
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
		excuseExcessDiskLoss(findings, script.Outcome{ExcessDiskLoss: test.excess}, test.plan)

		got := findings[0]
		if got.Verdict != test.want || got.Verdict == harness.Unknown && !strings.Contains(got.Summary, test.excess) {
			t.Errorf("third-party store %t, excess %q: got %s: %s; want %s",
				test.plan.ThirdParty(), test.excess, got.Verdict, got.Summary, test.want)
		}
	}
}
