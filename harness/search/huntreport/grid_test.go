package huntreport

import (
	"testing"

	"cartwheel/harness/search/hunt"
)

func TestPassedRunDoesNotHideASuspiciousOne(t *testing.T) {
	if got := gridCellOf(hunt.Cell{Runs: 2, Passed: 1, Suspicious: 1}, nil); got.gridMark != markUnclear {
		t.Errorf("got %q, want %q", got.Label, markUnclear.Label)
	}
}
