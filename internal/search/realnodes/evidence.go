package realnodes

import (
	"slices"

	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
)

// This file says what the runs so far show about a suspect that has not been decided.

// relevantBaselineRuns returns the runs of the baseline that say something about a failure. The
// same anomaly on a cluster of another size may have another cause, such as the fallback nodes that
// only a large cluster has. A crash is identified by its place instead.
func (c *baselineComparison) relevantBaselineRuns(s *suspect) []runObservation {
	hasOtherSize := func(o runObservation) bool { return o.Nodes != s.wholeRunTest().Nodes }
	if failure.KeepsNodesFromServing(s.Group.Name) || !slices.ContainsFunc(c.baseline, hasOtherSize) {
		return c.baseline
	}
	return slices.DeleteFunc(slices.Clone(c.baseline), hasOtherSize)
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
	had, needed := failure.Union(failure.FaultKinds(s.Run.Faults), s.Sighting.Possible), s.neededFaultKinds()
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

// resemblesOldFailure reports whether a failure has only a few violations, and the baseline has
// shown the same anomaly in some workload. One old bug usually affects several workloads, and
// replays of each would use up the overtime.
func (c *baselineComparison) resemblesOldFailure(s *suspect) bool {
	return s.Sighting.Size < farMoreViolationsFactor && !s.Sighting.isDegradation() &&
		c.baselineHasShownInAnyWorkload(s)
}

// baselineHasShownInAnyWorkload reports whether a run of the baseline had the failure's anomaly,
// possibly in another workload.
func (c *baselineComparison) baselineHasShownInAnyWorkload(s *suspect) bool {
	return slices.ContainsFunc(c.relevantBaselineRuns(s), s.hasSymptomIn)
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
		switch {
		case s.answer() == hunt.Regression: // it is fixed when the test that has shown it passes
			score = float64(shown)
		case test == s.tests[0] && shown+missed == 0: // it is worth a try, even if a wider test has failed once
			score = 2.0 / 3
		}

		if score > bestScore {
			best, bestScore = test, score
		}
	}
	return best
}

// rarelyRecursInReplays reports whether a failure has had its first replays, including one of its
// whole run, and the replays of each test have missed it more often than not.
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
// so many times, and no replay of the baseline has.
func (c *baselineComparison) keepsRecurring(s *suspect, times int) bool {
	return slices.ContainsFunc(s.tests, func(test *replayTest) bool {
		e := c.evidenceFor(s, test.id)
		shown := countAtLeast(e.current, e.farWorseThreshold())
		return shown >= times && 2*shown > len(e.current)
	})
}

// deservesOvertime reports whether a failure is replayed even after the end of the budget.
func (c *baselineComparison) deservesOvertime(s *suspect) bool {
	switch {
	case s.answer() == hunt.Regression, c.keepsRecurring(s, 2):
		return true
	case c.baselineHasShown(s), c.rarelyRecursInReplays(s):
		return false
	case c.resemblesOldFailure(s):
		shown, missed := c.totalRecurrences(s)
		return shown >= missed
	}
	return true
}

// blocksPassWhileUndecided reports whether an undecided failure keeps the hunt from passing. That
// is so if it keeps recurring, or if it needs a replay and the time has ended before one missed it.
func (c *baselineComparison) blocksPassWhileUndecided(s *suspect) bool {
	if c.baselineHasShown(s) {
		return c.keepsRecurring(s, failingReplaysMin+1)
	}

	_, missed := c.totalRecurrences(s)
	ranOutOfTime := c.ended && len(c.regressions()) == 0 // a proven regression ends the hunt on purpose
	return c.keepsRecurring(s, 2) || ranOutOfTime && c.needsReplayToPass(s) && missed == 0
}

// needsReplayToPass reports whether the run that has discovered a failure is reason enough to
// suspect a regression. A failure that a replay has found by chance, or that resembles an old
// failure, must first recur.
func (c *baselineComparison) needsReplayToPass(s *suspect) bool {
	return !s.foundByReplay && !c.resemblesOldFailure(s)
}

// suspicionScore grows with each run of the current build that shows a failure. It falls with each
// replay that does not, and if the baseline has ever shown the failure. It falls less if the
// baseline has shown the same anomaly only in another workload, if the failure followed a crash, if
// only a replay has found it, or if correct stores have it too.
func (c *baselineComparison) suspicionScore(s *suspect) int {
	if s.answer() == hunt.Regression {
		return replaysMax
	}

	shown, missed := c.totalRecurrences(s)
	n := shown - missed

	switch {
	case c.baselineHasShown(s):
		return n - 2
	case s.needsSpontaneousCrash(), s.foundByReplay, s.Sighting.isUsualInCorrectStores(),
		c.baselineHasShownInAnyWorkload(s):
		n--
	}
	return n + s.foundAgain
}

// hasSymptomIn reports whether any workload of a run has shown the failure's anomaly, in a
// comparable size and possibly for the same reason. Errors differ too much between workloads.
func (s *suspect) hasSymptomIn(o runObservation) bool {
	return s.Sighting.scale() != errorScale && slices.ContainsFunc(o.Sightings, func(old observedAnomaly) bool {
		return old.Symptom == s.Sighting.Symptom && old.Size >= s.Sighting.minComparableSize() &&
			(len(old.Possible) == 0 || len(intersection(old.Possible, s.Sighting.Possible)) > 0)
	})
}

// isLikelyRegression reports whether a failure is worth replaying before any further search. A
// failure with many violations gets a second chance, because a narrow test may lack a fault that it
// needs.
func (c *baselineComparison) isLikelyRegression(s *suspect) bool {
	suspicion := c.suspicionScore(s)
	return suspicion >= 0 ||
		suspicion == -1 && s.Sighting.Size >= farMoreViolationsFactor && !s.Sighting.isDegradation()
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
