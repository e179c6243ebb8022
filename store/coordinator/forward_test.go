package coordinator

import (
	"testing"

	"cartwheel/store"
)

func TestCoordinatorSelection(t *testing.T) {
	for _, c := range []struct {
		name string
		self store.NodeID
		hint store.NodeID
		mode store.Mode
		down string
		want string
	}{
		{name: "an owner does it itself", self: "b", want: "b"},
		{name: "an owner does it itself, whatever the hint", self: "b", hint: "a", want: "b"},
		{name: "a fallback forwards to the owners in order", self: "d", want: "a b c"},
		{name: "the hint comes first", self: "d", hint: "c", want: "c a b"},
		{name: "a hint that is down does not", self: "d", hint: "a", down: "a", want: "d"},
		{name: "a hint that is no owner does not", self: "e", hint: "d", down: "a", want: "b c d"},
		{name: "sloppy: a fallback among the first three healthy", self: "d", down: "b", want: "d"},
		{name: "sloppy: one that is not forwards to those", self: "e", down: "b", want: "a c d"},
		{name: "sloppy: nobody else is left", self: "e", down: "a b c d", want: "e"},
		{name: "strict: a fallback never does", self: "d", mode: store.Strict, down: "b", want: "a c"},
		{name: "strict: nobody can", self: "d", mode: store.Strict, down: "a b c", want: ""},
		{name: "strict: an owner does", self: "c", mode: store.Strict, down: "a b", want: "c"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := names(coordinatorCandidates(place, c.self, c.hint, c.mode, allUpExcept(c.down))); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
	if names(place.list) != "a b c d e" {
		t.Error("the preference list was changed")
	}
}

func TestFallbackCoordinatorChoosesAnOwner(t *testing.T) {
	for _, c := range []struct {
		self store.NodeID
		down string
		want store.NodeID
	}{
		{"a", "b", ""},
		{"d", "b", "b"},
		{"d", "b c", "b"},
		{"d", "", "c"}, // forwarded by a node that sees an owner down
	} {
		if got := hintedOwner(place, c.self, allUpExcept(c.down)); got != c.want {
			t.Errorf("%s with %q down stands in for %q, want %q", c.self, c.down, got, c.want)
		}
	}
}
