package ancestor_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"cartwheel/harness/lab/ancestor"

	"pgregory.net/rapid"
)

// sumOverSeeds adds up experiments that differ by their seed.
func sumOverSeeds(o ancestor.Options, seeds uint64) (sum ancestor.Outcome) {
	for seed := range seeds {
		o.Rand = rand.New(rand.NewPCG(seed, 1))
		sum = sum.Add(ancestor.Run(o))
	}
	return sum
}

// The test compares each rule's loss rate and sibling count with the results of an independent
// simulation.
func TestLossRateOfEachClock(t *testing.T) {
	settings := []struct{ clients, coordinators int }{{2, 1}, {2, 3}, {8, 3}, {8, 1}}
	for _, c := range []struct {
		rule     ancestor.Rule
		lost     [4]float64 // percent
		siblings [4]int
		exact    bool // the sibling count must match to within one
	}{
		{ancestor.Literal, [4]float64{29.5, 13.5, 44, 63.7}, [4]int{1, 2, 3, 1}, true},
		{ancestor.Raised, [4]float64{37.1, 7.7, 14.2, 79.2}, [4]int{1, 2, 7, 1}, false},
		{ancestor.Shared, [4]float64{}, [4]int{9, 9, 38, 42}, false},
		{ancestor.Dotted, [4]float64{}, [4]int{2, 2, 8, 8}, true},
	} {
		for i, s := range settings {
			got := sumOverSeeds(ancestor.Options{
				Rule: c.rule, Clients: s.clients,
				Coordinators: s.coordinators, Adds: 20,
			}, 30)
			if rate := 100 * got.LossRate(); math.Abs(rate-c.lost[i]) > 5 || c.lost[i] == 0 && got.Lost > 0 {
				t.Errorf("%v, %d clients, %d coordinators: lost %.1f %%, want about %.1f %%",
					c.rule, s.clients, s.coordinators, rate, c.lost[i])
			}
			if want := c.siblings[i]; got.Siblings > want*3/2 || got.Siblings < want/2 ||
				c.exact && max(got.Siblings, want)-min(got.Siblings, want) > 1 {
				t.Errorf("%v, %d clients, %d coordinators: %d siblings, want about %d",
					c.rule, s.clients, s.coordinators, got.Siblings, want)
			}
		}
	}
}

func TestDotsCauseNoLostWritesOrFalseSiblings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := ancestor.Options{
			Clients:      rapid.IntRange(1, 6).Draw(t, "clients"),
			Coordinators: rapid.IntRange(1, 12).Draw(t, "coordinators"), Adds: rapid.IntRange(1, 12).Draw(t, "adds"),
		}

		seed := rapid.Uint64().Draw(t, "seed")
		o.Rule, o.Rand = ancestor.Dotted, rand.New(rand.NewPCG(seed, 1))
		if got := ancestor.Run(o); got.Lost > 0 || got.FalseSiblings > 0 || got.Siblings > o.Clients ||
			got.Added != o.Clients*o.Adds {
			t.Fatalf(
				"dotted: %+v, want every item added, none lost, no false siblings, and at most one sibling a client",
				got)
		}

		// Use only owners: a fallback node restarts its counter, which loses writes under this
		// rule.
		o.Coordinators = min(o.Coordinators, 3)
		o.Rule, o.Rand = ancestor.Shared, rand.New(rand.NewPCG(seed, 1))
		if got := ancestor.Run(o); got.Lost > 0 {
			t.Fatalf("one vector a key: %+v; want nothing lost", got)
		}
	})
}

// A single client that reads its own writes creates no siblings with complete clocks. A truncated
// clock no longer covers its predecessor, so siblings appear.
func TestTruncationMakesFalseSiblings(t *testing.T) {
	for _, rule := range []ancestor.Rule{ancestor.Literal, ancestor.Raised} {
		o := ancestor.Options{Rule: rule, Clients: 1, Coordinators: 12, Adds: 60}
		if got := sumOverSeeds(o, 10); got.FalseSiblings > 0 || got.Siblings != 1 || got.Entries != 12 {
			t.Errorf("%v, whole: %+v; want no false siblings, 1 sibling and 12 entries", rule, got)
		}
		o.Limit = 10
		cut := sumOverSeeds(o, 10)
		if cut.FalseSiblingRate() < 0.3 || cut.Siblings < 5 || cut.Entries != 10 {
			t.Errorf("%v, ten pairs: %+v; want a false rate >= 0.3, >= 5 siblings and 10 entries", rule, cut)
		}
		o.Limit = 5
		if shorter := sumOverSeeds(o, 10); shorter.FalseSiblingRate() <= cut.FalseSiblingRate() {
			t.Errorf("%v: five pairs show %.2f false siblings, ten %.2f", rule, shorter.FalseSiblingRate(),
				cut.FalseSiblingRate())
		}
		o.Coordinators, o.Limit = 8, 10
		if got := sumOverSeeds(o, 10); got.FalseSiblings > 0 {
			t.Errorf("%v: eight nodes never need more than ten pairs: %+v", rule, got)
		}
	}
}

func TestSeedRepeatsAnExperiment(t *testing.T) {
	for _, rule := range ancestor.Rules {
		o := ancestor.Options{Rule: rule, Clients: 4, Coordinators: 6, Adds: 20, Limit: 3}
		if a, b := sumOverSeeds(o, 3), sumOverSeeds(o, 3); a != b {
			t.Errorf("%v: got %+v and %+v from the same seeds, want equal outcomes", rule, a, b)
		}
	}
}
