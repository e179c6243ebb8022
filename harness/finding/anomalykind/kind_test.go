package anomalykind

import (
	"slices"
	"testing"
)

func TestTableIsConsistent(t *testing.T) {
	for i, k := range allKinds {
		if indexOf(allKinds, k.ID) != i {
			t.Errorf("%s has two rows", k.ID)
		}
		if !k.IsDegradation && Singular(k.ID) == Plural(k.ID) {
			t.Errorf("%s has the name %q, want one that marks its plural", k.ID, k.Name)
		}
		for _, other := range slices.Concat(k.Causes, k.EarlierIDs) {
			if Of(other).ID == "" {
				t.Errorf("%s refers to %s, which has no row", k.ID, other)
			}
		}
	}
}

func TestDisplayNames(t *testing.T) {
	for id, want := range map[string][2]string{
		"failed-visible":  {"read of a failed write", "reads of a failed write"},
		"amnesia":         {"forgotten version history", "forgotten version histories"},
		"frequent-errors": {"frequent-errors", "frequent-errors"},
		"odd(s)":          {"odd(s)", "odd(s)"},
	} {
		if got := [2]string{Singular(id), Plural(id)}; got != want {
			t.Errorf("%s: got %q, want %q", id, got, want)
		}
	}
}

func TestCompareSeverity(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{
		{"lost-write", "lost-element", -1},
		{"sanitizer-report", "phantom", -1},
		{"wrong-answer", "hang", -1},
		{"slow-request", "stale-read", 1},
		{"lost-copy", "resurrected", 1},
		{"phantom", "G1a", 0},
		{"users-own", "phantom", 0},
		{"lost-message", "lost-element", 0},
	} {
		if got := CompareSeverity(c.a, c.b); got != c.want {
			t.Errorf("CompareSeverity(%s, %s) = %d, want %d", c.a, c.b, got, c.want)
		}
	}
}
