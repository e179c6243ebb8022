package isolation

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
)

// The expected sets follow from direct-proscribed-anomalies, models and implied-anomalies in Elle's
// src/elle/consistency_model.clj. Elle has no name for a garbage read, and counts a non-repeatable
// read both as internal and as G-single-item.
func TestEachModelForbidsWhatElleForbids(t *testing.T) {
	const (
		uncommitted = "garbage-read duplicate-elements G0"
		committed   = uncommitted + " G1a G1b G1c incompatible-order future-read"
		single      = committed + " G-single G-nonadjacent lost-update internal-nonrepeatable"
		snapshot    = single + " internal"
		serial      = snapshot + " G2-item"
	)

	process := func(kinds string) string { return " " + strings.ReplaceAll(kinds+" ", " ", "-process ") }
	realtime := func(kinds string) string {
		return process(kinds) + strings.ReplaceAll(kinds+" ", " ", "-realtime ")
	}
	want := map[harness.ConsistencyModel]string{
		"read-uncommitted":                  uncommitted,
		"strong-session-read-uncommitted":   uncommitted + process("G0"),
		"strong-read-uncommitted":           uncommitted + realtime("G0"),
		"read-committed":                    committed,
		"strong-session-read-committed":     committed + process("G0 G1c"),
		"strong-read-committed":             committed + realtime("G0 G1c"),
		"snapshot-isolation":                snapshot,
		"strong-session-snapshot-isolation": snapshot + process("G0 G1c G-single G-nonadjacent"),
		"strong-snapshot-isolation":         snapshot + realtime("G0 G1c G-single G-nonadjacent"),
		"repeatable-read":                   single + " G2-item",
		"serializable":                      serial,
		"strong-session-serializable":       serial + process("G0 G1c G-single G-nonadjacent G2-item"),
		"strict-serializable":               serial + realtime("G0 G1c G-single G-nonadjacent G2-item"),
	}

	for _, m := range models {
		got := slices.DeleteFunc(AnomalyKinds(), func(kind string) bool { return !m.forbids(kind) })
		slices.Sort(got)
		if !slices.Equal(got, slices.Sorted(strings.FieldsSeq(want[m.name]))) {
			t.Errorf("%s forbids %v, want %s", m, got, want[m.name])
		}
	}
}

func TestEveryModelIsAClaimWithTheSameTitle(t *testing.T) {
	for _, name := range Models() {
		if got, want := name.Describe("x"), Title(name)+" for x"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
