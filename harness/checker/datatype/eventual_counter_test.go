package datatype

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"cartwheel/harness/history/timeline"
)

func TestPossibleSumsAreThoseOfAllSubsets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		increments := []increment{{amount: 7}, {amount: 100, ackedAt: timeline.Forever, failed: true}}
		want := map[int]bool{7: true}
		for _, amount := range rapid.SliceOfN(rapid.IntRange(-20, 20), 0, 6).Draw(t, "unknown") {
			increments = append(increments, increment{amount: amount, ackedAt: timeline.Forever})
			for sum := range maps.Clone(want) {
				want[sum+amount] = true
			}
		}
		got := possibleSums(increments, 1)
		for n := -130; n <= 130; n++ {
			if got.has(n) != want[n] {
				t.Fatalf("%d is in %v: %t, want %t", n, got, !want[n], want[n])
			}
		}
	})
}
