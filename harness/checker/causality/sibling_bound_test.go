package causality

import (
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/index"
)

// maxSiblings returns the maximum number of siblings that a get could return, by trying every
// subset of the writes. The writes must have begun before the get ended, and be superseded neither
// by each other nor by a sibling of the get.
func (ref *referenceChecker) maxSiblings(get int) int {
	shown := ref.h[ref.done[get]].Siblings
	var writes []string
	for value, i := range ref.by {
		covered := slices.ContainsFunc(shown, func(s harness.Sibling) bool {
			return ref.past[s.Value][value]
		})
		if ref.h[i].Key == ref.h[get].Key && i < ref.done[get] && !covered {
			writes = append(writes, value)
		}
	}

	most := 0
	for set := range 1 << len(writes) {
		var chosen []string
		for i, w := range writes {
			if set&(1<<i) != 0 {
				chosen = append(chosen, w)
			}
		}
		if len(chosen) > most && !slices.ContainsFunc(chosen, func(a string) bool {
			return slices.ContainsFunc(chosen, func(b string) bool { return ref.past[a][b] })
		}) {
			most = len(chosen)
		}
	}
	return most
}

// The test compares siblingCountAndBound with the largest set of concurrent writes. There may be
// more chains than that, so the bound may be too lenient. It must never be too strict, and must
// usually be exact.
func TestFastAndSlowCheckersOfSiblingBoundAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 13))
	right, kind, within := 0, 0, 0
	n := checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable)) / 4
	for range n {
		h := randomSiblings(r, 4+r.IntN(7))
		addOldSiblings(r, h)
		x, err := index.Build(t.Context(), h)
		if err != nil {
			t.Fatal(err)
		}

		ref := newReference(h)
		for _, k := range x.Keys {
			for i := range k.Answers {
				a := &k.Answers[i]
				if !a.IsGet() || k.UnknownContexts > 0 {
					continue
				}
				shown, bound := siblingCountAndBound(k, a, false)
				want := len(h[a.Done].Siblings) > ref.maxSiblings(int(a.Inv))
				switch {
				case shown > bound && !want:
					t.Fatalf("%d siblings are called more than %d, but %d fit\n%s",
						shown, bound, ref.maxSiblings(int(a.Inv)), checkertest.Print(h))
				case shown > bound:
					right++
				case want:
					kind++
				default:
					within++
				}
			}
		}
	}

	if right < n/20 || within < n || kind > right/3 {
		t.Errorf("%d answers found with too many siblings, %d missed, %d right", right, kind, within)
	}
	t.Logf("%d answers found with too many siblings, %d missed, %d right", right, kind, within)
}

// addOldSiblings adds older values to some responses, and removes those responses' contexts.
func addOldSiblings(r *rand.Rand, h []harness.Op) {
	for i := range h {
		if h[i].F != harness.Get || h[i].Kind != harness.OK || r.IntN(3) > 0 {
			continue
		}
		h[i].Token = nil
		for _, op := range h[:i] {
			if op.F == harness.Put && op.Kind == harness.Invoke && op.Key == h[i].Key && r.IntN(2) == 0 {
				h[i].Siblings = append(slices.Clone(h[i].Siblings), harness.Sibling{Value: op.Value})
			}
		}
	}
}
