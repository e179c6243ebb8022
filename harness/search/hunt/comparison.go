package hunt

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
)

// A baselineComparison decides for each failure whether the baseline has it too. It is derived from
// the log.
type baselineComparison struct {
	identical bool   // the two builds are the same
	buildID   string // of the baseline, for its recorded runs; may be empty
	stateKey  string // under which the state keeps the open suspects

	suspects    []*suspect
	baseline    []runObservation // of earlier hunts, and then of this one
	recurrences int              // see [replayEvidence.decide]
	ended       bool             // the hunt has no further replay
	reported    []result.Group   // see [baselineComparison.changedGroups]
}

// applyEntry takes the next entry of the log.
func (c *baselineComparison) applyEntry(p *planner, e logEntry) {
	if e.Earlier != nil && !c.identical {
		c.loadEarlierHunts(p, e.Earlier.baselineState)
	}

	// A gentler repeat replaces a run that the hunt or the machine has spoiled.
	c.suspects = slices.DeleteFunc(c.suspects, func(s *suspect) bool {
		return s.Sighting.anomalyKind() == failure.UndecidedCheck && slices.Contains(e.Replaces, s.entryIndex)
	})

	replayID := ""
	if e.Observed != nil {
		replayID = e.Observed.Test
		c.addEvidence(e)
	}
	for _, s := range e.Suspects {
		s.setFaultKinds()
		covers := func(old *suspect) bool { return c.covers(old, s, replayID) }
		if e.Round.canStartComparison(s.Sighting) && !slices.ContainsFunc(c.suspects, covers) {
			s.foundByReplay = replayID != ""
			c.addSuspect(p, s)
		}
	}

	allHits := c.recurrences
	if p.part.Plan.Budget >= longBudget {
		allHits *= 2
	}

	c.ended = e.End
	for _, s := range c.suspects {
		if !s.settled {
			c.dropFailedShortcut(s)
			c.decide(s, allHits)
		}
	}
}

func (c *baselineComparison) loadEarlierHunts(p *planner, earlier baselineState) {
	c.baseline = slices.Clone(earlier.Runs[c.buildID])

	for _, s := range earlier.Open[c.stateKey] {
		s.Hunts++
		s.hasEarlierReplays = len(s.Replays) > 0
		s.Group.First.Run = "" // this hunt does not have that folder
		if _, err := p.roundFromOldRun(s.Run); err == nil && s.knownName(p.known) == "" {
			c.addSuspect(p, s)
		}
	}
}

func (c *baselineComparison) addSuspect(p *planner, s suspect) {
	replays, operations := map[string][]int{}, map[string]int{}
	maps.Copy(replays, s.Replays)
	maps.Copy(operations, s.Operations)
	s.Replays, s.Operations = replays, operations

	s.setFaultKinds()
	s.tests, s.entryIndex = p.replayTests(s), len(p.log)-1
	if s.Sighting.isDegradation() { // a known violation never becomes a suspect
		s.acceptedAs = s.knownName(p.known)
		s.settled = s.acceptedAs != ""
	}
	c.suspects = append(c.suspects, &s)
}

// covers reports whether a later sighting is of a suspect's failure, and offers no better test for it.
// replayID identifies the test of the later run, if that run was a replay.
func (c *baselineComparison) covers(s *suspect, later suspect, replayID string) bool {
	switch {
	case !s.Sighting.resembles(later.Sighting):
		return false
	case s.Group.Name != later.Group.Name: // in its own replay, another fault may get the blame
		return s.testWithID(replayID) != nil
	case s.answer() == result.Regression:
		return true
	case s.needsSpontaneousCrash() && !later.needsSpontaneousCrash():
		return false
	case replayID != "":
		return true
	}

	size := s.Sighting.Size
	if s.answer() == result.InBaseline && s.settled && !c.identical { // only as much as the baseline has shown is old
		size = c.evidenceFor(s, "").largestInBaseline
	}
	return s.Hunts == 0 && size >= later.Sighting.minComparableSize()
}

// addEvidence counts the run of an entry for each suspect whose test it has replayed.
func (c *baselineComparison) addEvidence(e logEntry) {
	o, onBaseline := *e.Observed, e.Round.OnBaseline
	if onBaseline {
		c.baseline = append(c.baseline, o)
	}

	recurred := map[string]bool{} // see [suspect.bugName]
	for _, s := range c.suspects {
		switch test := s.testWithID(o.Test); {
		case e.Round.countsAsSeedRun() && o.violationCount(s.Sighting) >= s.Sighting.minComparableSize():
			s.foundAgain++
		case s.settled || test == nil:
		case s.isTestedBy(o) && onBaseline:
			s.baselineRechecked = true
		case s.isTestedBy(o):
			if c.addReplay(s, test, e) {
				recurred[s.bugName()] = true
			}
		case o.Cut:
		case onBaseline:
			s.inconclusiveReplays++
			s.baselineObstacle = story.With("on the baseline, ", o.MissedPoint)
		default:
			s.inconclusiveReplays++
			test.inconclusiveReplays++
		}
	}
	c.recurrences += len(recurred)
}

// addReplay counts a replay of the current build, and reports whether it has shown the failure.
func (c *baselineComparison) addReplay(s *suspect, test *replayTest, e logEntry) (recurred bool) {
	o := e.Observed
	size := o.violationCount(s.Sighting)
	s.Replays[test.id] = append(slices.Clip(s.Replays[test.id]), size)
	if size < c.evidenceFor(s, test.id).minOccurrenceSize() {
		return false
	}

	s.recurred, s.inconclusiveReplays = true, 0
	s.Operations[test.id] = min(o.Operations, cmp.Or(s.Operations[test.id], o.Operations))
	test.failingClusters = append(test.failingClusters, o.Cluster)
	for _, symptom := range o.symptoms() {
		test.symptoms[symptom]++
	}

	for _, shown := range e.Suspects {
		if shown.Sighting.resembles(s.Sighting) && (test.example == nil || shown.Group.Size > test.example.Size) {
			test.example = &shown.Group
		}
	}
	return true
}

// decide updates the answer for a suspect.
func (c *baselineComparison) decide(s *suspect, allHits int) {
	test := c.bestTest(s)
	e, similarSize := c.evidenceFor(s, test.id), s.Sighting.minComparableSize()
	now := e.decide(allHits)
	recorded := replayEvidence{current: e.current, baseline: c.sizesInBaselineRuns(s)}
	lacksClusters := c.needsNewCluster(s, test, false) || c.needsNewCluster(s, test, true)

	switch {
	case c.identical:
		now = result.Comparison{Answer: result.InBaseline, Evidence: "this build is the baseline"}
	case s.answer() == result.Regression && s.baselineRechecked && countAtLeast(e.baseline, similarSize) > 0:
		// An earlier hunt may have been misled by chance, so the evidence decides again.
	case s.answer() == result.Regression:
		s.recheckRegression(e)
		return
	case now.Answer == result.Regression && (!s.recurred || lacksClusters):
		now.Answer = result.Undecided
	case now.Answer == result.Undecided && countAtLeast(e.current, similarSize) < 2 &&
		recorded.baselineFailsAsOften(similarSize):
		now.Answer = result.InBaseline
		now.Evidence = fmt.Sprintf("it occurred in %d of %s of the baseline with the same faults",
			countAtLeast(recorded.baseline, similarSize), story.Count(len(recorded.baseline), "run", "runs"))
	case now.Answer == result.Undecided && c.workloadWithSameOldBug(s) != "":
		s.Group.Comparison = result.Comparison{Answer: result.InBaseline, Evidence: "the baseline has shown the same " +
			"anomaly under the same conditions in the workload " + c.workloadWithSameOldBug(s)}
		return // a further sighting may reopen it
	case now.Answer == result.Undecided && countAtLeast(e.baseline, similarSize) == 0 && c.baselineHasShown(s):
		now.Evidence += "; another run of the baseline has shown it"
	case now.Answer == result.Undecided:
		now.Evidence += story.With("; ", s.baselineObstacle)
	}

	if s.hasEarlierReplays && len(e.current) > 0 {
		now.Evidence += "; this includes earlier hunts, and the builds that they tested"
	}
	s.Group.Comparison, s.settled = now, now.Answer != result.Undecided
}

// recheckRegression decides on the regression of an earlier hunt. It stays one until enough replays
// in a row have passed. It then has no answer any more, and is not listed.
func (s *suspect) recheckRegression(e replayEvidence) {
	least, before := e.minOccurrenceSize(), e.current
	for len(before) > 0 && before[len(before)-1] < least {
		before = before[:len(before)-1]
	}

	passed := len(e.current) - len(before)
	needed := min(repro.Case{Shown: countAtLeast(before, least), Tries: len(before)}.RequiredPasses(), replayMissesMax)
	s.settled = s.recurred && s.baselineRechecked || passed >= needed

	switch {
	case s.recurred:
		s.Group.Comparison.Evidence = "it has recurred since an earlier hunt: " + e.describe(least)
	case s.settled:
		s.Group.Comparison = result.Comparison{}
	default:
		s.Group.Comparison.Evidence = fmt.Sprintf("an earlier hunt found it, and it counts as fixed "+
			"when %d replays in a row pass; %d have passed", needed, passed)
	}
}

// groupFor returns a suspect as the result of the hunt shows it. The answer is empty if the suspect
// is known, or if the result leaves it out.
func (c *baselineComparison) groupFor(s *suspect) result.Group {
	g := s.Group
	switch sameBug := c.explainingRegression(s); {
	case s.acceptedAs != "":
		g.Name = s.acceptedAs
	case sameBug != nil:
		g.Comparison.SameAs = sameBug.Group.Name
	case s.answer() != result.Undecided:
	case c.blocksPassWhileUndecided(s):
		g.Comparison.Answer, g.Comparison.HasRecurred = result.Suspected, c.keepsRecurring(s)
	case s.Sighting.isDegradation(): // correct stores have those now and then
		g.Comparison = result.Comparison{}
	default:
		g.Comparison.KeepsLastGood = !c.baselineHasShown(s) && s.carriesOverToNextHunt()
	}

	if s.answer() == result.InBaseline && s.Sighting.isUsualInCorrectStores() {
		g.Comparison = result.Comparison{}
	}
	if example := c.bestTest(s).example; example != nil && result.IsMoreUrgent(g.Comparison.Answer, result.Undecided) {
		g.First, g.Problem, g.Violation = example.First, example.Problem, example.Violation
		g.Caveat, g.MayHaveOtherCause = example.Caveat, example.MayHaveOtherCause
		if s.answer() == result.Regression {
			g.Comparison.Harm = example.Harm
		}
	}
	return g
}

// groups returns each failure once, with the answer that needs most attention.
func (c *baselineComparison) groups() []result.Group {
	all := []result.Group{}
	for _, s := range c.suspects {
		g := c.groupFor(s)
		i := slices.IndexFunc(all, func(other result.Group) bool { return other.Name == g.Name })
		if i < 0 && (g.Comparison.Answer != "" || s.acceptedAs != "") {
			all = append(all, g)
		} else if i >= 0 && result.IsMoreUrgent(g.Comparison.Answer, all[i].Comparison.Answer) {
			all[i] = g
		}
	}
	return all
}

// changedGroups returns the groups, or nil if they are the same as at the last call.
func (c *baselineComparison) changedGroups() []result.Group {
	groups := c.groups()
	if reflect.DeepEqual(groups, c.reported) {
		return nil
	}

	c.reported = groups
	return groups
}

// regressions returns the regressions that this hunt has confirmed.
func (c *baselineComparison) regressions() []*suspect {
	return filter(c.suspects, func(s *suspect) bool { return s.answer() == result.Regression && s.settled })
}

func (c *baselineComparison) isRegression(name string) bool {
	return slices.ContainsFunc(c.regressions(), func(s *suspect) bool { return s.Group.Name == name })
}

// explainingRegression returns an earlier regression that is probably the same bug as a suspect, or nil.
// An undecided suspect then needs no proof of its own.
func (c *baselineComparison) explainingRegression(s *suspect) *suspect {
	if s.answer() == result.InBaseline {
		return nil
	}

	for _, regression := range c.regressions() {
		if regression == s {
			break
		}
		if s.isProbablySameBug(regression, c.bestTest(regression)) &&
			(s.answer() == result.Regression && s.settled || s.answer() == result.Undecided && !c.baselineHasShown(s)) {
			return regression
		}
	}
	return nil
}
