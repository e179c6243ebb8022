package claim

import (
	"testing"

	"cartwheel/harness"
)

func TestDescribeExemptionsAddsUpHeldClaimsAndPutsTheLargestShareFirst(t *testing.T) {
	got := DescribeExemptions([]harness.ClaimResult{
		{Name: "W = 2", Outcome: harness.ClaimHeld, Checked: 17, Exempt: map[string]int{"lost-disk": 2, "unread": 1}},
		{Name: "no stale reads", Outcome: harness.ClaimHeld, Checked: 3, Exempt: map[string]int{"after a loss": 5}},
		{Name: "no stale reads", Outcome: harness.ClaimHeld, Checked: 2},
		{Name: "crash freedom", Outcome: harness.ClaimHeld, Checked: 97, Exempt: map[string]int{"faulty-disk": 3}},
		{Name: "crash freedom", Outcome: harness.ClaimHeld, Checked: 3, Exempt: map[string]int{"stopped-node": 30}},
		{Name: "convergence", Outcome: harness.ClaimHeld, Checked: 2},
		{Name: "N = 3", Outcome: harness.ClaimNotChecked, Exempt: map[string]int{"unread": 5}},
	})

	const want = `5 of 10 cases of "no stale reads" (after a loss), ` +
		`3 of 20 cases of "W = 2" (2 after a node had lost its data)`
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
