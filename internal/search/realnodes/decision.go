package realnodes

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness/checker/story"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/repro"
)

const (
	// A run with farMore times as many violations as another run shows another failure.
	farMore = 10
	// A difference between the builds counts if its chance is at most chancePerHit, divided by the
	// number of times that any failure has recurred in the hunt's replays. So a store with many old
	// bugs gets hardly more false regressions than a store with few.
	chancePerHit = 0.06
	hitsMin      = 3 // replays of the current build that must fail
	clustersMin  = 2 // on which they must have run
	// If the baseline has ever shown the failure, the chance must be so many times smaller.
	seenBefore = 20
	// From this budget on, each recurrence counts twice. A long hunt examines more failures, and has
	// the time for longer proofs.
	longBudget = 30 * time.Minute
)

// A scale says how the sizes of a failure in two runs compare.
type scale struct {
	smallest int // size that counts as an occurrence
	factor   int // by which a size is far larger than another
	// Large sizes vary less, so a smaller factor suffices if they exceed it by a margin.
	largeFactor, margin int
}

var (
	violationScale = scale{smallest: 1, factor: farMore, largeFactor: 3, margin: 20}
	errorScale     = scale{smallest: failure.ErrorsMin, factor: failure.ErrorsFactor, largeFactor: failure.ErrorsFactor}
)

// comparableTo returns the smallest size that is not far smaller than another.
func (s scale) comparableTo(size int) int {
	return max(size/s.factor, (size-s.margin)/s.largeFactor) + 1
}

// farLargerThan returns the smallest size that is far larger than another.
func (s scale) farLargerThan(size int) int { return min(s.factor*size, s.largeFactor*size+s.margin) }

// A trial has the replays of one test that could have shown a failure: for each replay, the size of
// the failure. The unit of evidence is a run, because violations come in bursts.
type trial struct {
	current, baseline []int
	discovered        int // the size in the run that discovered the failure
	largestOld        int // the largest size in any run of the baseline, also of other tests
	scale             scale
}

// hits counts the runs with at least a size.
func hits(runs []int, least int) (n int) {
	for _, size := range runs {
		if size >= least {
			n++
		}
	}
	return n
}

// threshold returns the size from which a replay is far worse than all replays of the baseline.
func (t trial) threshold() int {
	if len(t.baseline) == 0 {
		return t.scale.smallest
	}
	return max(t.scale.smallest, t.scale.farLargerThan(slices.Max(t.baseline)))
}

// occurrenceSize returns the size from which a replay counts as showing the failure. If the
// baseline has a few violations too, a replay needs far more, or about as many as were discovered.
func (t trial) occurrenceSize() int {
	return max(t.scale.smallest, min(t.threshold(), t.scale.comparableTo(t.discovered)))
}

// decide compares the builds. allHits is the number of times that any failure has recurred in
// replays.
func (t trial) decide(allHits int) hunt.Comparison {
	// The current build may have violations in more runs than the baseline, or far more of them.
	// Most runs have some errors, so those are compared only by their number.
	sizes := []int{1, t.threshold()}
	if t.scale == errorScale {
		sizes = sizes[1:]
	}
	for _, least := range sizes {
		if t.isWorse(least, allHits) {
			return hunt.Comparison{
				Answer: hunt.Regression, Evidence: t.describe(least), AtLeast: t.separatingSize(least),
			}
		}
	}

	wasBurst := len(t.current) > 0 && hits(t.current, t.occurrenceSize()) == 0
	if t.baselineFailsAsOften(t.scale.comparableTo(t.discovered)) ||
		wasBurst && t.baselineFailsAsOften(t.scale.smallest) {
		return hunt.Comparison{Answer: hunt.InBaseline, Evidence: t.describe(1)}
	}
	return hunt.Comparison{Answer: hunt.Undecided, Evidence: t.describe(t.occurrenceSize())}
}

// isWorse reports whether the current build reaches a size significantly more often.
func (t trial) isWorse(least, allHits int) bool {
	failed := hits(t.current, least)
	if failed < hitsMin || t.baselineFailsAsOften(least) {
		return false
	}

	chance := repro.ByChance(failed, len(t.current), hits(t.baseline, least), len(t.baseline))
	if t.largestOld >= least {
		chance *= seenBefore
	}
	return chance <= chancePerHit/float64(max(allHits, failed))
}

// separatingSize returns a size by which a single run tells the builds apart, or 0 if any
// occurrence does. least is the size at which the builds differ.
func (t trial) separatingSize(least int) int {
	if hits(t.baseline, 1) == 0 && t.scale == violationScale {
		return 0
	}
	if 2*hits(t.current, t.threshold()) > len(t.current) {
		least = t.threshold()
	}
	return max(t.scale.smallest, least/2)
}

// baselineFailsAsOften reports whether the baseline fails at least half as often as the current
// build. Until the current build has been replayed, it is taken to fail always.
func (t trial) baselineFailsAsOften(least int) bool {
	failed, runs := hits(t.current, least), len(t.current)
	if runs == 0 {
		failed, runs = 1, 1
	}

	old := hits(t.baseline, least)
	return old > 0 && 2*old*runs >= failed*len(t.baseline)
}

func (t trial) describe(least int) string {
	subject := "it occurred"
	if t.scale == errorScale {
		subject = "the share of errors was"
	} else if least > 1 {
		subject += fmt.Sprintf(" with %d violations or more", least)
	}

	inReplays := func(runs []int, build string) string {
		replays := story.Count(len(runs), "replay", "replays")
		if t.scale == errorScale {
			return fmt.Sprintf(" %s in %s of %s", percentRange(runs), replays, build)
		}
		return fmt.Sprintf(" in %d of %s of %s", hits(runs, least), replays, build)
	}

	switch {
	case len(t.current)+len(t.baseline) == 0:
		return "no replay has checked it yet"
	case len(t.current) == 0:
		return subject + inReplays(t.baseline, "the baseline")
	case len(t.baseline) == 0:
		return subject + inReplays(t.current, "this build") + ", and no replay of the baseline has checked it"
	}
	return subject + inReplays(t.current, "this build") + ", and" + inReplays(t.baseline, "the baseline")
}

// percentRange describes sizes of [failure.FrequentErrors], as in "55 to 63%".
func percentRange(sizes []int) string {
	const nearlyAll = 90 // from here on, a size depends more on the number of calls than on their errors

	low, high := failure.ErrorPercent(slices.Min(sizes)), failure.ErrorPercent(slices.Max(sizes))
	switch {
	case high >= nearlyAll:
		return fmt.Sprintf("%d%% or more", low)
	case low == high:
		return fmt.Sprintf("%d%%", low)
	}
	return fmt.Sprintf("%d to %d%%", low, high)
}
