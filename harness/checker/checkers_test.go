package checker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/history"
)

func allCheckers() []harness.Checker {
	byName := func(a, b harness.Checker) int { return strings.Compare(a.Name(), b.Name()) }
	return slices.SortedFunc(maps.Values(All()), byName)
}

func TestCanceledCheckIsUnknown(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("enough"))
	h := checkertest.Simulate(1, checkertest.Correct)
	for _, c := range append(allCheckers(), index.Share(Sanity(), LostWrites())...) {
		if f := c.Check(ctx, h); f.Verdict != harness.Unknown || !strings.Contains(f.Summary, "enough") {
			t.Errorf("%s: got %s: %s, want unknown with the cause of the cancellation", c.Name(), f.Verdict, f.Summary)
		}
	}
}

func TestEmptyHistoryIsUnknown(t *testing.T) {
	for _, c := range allCheckers() {
		if f := c.Check(t.Context(), nil); f.Verdict != harness.Unknown || f.Summary == "" || f.Checker != c.Name() {
			t.Errorf("%s: got %+v, want unknown with a summary and the checker's name", c.Name(), f)
		}
	}
}

func TestDuplicateValuesGiveUnknown(t *testing.T) {
	h := checkertest.History(t, "0 put x a ok sees=a token=A\n1 get x ok sees=a")
	again := slices.Concat(h, h[:2])
	for i := range again {
		again[i].Index = i
	}
	for _, c := range []harness.Checker{
		Sanity(), LostWrites(), register.Linearizable(register.Budget{}), register.Zones(),
	} {
		if f := c.Check(t.Context(), again); f.Verdict != harness.Unknown ||
			!strings.Contains(f.Summary, "both wrote") {
			t.Errorf("%s: got %s: %s, want unknown because of the duplicate value", c.Name(), f.Verdict, f.Summary)
		}
	}
}

func TestChecksAreDeterministicAndDoNotModifyHistory(t *testing.T) {
	for _, b := range []checkertest.Bug{
		checkertest.Correct, checkertest.LastWins, checkertest.NoPruning,
		checkertest.NoAntiEntropy,
	} {
		h := checkertest.Simulate(5, b)
		before := fmt.Sprintf("%+v", h)
		for _, c := range allCheckers() {
			first, second := c.Check(t.Context(), h), c.Check(t.Context(), h)
			first.Picture, second.Picture = nil, nil
			if diff := cmp.Diff(first, second); diff != "" {
				t.Errorf("%s, %s: want the same finding twice (-first +second):\n%s", b, c.Name(), diff)
			}
		}
		if fmt.Sprintf("%+v", h) != before {
			t.Errorf("%s: a checker changed the history", b)
		}
	}
}

func siblingCheckers() []harness.Checker {
	return index.Share(Sanity(), Convergence(), LostWrites(), Elements())
}

func TestHistoriesOfACorrectStoreAreValid(t *testing.T) {
	checkers := siblingCheckers()
	for seed := range uint64(150) {
		h := checkertest.Simulate(seed, checkertest.Correct)
		if err := history.Validate(h); err != nil {
			t.Fatal(err)
		}
		for _, c := range checkers {
			if f := c.Check(t.Context(), h); f.Verdict != harness.Valid {
				t.Fatalf("seed %d: %s: got %s, want valid: %s\n%s",
					seed, c.Name(), f.Verdict, f.Summary, strings.Join(stories(f), "\n"))
			}
		}
	}
}

func stories(f harness.Finding) []string {
	var out []string
	for _, a := range f.Anomalies {
		out = append(out, a.Story...)
	}
	return out
}

// TestEveryBugIsCaught seeds bugs in a simulated store. The matching checker must report each in
// at least half of the runs. Resurrections are rarer, because they need a key whose last write is
// a delete.
func TestEveryBugIsCaught(t *testing.T) {
	const runs = 40
	for _, c := range []struct {
		bug     checkertest.Bug
		checker harness.Checker
		kind    string
		least   int // minimum number of runs that must report it
	}{
		{checkertest.NoPruning, Sanity(), causality.FalseSibling, runs / 2},
		{checkertest.NoContext, Sanity(), causality.FalseSibling, runs / 2},
		{checkertest.LastWins, LostWrites(), replica.LostWrite, runs / 2},
		{checkertest.LastWins, Elements(), datatype.LostElement, runs / 2},
		{checkertest.DropsWrites, LostWrites(), replica.LostWrite, runs / 2},
		{checkertest.DropsWrites, Elements(), datatype.LostElement, runs / 2},
		{checkertest.BlindReplace, LostWrites(), replica.LostWrite, runs / 2},
		{checkertest.NoAntiEntropy, Convergence(), finalstate.DivergentKind, runs / 2},
		{checkertest.CollectsTombstonesEarly, LostWrites(), replica.Resurrected, 3},
	} {
		t.Run(string(c.bug)+"/"+c.kind, func(t *testing.T) {
			caught := 0
			for seed := range uint64(runs) {
				h := checkertest.Simulate(seed, c.bug)
				f := c.checker.Check(t.Context(), h)
				if f.Counts[c.kind] > 0 {
					caught++
				}
				if f.Counts[c.kind] > 0 != slices.ContainsFunc(f.Anomalies,
					func(a harness.Anomaly) bool { return a.Kind == c.kind }) {
					t.Fatalf("seed %d: %d counted, but the examples are: %+v; "+
						"want examples exactly if some are counted",
						seed, f.Counts[c.kind], f.Anomalies)
				}
				for _, a := range f.Anomalies {
					if len(a.Story) == 0 || len(a.Ops) == 0 || !slices.IsSorted(a.Ops) {
						t.Fatalf("seed %d: no proof: %+v", seed, a)
					}
				}
			}

			if caught < c.least {
				t.Errorf("caught in %d of %d runs, want %d", caught, runs, c.least)
			}
		})
	}
}

// The anomaly counts of a history equal the sum of the counts of its single-key histories.
func TestKeysAreCheckedIndependently(t *testing.T) {
	for seed := range uint64(10) {
		for _, b := range []checkertest.Bug{checkertest.NoPruning, checkertest.DropsWrites, checkertest.NoAntiEntropy} {
			h := checkertest.Simulate(seed, b)
			for _, c := range []harness.Checker{Sanity(), Convergence(), LostWrites(), Elements()} {
				sum := make(map[string]int)
				for _, key := range []string{"c1", "c2"} {
					part := slices.DeleteFunc(slices.Clone(h), func(op harness.Op) bool {
						return op.Key != key
					})
					for kind, n := range c.Check(t.Context(), part).Counts {
						sum[kind] += n
					}
				}
				if got := c.Check(t.Context(), h).Counts; !maps.Equal(got, sum) {
					t.Errorf("seed %d, %s, %s: together %v, one by one %v; want the same", seed, b, c.Name(), got, sum)
				}
			}
		}
	}
}

// The checkers run concurrently on several histories, so that the race detector covers the shared
// index.
func TestSharedIndexGivesSameFindings(t *testing.T) {
	alone := []harness.Checker{Sanity(), Siblings(), Convergence(), LostWrites(), Elements()}
	together := index.Share(alone...)
	var wg sync.WaitGroup
	for seed := range uint64(6) {
		for _, b := range []checkertest.Bug{checkertest.Correct, checkertest.LastWins, checkertest.NoPruning} {
			h := checkertest.Simulate(seed, b)
			for i := range alone {
				wg.Go(func() {
					got, want := together[i].Check(t.Context(), h), alone[i].Check(t.Context(), h)
					if diff := cmp.Diff(want, got); diff != "" {
						t.Errorf("seed %d, %s, %s (-want +got):\n%s", seed, b, want.Checker, diff)
					}
				})
			}
		}
	}
	wg.Wait()
}
