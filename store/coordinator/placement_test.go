package coordinator

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/store"
)

// place is the preference list a b c | d e of a key with three owners.
var place = newPlacement([][]store.NodeID{{"a", "b", "c", "d", "e"}}, 3)

// allUpExcept returns a failure detector that reports all nodes up except the listed ones.
func allUpExcept(down string) func(store.NodeID) bool {
	return func(n store.NodeID) bool { return !slices.Contains(strings.Fields(down), string(n)) }
}

func names(nodes []store.NodeID) string {
	var out []string
	for _, n := range nodes {
		out = append(out, string(n))
	}
	return strings.Join(out, " ")
}

// A leaving owner still receives writes. A leaving fallback node is skipped.
func TestLeavingNodesGetNoHints(t *testing.T) {
	for _, c := range []struct{ leaves, want, release string }{
		{leaves: "", want: "a b c | d e", release: ""},
		{leaves: "c", want: "a b c | d e", release: "c"},
		{leaves: "d", want: "a b c | e", release: ""},
		{leaves: "a e", want: "a b c | d", release: "a"},
	} {
		p := place.withoutLeavingFallbacks(allUpExcept(c.leaves))
		if got := names(p.owners()) + " | " + names(p.fallbacks()); got != c.want || names(p.leaving) != c.release {
			t.Errorf("%q leave: got %q, of which %q leave, want %q and %q",
				c.leaves, got, names(p.leaving), c.want, c.release)
		}
	}
	if names(place.list) != "a b c d e" {
		t.Errorf("the placement itself has become %q", names(place.list))
	}
}
