package calls

import (
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

var example = []harness.Op{
	{Process: 0, Kind: harness.Invoke, Key: "y"},
	{Process: 1, Kind: harness.Invoke, Key: "x"},
	{Process: 0, Kind: harness.OK, Key: "y", Time: 3},
	{Process: 0, Kind: harness.Invoke, Key: "y"},
	{Process: 0, Kind: harness.Fail, Key: "y", Time: 5},
	{Process: harness.FinalProcess, Kind: harness.Invoke, Key: "x"},
}

func TestCallWithoutCompletionIsIndeterminate(t *testing.T) {
	all := OfClients(example)
	if len(all) != 3 || len(FromHistory(example)) != 4 {
		t.Fatalf("got %d calls of clients, and %d in all", len(all), len(FromHistory(example)))
	}
	if c := all[0]; !c.Completed() || c.AckedAt() != 3 {
		t.Errorf("the first call ended with %+v", c.Done)
	}
	if c := all[1]; c.Completed() || c.Done.Kind != harness.Info || c.AckedAt() != timeline.Forever {
		t.Errorf("the open call ended with %+v", c.Done)
	}
	if c := all[2]; !c.Completed() || c.AckedAt() != timeline.Forever {
		t.Errorf("the failed call ended with %+v", c.Done)
	}
}

func TestByKeySortsOnlyTheKeys(t *testing.T) {
	all := FromHistory(example)
	var got []Call
	for _, own := range ByKey(all) {
		got = append(got, own...)
	}
	if want := []Call{all[1], all[3], all[0], all[2]}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
