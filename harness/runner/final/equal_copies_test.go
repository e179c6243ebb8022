package final

import (
	"maps"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/history/batch"
)

func TestNodeThatHasGivenAnotherAnswerIsAskedAgain(t *testing.T) {
	stale := []harness.Sibling{{Value: "old"}}
	h := batch.Of([]harness.Op{
		{Index: 0, Kind: harness.OK, F: harness.Get, Key: "deleted", Node: "n1"},
		{Index: 1, Kind: harness.OK, F: harness.Get, Key: "deleted", Node: "n2", Siblings: stale},
		{Index: 2, Kind: harness.OK, F: harness.Get, Key: "diverged", Node: "n3", Siblings: stale},
	})

	got := nodesWithOtherAnswers(h, map[string]property.EqualCopies{"deleted": {}})
	if want := (map[keyOnNode]bool{{"deleted", "n2"}: true}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
