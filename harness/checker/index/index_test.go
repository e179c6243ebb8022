package index

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/finding/story"
)

// TestIndexAgreesWithExplicitSets compares the Covered set of every answer with the writes that
// the simulated replica had received, which its token lists.
func TestIndexAgreesWithExplicitSets(t *testing.T) {
	compared := 0
	for seed := range uint64(80) {
		x, err := Build(t.Context(), checkertest.Simulate(seed, checkertest.Correct))
		if err != nil {
			t.Fatal(err)
		}

		for _, k := range x.Keys {
			names := make(map[int]string) // maps a delete to its tombstone's name
			for name, w := range k.deleteByTombstone {
				names[w] = name
			}

			for i, a := range k.Answers {
				heard := strings.Fields(string(k.Lines[a.Done].Token))
				for j := range k.Writes {
					w := &k.Writes[j]
					id := story.Value(k.Lines[w.Inv].Value)
					if w.Tombstone {
						id = names[j]
					}

					if got, want := a.Holds(w), slices.Contains(heard, id); got != want && !a.Incomplete {
						t.Fatalf("seed %d, key %s, answer %d (op %d), write %s: covered %t, received %t; want the same",
							seed, k.Name, i, k.Lines[a.Inv].Index, id, got, want)
					}
					compared++
				}
			}
		}
	}

	if compared < 50_000 {
		t.Errorf("only %d memberships compared, want at least 50000", compared)
	}
}

func TestSharedIndexIsBuiltOnceAndReleased(t *testing.T) {
	h := checkertest.Simulate(1, checkertest.Correct)
	c := &indexCache{members: 2, indices: make(map[*harness.Op]*cacheEntry)}
	a, b := c.indexBuilderFor(0), c.indexBuilderFor(1)
	x, err := a(t.Context(), h)
	if err != nil {
		t.Fatal(err)
	}

	if y, _ := b(t.Context(), h); x != y {
		t.Error("two members got two indices")
	}
	if len(c.indices) != 0 {
		t.Error("the index is kept although both members had it")
	}
	if y, _ := a(t.Context(), h); x == y {
		t.Error("a second check got the index of the first")
	}

	cut, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("enough"))
	c = &indexCache{members: 2, indices: make(map[*harness.Op]*cacheEntry)}
	if _, err := c.indexBuilderFor(0)(cut, h); err == nil {
		t.Error("Build succeeded with a canceled context")
	}
	if _, err := c.indexBuilderFor(1)(t.Context(), h); err != nil {
		t.Errorf("one checker's canceled context made another fail: %v", err)
	}
}
