package history

import (
	"slices"
	"testing"

	"cartwheel/harness"
)

func TestProcessIsRenumberedAfterAnIndeterminateOperation(t *testing.T) {
	p := Processes{Next: 9}
	var got []int
	for _, op := range []harness.Op{
		{Process: 1, Kind: inv},
		{Process: -1, Kind: info},
		{Process: 1, Kind: info},
		{Process: 2, Kind: inv},
		{Process: 1, Kind: inv}, // its first operation may still be running
		{Process: 2, Kind: ok},
		{Process: 1, Kind: info},
		{Process: 1, Kind: inv},
		{Process: 1, Kind: ok},
		{Process: 2, Kind: inv},
	} {
		p.Set(&op)
		got = append(got, op.Process)
	}

	if want := []int{1, -1, 1, 2, 9, 2, 9, 10, 10, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if len(p.Notes()) != 1 {
		t.Errorf("got notes %q, want one", p.Notes())
	}
}
