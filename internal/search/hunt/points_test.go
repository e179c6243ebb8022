package hunt

import (
	"slices"
	"testing"

	"cartwheel/harness"
)

func TestPointsThatWerePassedCountAsNotTried(t *testing.T) {
	write := harness.Point{Call: harness.CallWrite, File: "wal"}
	var first, second Points
	first.addEvidence(harness.Evidence{Reached: &write, Passed: []string{write.String()}})
	second.addEvidence(harness.Evidence{Passed: []string{write.String(), "after syncing wal"}})
	second.addEvidence(harness.Evidence{Reached: &harness.Point{Function: "main.apply"}})
	first.merge(second)
	if got := first.String(); got != "1 of 2 crash points tried, and 1 function" ||
		!slices.Equal(first.Untried(), []string{"after syncing wal"}) {
		t.Errorf("got %q without %q", got, first.Untried())
	}
}
