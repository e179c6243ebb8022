package page

import (
	"testing"

	"cartwheel/harness/search/hunt/result"
)

func TestPassedRunDoesNotHideASuspiciousOne(t *testing.T) {
	if got := gridCellOf(result.Cell{Runs: 2, Passed: 1, Suspicious: 1}, nil); got.gridMark != markUnclear {
		t.Errorf("got %q, want %q", got.Label, markUnclear.Label)
	}
}
