package coordinator

import (
	"fmt"
	"testing"

	"cartwheel/store"
	"cartwheel/store/quorum"
)

// The quorum must be reachable in every layout version.
func TestUnmetConditionsCountOnlyNodesThatAreUp(t *testing.T) {
	changing := newPlacement([][]store.NodeID{{"a", "b", "c", "d", "e"}, {"a", "b", "d", "e"}}, 3)
	for _, c := range []struct {
		place placement
		mode  store.Mode
		want  quorum.Conditions
		down  string
		unmet string
	}{
		{place: place, mode: store.Sloppy, want: quorum.Conditions{Acks: 3}, down: "a b", unmet: ""},
		{
			place: place, mode: store.Sloppy, want: quorum.Conditions{Acks: 3}, down: "a b c",
			unmet: "replicas 2 of 3",
		},
		{
			place: place, mode: store.Strict, want: quorum.Conditions{Acks: 2}, down: "a b d e",
			unmet: "replicas 1 of 2",
		},
		{
			place: place, mode: store.Sloppy, want: quorum.Conditions{Acks: 2, Owners: 2},
			down:  "a c",
			unmet: "owners 1 of 2",
		},
		{
			place: place, mode: store.Sloppy, want: quorum.Conditions{Acks: 1, Nodes: 3},
			down: "a b c", unmet: "nodes 2 of 3",
		},
		{place: changing, mode: store.Strict, want: quorum.Conditions{Acks: 2}, down: "a", unmet: ""},
		{
			place: changing, mode: store.Strict, want: quorum.Conditions{Acks: 2}, down: "b d",
			unmet: "replicas 1 of 2",
		},
		{
			place: changing, mode: store.Strict, want: quorum.Conditions{Acks: 2}, down: "b c",
			unmet: "replicas 1 of 2",
		},
		{
			place: changing, mode: store.Sloppy, want: quorum.Conditions{Acks: 2, Owners: 2},
			down: "b c", unmet: "owners 1 of 2",
		},
	} {
		got := ""
		if shortfall := firstUnmetCondition(c.want, c.place, c.mode, allUpExcept(c.down)); shortfall.need > 0 {
			got = fmt.Sprintf("%s %d of %d", shortfall.counted, shortfall.have, shortfall.need)
		}
		if got != c.unmet {
			t.Errorf("%+v with %q down: got %q, want %q", c.want, c.down, got, c.unmet)
		}
	}

	if got := names(changing.owners()) + " | " + names(changing.fallbacks()); got != "a b c d | e" {
		t.Errorf("two versions joined: %s; want the owners a to d and the fallback e", got)
	}
}
