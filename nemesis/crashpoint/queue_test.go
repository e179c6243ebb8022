package crashpoint

import (
	"testing"

	"pgregory.net/rapid"

	"cartwheel/harness"
)

func TestQueueGivesEachPointATurnAndRareOnesFirst(t *testing.T) {
	var q Queue
	q.AddEarlier(map[string]int{"after truncating wal": 1, "after removing gone": 0, "no point": 0})
	q.AddSeen([]string{
		"after writing wal", "before renaming tmp", "after renaming tmp", "after truncating wal",
		"after removing wal at start-up",
	})

	for starting, names := range map[bool][]string{
		false: {
			"before renaming /", "after renaming tmp", "after writing wal", "before renaming tmp",
			"after truncating wal", "after removing gone", "after renaming tmp",
		},
		true: {"before renaming / at start-up", "after removing wal at start-up", "after removing wal at start-up"},
	} {
		for i, want := range names {
			if got := q.Next(starting); got.String() != want || got.Valid() != nil {
				t.Errorf("turn %d: got %q, want %q", i, got, want)
			}
		}
	}
}

func TestParseInvertsTheNameOfAPoint(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := harness.Point{
			Call:     rapid.SampledFrom(callsByRarity).Draw(t, "call"),
			File:     rapid.StringN(1, 10, -1).Draw(t, "file"),
			After:    rapid.Bool().Draw(t, "after"),
			Starting: rapid.Bool().Draw(t, "starting"),
		}
		if got, ok := parse(want.String()); !ok || got != want {
			t.Fatalf("got %#v, want %#v", got, want)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add("after syncing the data directory at start-up")
	f.Add("before writing ")
	f.Fuzz(func(t *testing.T, name string) {
		if p, ok := parse(name); ok && (p.Valid() != nil || p.String() != name) {
			t.Errorf("got %#v, want a valid point with the name %q", p, name)
		}
	})
}
