package label_test

import (
	"maps"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/finding/label"
)

func TestEveryCheckerHasADisplayName(t *testing.T) {
	for _, id := range append(slices.Collect(maps.Keys(checker.All())), "lasting", "steady", "liveness") {
		if label.CheckerNames[id] == "" {
			t.Errorf("%s has no display name", id)
		}
	}
}

func TestDisplayNames(t *testing.T) {
	for _, c := range [][2]string{
		{label.Checker("steady"), "session guarantees"},
		{label.Checker("siblings"), "bound on siblings"},
		{label.Finding(harness.Finding{Checker: "cart lost-writes", Workload: "cart"}), "no lost writes in cart"},
		{label.Finding(harness.Finding{Checker: "lost-writes", Properties: []string{"no lost keys"}}), "no lost keys"},
		{label.StoredChecker("lost-writes"), "durability"},
		{label.Claim(harness.ClaimResult{Name: "durability", Checker: "lost-writes"}), "no lost writes"},
		{label.Claim(harness.ClaimResult{Name: "durability", Checker: "my checker"}), "durability"},
		{label.Finding(harness.Finding{Checker: "monotonic counter"}), "monotonic counter"},
		{label.CheckerClaim(harness.Finding{Checker: "register zones", Workload: "register"}), "linearizability"},
		{label.CheckerClaim(harness.Finding{Checker: "monotonic counter"}), "monotonic counter"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestViolation(t *testing.T) {
	const example = "Key \"2 phantom,\" is gone."
	for summary, want := range map[string]string{
		"3 lost-write in 9 writes: " + example: "3 of 9 acknowledged writes were lost",
		"3 lost-write, 1 resurrected in 9 writes: " + example + "; 2 keys unread": "3 lost writes, " +
			"1 resurrected value in 9 writes; 2 keys unread",
		"3 of 9 keys lost a write": "3 of 9 keys lost a write",
		"measured: 4 stale-read":   "measured: 4 stale reads",
	} {
		got := label.DescribeViolation(harness.Finding{
			Summary: summary, Counts: map[string]int{replica.LostWrite: 3},
			Figures:   map[string]float64{"acknowledged": 9},
			Anomalies: []harness.Anomaly{{Story: []string{example}}},
		})
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUsersKindOfAnomalyIsCountedInCases(t *testing.T) {
	f := harness.Finding{
		Summary: "159 missing-value, 2 lost-write in the history",
		Counts:  map[string]int{"missing-value": 159, "lost-write": 2},
	}
	if got := label.FindingSummary(f); got != "159 cases of missing-value, 2 lost writes in the history" {
		t.Errorf("got %q, want 159 cases of missing-value and 2 lost writes", got)
	}
}
