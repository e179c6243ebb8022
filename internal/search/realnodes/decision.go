package realnodes

import (
	"fmt"
	"slices"

	"cartwheel/harness/checker/story"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/repro"
)

const (
	// A run with farMore times as many violations as another run shows another failure.
	farMore = 10
	// A difference between the builds counts if its chance is at most chancePerHit, divided by the
	// number of times that any failure has recurred in the hunt's replays. So a store with many old
	// bugs gets hardly more false regressions than a store with few.
	chancePerHit = 0.09
	hitsMin      = 3 // replays of the current build that must fail
	// If the baseline has ever shown the failure, the chance must be so many times smaller.
	seenBefore = 20
)

// A trial has the replays of one test that could have shown a failure: for each replay, the number
// of its violations. The unit of evidence is a run, because violations come in bursts.
type trial struct {
	current, baseline []int
	largestOld        int // the most violations in any run of the baseline, also of other tests
}

// hits counts the runs with at least so many violations.
func hits(runs []int, least int) int {
	return len(filter(runs, func(size int) bool { return size >= least }))
}

// comparableTo returns the fewest violations that are not far fewer than size.
func comparableTo(size int) int { return size/farMore + 1 }

// decide answers for a failure that was discovered with size violations. allHits is the number of
// times that any failure has recurred in replays.
func (t trial) decide(size, allHits int) hunt.Comparison {
	large := comparableTo(size)
	limit := chancePerHit / float64(max(allHits, hits(t.current, 1), hitsMin))
	// The current build may fail more often than the baseline, or with far more violations.
	farLarger := farMore * slices.Max(append([]int{0}, t.baseline...))
	for _, least := range []int{1, max(large, farLarger)} {
		failed := hits(t.current, least)
		chance := repro.ByChance(failed, len(t.current), hits(t.baseline, least), len(t.baseline))
		if t.largestOld >= least {
			chance *= seenBefore
		}
		if failed >= hitsMin && !t.asOften(least) && chance <= limit {
			return hunt.Comparison{Answer: hunt.Regression, Evidence: t.describe(least)}
		}
	}
	switch wasBurst := len(t.current) > 0 && hits(t.current, large) == 0; {
	case t.asOften(large), t.asOften(1) && wasBurst:
		return hunt.Comparison{Answer: hunt.InBaseline, Evidence: t.describe(1)}
	case t.asOften(1):
		return hunt.Comparison{Answer: hunt.Undecided, Evidence: t.describe(large)}
	}
	return hunt.Comparison{Answer: hunt.Undecided, Evidence: t.describe(1)}
}

// asOften reports whether the baseline fails at least half as often as the current build. Until the
// current build has been replayed, it is taken to fail always.
func (t trial) asOften(least int) bool {
	failed, runs := hits(t.current, least), len(t.current)
	if runs == 0 {
		failed, runs = 1, 1
	}
	old := hits(t.baseline, least)
	return old > 0 && 2*old*runs >= failed*len(t.baseline)
}

func (t trial) describe(least int) string {
	share := func(runs []int, build string) string {
		return fmt.Sprintf(" in %d of %s of %s", hits(runs, least),
			story.Count(len(runs), "replay", "replays"), build)
	}
	text := "it occurred"
	if least > 1 {
		text += fmt.Sprintf(" with %d violations or more", least)
	}
	switch {
	case len(t.current)+len(t.baseline) == 0:
		return "no replay has checked it yet"
	case len(t.current) == 0:
		return text + share(t.baseline, "the baseline")
	case len(t.baseline) == 0:
		return text + share(t.current, "this build") + ", and no replay of the baseline has checked it"
	}
	return text + share(t.current, "this build") + ", and" + share(t.baseline, "the baseline")
}
