package claim

import (
	"testing"

	"cartwheel/harness"
)

func TestDescribeExemptionsAddsUpHeldClaimsAndPutsTheLargestShareFirst(t *testing.T) {
	got := DescribeExemptions([]harness.ClaimResult{
		{Name: "W = 2", Outcome: harness.ClaimHeld, Checked: 97, Exempt: map[string]int{"in a fault": 2, "unread": 1}},
		{Name: "no stale reads", Outcome: harness.ClaimHeld, Checked: 3, Exempt: map[string]int{"after a loss": 5}},
		{Name: "no stale reads", Outcome: harness.ClaimHeld, Checked: 2},
		{Name: "convergence", Outcome: harness.ClaimHeld, Checked: 2},
		{Name: "N = 3", Outcome: harness.ClaimNotChecked, Exempt: map[string]int{"unread": 5}},
	})

	const want = `5 of 10 cases of "no stale reads" (after a loss), 3 of 100 cases of "W = 2" (2 in a fault)`
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
