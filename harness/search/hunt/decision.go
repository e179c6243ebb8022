package hunt

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
)

const (
	// A run with farMoreViolationsFactor times as many violations as another run shows another
	// failure.
	farMoreViolationsFactor = 10
	// A failure with manyViolations would also show in a much slower build, and is worth a proof at once.
	manyViolations = 40
	// A difference between the builds counts if its chance is at most significanceLevel, divided by
	// the number of times that any bug has recurred in the hunt's replays. So a store with many old
	// bugs gets hardly more false regressions than a store with few. The shortest proof is three
	// failures in three replays, against none in five replays of the baseline.
	significanceLevel  = 0.06
	failingReplaysMin  = 3 // replays of the current build that must fail
	failingClustersMin = 2 // on which they must have run
	// If the baseline has ever shown the failure, the chance must be so many times smaller.
	seenInBaselinePenalty = 20
	// From this budget on, each recurrence counts twice. A long hunt examines more failures, and has
	// the time for longer proofs.
	longBudget = 30 * time.Minute
)

// A failureSizeScale says how the sizes of a failure in two runs compare.
type failureSizeScale struct {
	smallest int // size that counts as an occurrence
	factor   int // by which a size is far larger than another
	// Large sizes vary less, so a smaller factor suffices if they exceed it by a margin.
	largeFactor, margin int
}

var (
	violationScale = failureSizeScale{smallest: 1, factor: farMoreViolationsFactor, largeFactor: 3, margin: 20}
	errorScale     = failureSizeScale{
		smallest: failure.ErrorOddsMin, factor: failure.FarMoreErrorsFactor, largeFactor: failure.FarMoreErrorsFactor,
	}
)

// minComparableSize returns the smallest size that is not far smaller than another.
func (s failureSizeScale) minComparableSize(size int) int {
	return max(size/s.factor, (size-s.margin)/s.largeFactor) + 1
}

// minFarLargerSize returns the smallest size that is far larger than another.
func (s failureSizeScale) minFarLargerSize(size int) int {
	return min(s.factor*size, s.largeFactor*size+s.margin)
}

// A replayEvidence has the replays of one test that could have shown a failure: for each replay,
// the size of the failure. The unit of evidence is a run, because violations come in bursts.
type replayEvidence struct {
	current, baseline []int
	sizeAtDiscovery   int // the size in the run that discovered the failure
	largestInBaseline int // the largest size in any run of the baseline, also of other tests
	scale             failureSizeScale
}

// countAtLeast counts the runs with at least a size.
func countAtLeast(runs []int, least int) (n int) {
	for _, size := range runs {
		if size >= least {
			n++
		}
	}
	return n
}

// farWorseThreshold returns the size from which a replay is far worse than all replays of the
// baseline.
func (e replayEvidence) farWorseThreshold() int {
	if len(e.baseline) == 0 {
		return e.scale.smallest
	}
	return max(e.scale.smallest, e.scale.minFarLargerSize(slices.Max(e.baseline)))
}

// minOccurrenceSize returns the size from which a replay counts as showing the failure. If the
// baseline has a few violations too, a replay needs far more, or about as many as were discovered.
func (e replayEvidence) minOccurrenceSize() int {
	return max(e.scale.smallest, min(e.farWorseThreshold(), e.scale.minComparableSize(e.sizeAtDiscovery)))
}

// decide compares the builds. allHits is the number of times that any bug has recurred in replays.
func (e replayEvidence) decide(allHits int) result.Comparison {
	// The current build may have violations in more runs than the baseline, or far more of them.
	// Most runs have some errors, so those are compared only by their number.
	sizes := []int{1, e.farWorseThreshold()}
	if e.scale == errorScale {
		sizes = sizes[1:]
	}
	for _, least := range sizes {
		if e.isSignificantlyWorse(least, allHits) {
			return result.Comparison{
				Answer: result.Regression, Evidence: e.describe(least), AtLeast: e.separatingSize(least),
				BaselineSize: slices.Max(e.baseline),
			}
		}
	}

	if e.baselineFailsAsOften(e.scale.minComparableSize(e.sizeAtDiscovery)) {
		return result.Comparison{Answer: result.InBaseline, Evidence: e.describe(1)}
	}
	return result.Comparison{Answer: result.Undecided, Evidence: e.describe(e.minOccurrenceSize())}
}

// isSignificantlyWorse reports whether the current build reaches a size significantly more often.
func (e replayEvidence) isSignificantlyWorse(least, allHits int) bool {
	failed := countAtLeast(e.current, least)
	if failed < failingReplaysMin || e.baselineFailsAsOften(least) {
		return false
	}

	chance := repro.FisherPValue(failed, len(e.current), countAtLeast(e.baseline, least), len(e.baseline))
	if e.largestInBaseline >= least {
		chance *= seenInBaselinePenalty
	}
	return chance <= significanceLevel/float64(max(allHits, failed))
}

// separatingSize returns a size by which a single run tells the builds apart, or 0 if any
// occurrence does. least is the size at which the builds differ.
func (e replayEvidence) separatingSize(least int) int {
	if countAtLeast(e.baseline, 1) == 0 && e.scale == violationScale {
		return 0
	}
	if 2*countAtLeast(e.current, e.farWorseThreshold()) > len(e.current) {
		least = e.farWorseThreshold()
	}
	return max(e.scale.smallest, least/2)
}

// baselineFailsAsOften reports whether the baseline fails at least half as often as the current
// build. Until the current build has been replayed, it is taken to fail always.
func (e replayEvidence) baselineFailsAsOften(least int) bool {
	failed, runs := countAtLeast(e.current, least), len(e.current)
	if runs == 0 {
		failed, runs = 1, 1
	}

	old := countAtLeast(e.baseline, least)
	return old > 0 && 2*old*runs >= failed*len(e.baseline)
}

func (e replayEvidence) describe(least int) string {
	subject := "it occurred"
	if e.scale == errorScale {
		subject = "the share of errors was"
	} else if least > 1 {
		subject += fmt.Sprintf(" with %d violations or more", least)
	}

	inReplays := func(runs []int, build string) string {
		replays := story.Count(len(runs), "replay", "replays")
		if e.scale == errorScale {
			return fmt.Sprintf(" %s in %s of %s", formatErrorPercentRange(runs), replays, build)
		}
		return fmt.Sprintf(" in %d of %s of %s", countAtLeast(runs, least), replays, build)
	}

	switch {
	case len(e.current)+len(e.baseline) == 0:
		return "no replay has checked it yet"
	case len(e.current) == 0:
		return subject + inReplays(e.baseline, "the baseline")
	case len(e.baseline) == 0:
		return subject + inReplays(e.current, "this build") + ", and no replay of the baseline has checked it"
	}
	return subject + inReplays(e.current, "this build") + ", and" + inReplays(e.baseline, "the baseline")
}

// formatErrorPercentRange describes sizes of [failure.FrequentErrors], as in "55 to 63%".
func formatErrorPercentRange(sizes []int) string {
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
