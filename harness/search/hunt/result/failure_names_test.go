package result

import "testing"

func TestSeenBeforeFindsTheNamesOfEarlierReleases(t *testing.T) {
	for earlier, g := range map[string]Group{
		"lost-write under power": {Kind: Kind{What: "lost-write", Name: "lost-write under kill,power"}},
		"expired-early under kill": {
			Kind: Kind{What: "lost-write", Name: "lost-write under kill"}, Aliases: []string{"expired-early"},
		},
	} {
		seen := Seen{First: "2026-01-02", Size: 3}
		if got, found := (Plan{Earlier: map[string]Seen{earlier: seen}}).SeenBefore(g); !found || got != seen {
			t.Errorf("%s: got %+v, want the record of %q", g.Name, got, earlier)
		}
		if _, found := (Plan{Earlier: map[string]Seen{"lost-write under pause": seen}}).SeenBefore(g); found {
			t.Errorf("%s: got the record of another kind of fault, want none", g.Name)
		}
	}
}
