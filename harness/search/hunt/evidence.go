package hunt

import (
	"slices"

	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// This file says what the runs so far show about a suspect that has not been decided.

// relevantBaselineRuns returns the runs of the baseline that say something about a failure. The
// same anomaly on a cluster of another size may have another cause, such as the fallback nodes that
// only a large cluster has. A crash is identified by its place instead. A shortcut speaks only for
// the suspects that still have it.
func (c *baselineComparison) relevantBaselineRuns(s *suspect) []runObservation {
	isIrrelevant := func(o runObservation) bool {
		return o.IsShortcut && s.testWithID(o.Test) == nil ||
			o.Nodes != s.wholeRunTest().Nodes && !failure.KeepsNodesFromServing(s.Group.Name)
	}
	if !slices.ContainsFunc(c.baseline, isIrrelevant) {
		return c.baseline
	}
	return slices.DeleteFunc(slices.Clone(c.baseline), isIrrelevant)
}

// evidenceFor returns the evidence of one test.
func (c *baselineComparison) evidenceFor(s *suspect, testID string) replayEvidence {
	e := replayEvidence{current: s.Replays[testID], sizeAtDiscovery: s.Sighting.Size, scale: s.Sighting.scale()}
	for _, o := range c.relevantBaselineRuns(s) {
		e.largestInBaseline = max(e.largestInBaseline, o.violationCount(s.Sighting))
		if o.Test == testID && s.isTestedBy(o) {
			e.baseline = append(e.baseline, o.violationCount(s.Sighting))
		}
	}
	return e
}

// sizesInBaselineRuns returns the size of a failure in each run of the baseline that had the same
// faults, or that has shown the failure. If a failure names no workload, as a crash does, any
// workload of its run may be the cause. A run that passed then counts only if it had them all.
func (c *baselineComparison) sizesInBaselineRuns(s *suspect) (sizes []int) {
	had, needed := slices.Concat(s.injectedKinds, s.Sighting.Possible), s.neededKinds
	mayHaveSameCause := func(old observedAnomaly) bool {
		if len(intersection(old.Causes, needed)) > 0 {
			return true
		}
		// The blame for a few violations often goes to the wrong fault.
		blamesOtherFault := len(old.Causes) > 0 && len(needed) > 0 && s.Sighting.Size >= farMoreViolationsFactor &&
			!s.needsSpontaneousCrash()
		return containsAll(had, old.Possible) && !blamesOtherFault
	}

	for _, o := range c.relevantBaselineRuns(s) {
		if s.Sighting.scale() == errorScale && len(o.Workloads) > 1 && o.hasSymptom(failure.KeepsNodesFromServing) {
			continue // another workload's crash or hang may have caused the errors
		}
		if o.violationCount(s.Sighting) > 0 {
			o.Sightings = filter(o.Sightings, mayHaveSameCause)
		}

		alike := containsAll(had, o.Kinds) && containsAll(o.Kinds, needed) &&
			(s.Sighting.Workload != "" || containsAll(o.Workloads, s.wholeRunTest().workloads()))
		if size := o.violationCount(s.Sighting); size > 0 || alike && s.isTestedBy(o) {
			sizes = append(sizes, size)
		}
	}
	return sizes
}

// baselineHasShown reports whether any run of the baseline had the failure, in a comparable size.
func (c *baselineComparison) baselineHasShown(s *suspect) bool {
	return countAtLeast(c.sizesInBaselineRuns(s), s.Sighting.minComparableSize()) > 0
}

// workloadWithSameOldBug returns another workload in which the baseline has shown a failure's anomaly,
// in a comparable size and for the same cause, or "". One old bug usually affects several workloads, and
// a comparison for each would use up the overtime. But the failure may be another bug if it has occurred
// again, or if it is large and that run of the baseline has passed its workload.
func (c *baselineComparison) workloadWithSameOldBug(s *suspect) string {
	own := s.Sighting
	if shown, _ := c.totalRecurrences(s); shown+s.foundAgain > 0 || own.isDegradation() {
		return ""
	}

	for _, o := range c.relevantBaselineRuns(s) {
		if own.Size >= farMoreViolationsFactor && slices.Contains(o.Workloads, own.Workload) {
			continue
		}

		for _, old := range o.Sightings {
			hasSameCause := len(old.Possible) == 0 || len(intersection(old.Causes, own.Causes)) > 0
			if old.Symptom == own.Symptom && old.Workload != own.Workload && hasSameCause &&
				old.Size >= own.minComparableSize() {
				return old.Workload
			}
		}
	}
	return ""
}

// baselineHasSymptom reports whether any run of the baseline has shown a matching symptom.
func (c *baselineComparison) baselineHasSymptom(matches func(symptom string) bool) bool {
	return slices.ContainsFunc(c.baseline, func(o runObservation) bool { return o.hasSymptom(matches) })
}

// countRecurrences counts the replays of the current build that have shown a failure, and the
// others.
func (c *baselineComparison) countRecurrences(s *suspect, test *replayTest) (shown, missed int) {
	runs := s.Replays[test.id]
	if len(runs) > 0 {
		shown = countAtLeast(runs, c.evidenceFor(s, test.id).minOccurrenceSize())
	}
	return shown, len(runs) - shown + test.inconclusiveReplays
}

// bestTest returns the test that is most likely to show the failure, or the narrowest of several.
func (c *baselineComparison) bestTest(s *suspect) (best *replayTest) {
	bestScore := -1.0
	for _, test := range s.tests {
		shown, missed := c.countRecurrences(s, test)
		score := float64(shown+1) / float64(shown+missed+2) // Laplace's rule of succession
		if s.answer() == result.Regression {                // it is fixed when the test that has shown it passes
			score = float64(shown)
		}

		if score > bestScore {
			best, bestScore = test, score
		}
	}
	return best
}

// rarelyRecursInReplays reports whether a failure has had its first replays, including one of its
// whole run, and the replays of each test have missed it more often than not. One miss is not
// enough: in the simulated hunts, giving up after the first miss saves about a minute, but lets
// three times as many commits with a new anomaly pass.
func (c *baselineComparison) rarelyRecursInReplays(s *suspect) bool {
	misses := 0
	for _, test := range s.tests {
		shown, missed := c.countRecurrences(s, test)
		if shown >= missed && (shown > 0 || test == s.wholeRunTest()) {
			return false
		}
		misses += missed
	}
	return misses >= 2
}

// totalRecurrences is [baselineComparison.countRecurrences] for all tests of a failure together.
func (c *baselineComparison) totalRecurrences(s *suspect) (shown, missed int) {
	for _, test := range s.tests {
		shownInTest, missedInTest := c.countRecurrences(s, test)
		shown, missed = shown+shownInTest, missed+missedInTest
	}
	return shown, missed
}

// keepsRecurring reports whether most replays of the current build have shown a failure, at least
// twice, and no replay of the baseline has.
func (c *baselineComparison) keepsRecurring(s *suspect) bool {
	return slices.ContainsFunc(s.tests, func(test *replayTest) bool {
		e := c.evidenceFor(s, test.id)
		shown := countAtLeast(e.current, e.farWorseThreshold())
		return shown >= 2 && 2*shown > len(e.current)
	})
}

// deservesOvertime reports whether a failure is replayed even after the end of the budget.
func (c *baselineComparison) deservesOvertime(s *suspect) bool {
	return s.answer() == result.Regression || c.keepsRecurring(s) ||
		s.answer() == result.Undecided && !c.baselineHasShown(s) && !c.rarelyRecursInReplays(s)
}

// blocksPassWhileUndecided reports whether an undecided failure keeps the hunt from passing. That is so
// if it keeps recurring, or if the search has found it, the baseline has never shown it, and the time
// has ended before a replay missed it.
func (c *baselineComparison) blocksPassWhileUndecided(s *suspect) bool {
	_, missed := c.totalRecurrences(s)
	ranOutOfTime := c.ended && len(c.regressions()) == 0 // a proven regression ends the hunt on purpose
	return c.keepsRecurring(s) || ranOutOfTime && missed == 0 && !s.foundByReplay && !c.baselineHasShown(s)
}

// suspicionScore grows with each run of the current build that shows a failure, and falls with each
// replay that does not. From 0 on, the failure is replayed before any further search. It begins below
// that if there is a likely explanation other than a regression.
func (c *baselineComparison) suspicionScore(s *suspect) int {
	if s.answer() == result.Regression {
		return replaysMax
	}

	shown, missed := c.totalRecurrences(s)
	score := shown - missed + s.foundAgain
	if s.answer() == result.InBaseline || c.baselineHasShown(s) || s.foundByReplay || s.needsSpontaneousCrash() ||
		s.Sighting.isUsualInCorrectStores() {
		score--
	}
	return score
}

// isGrossAndNew reports whether a failure has many violations, has not been missed more often than
// shown, and runs of the baseline with its faults have passed.
func (c *baselineComparison) isGrossAndNew(s *suspect) bool {
	shown, missed := c.totalRecurrences(s)
	return s.Sighting.Size >= manyViolations && shown >= missed &&
		len(c.sizesInBaselineRuns(s)) > 0 && !c.baselineHasShown(s)
}

// needsNewCluster reports whether the replays of one build have shared too few clusters to prove a
// regression. One cluster may be broken by chance. And an old bug may need new nodes, so the
// baseline must have had as many clusters as have failed.
func (c *baselineComparison) needsNewCluster(s *suspect, test *replayTest, onBaseline bool) bool {
	failing := countClusters(test.failingClusters)
	if !onBaseline {
		return len(test.failingClusters) >= failingClustersMin && failing < failingClustersMin
	}

	var clusters []string
	for _, o := range c.baseline {
		if o.Test == test.id && s.isTestedBy(o) {
			clusters = append(clusters, o.Cluster)
		}
	}
	return countClusters(clusters) < min(len(clusters), max(failing, failingClustersMin))
}

// countClusters returns the number of different clusters. A run without the name of its cluster
// counts as having had its own.
func countClusters(names []string) int {
	named := without(names, []string{""})
	return len(failure.Union(named)) + len(names) - len(named)
}
