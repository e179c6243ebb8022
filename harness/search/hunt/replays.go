package hunt

import (
	"cmp"
	"math"
	"slices"

	"cartwheel/harness/checker/property"
	"cartwheel/harness/search/hunt/result"
)

const (
	// A failure is too rare to decide once so many replays of the current build have missed it, or
	// once the current build has been replayed replaysMax times.
	replayMissesMax, replaysMax = 8, 24
	// inconclusiveReplaysMax is the most replays for one failure that could not have shown it.
	inconclusiveReplaysMax = 5
	// The baseline's replays of a recurring failure are so many ahead of the current build's. Most
	// failures are old, and one replay of the baseline can show that.
	baselineReplaysAhead = 3
)

func (p *planner) nextLikelyReplay() (round, bool) { return p.nextReplayFromScore(0) }
func (p *planner) nextReplay() (round, bool)       { return p.nextReplayFromScore(math.MinInt) }

// nextReplayFromScore returns a round that compares a failure with the baseline. It leaves out the
// failures with a lower [baselineComparison.suspicionScore] than scoreMin.
func (p *planner) nextReplayFromScore(scoreMin int) (round, bool) {
	c := p.comparison
	if c == nil || p.stoppedByFailFast() {
		return round{}, false
	}

	open, searchFirst := c.openSuspects(), p.searchHasPriority()
	for _, s := range open {
		if c.suspicionScore(s) < scoreMin || searchFirst && !c.isGrossAndNew(s) {
			continue
		}
		if s.inconclusiveReplays > 1 && len(p.running) > 0 { // a busy machine may have spoiled its replays
			break
		}

		r := c.chooseReplay(s, open, p.running)
		r.About, r.UsesOvertime = s.Group.Name, c.deservesOvertime(s)
		r.EndsAtHang = s.Sighting.Check != "liveness" && c.baselineHasSymptom(isHang)
		if r.Time < p.timeLimit(r) {
			return r, true
		}
	}
	return round{}, false
}

func isHang(symptom string) bool { return symptom == property.Hang }

// openSuspects returns the suspects that further replays may decide, the most urgent first. A failure
// that only another workload has cleared gets one replay, if the budget has time left for it.
func (c *baselineComparison) openSuspects() []*suspect {
	open := filter(c.suspects, func(s *suspect) bool {
		return !s.settled && (s.answer() != result.InBaseline || len(s.Replays) == 0) && !s.isTooRare() &&
			s.inconclusiveReplays < inconclusiveReplaysMax && c.explainingRegression(s) == nil
	})

	scores := map[*suspect]int{}
	for _, s := range open {
		scores[s] = c.suspicionScore(s)
	}
	slices.SortStableFunc(open, func(a, b *suspect) int {
		return cmp.Or(scores[b]-scores[a], b.Sighting.Size-a.Sighting.Size)
	})
	return open
}

// needsReplay reports whether a replay can still help to decide any failure.
func (c *baselineComparison) needsReplay(r round) bool {
	id := r.testID()
	return slices.ContainsFunc(c.openSuspects(), func(s *suspect) bool { return s.testWithID(id) != nil })
}

// chooseReplay chooses the test and the build. One replay of a whole run on the baseline can clear
// many failures, so it comes first if there are several, unless a shortcut is quicker.
// Then the builds alternate, but the baseline needs further replays only as long as the failure recurs
// on the current build. A replay that is running counts for its build.
func (c *baselineComparison) chooseReplay(s *suspect, open []*suspect, running []round) round {
	wholeRun, test := s.wholeRunTest(), c.bestTest(s)
	narrowTests := map[string]bool{}
	for _, other := range open {
		if other.wholeRunTest().id == wholeRun.id {
			narrowTests[other.tests[0].id] = true
		}
	}

	e := c.evidenceFor(s, test.id)
	current, baseline := len(e.current), len(e.baseline)
	screened := slices.ContainsFunc(c.baseline, func(o runObservation) bool { return o.Test == wholeRun.id })
	for _, other := range running {
		id := other.testID()
		screened = screened || other.OnBaseline && id == wholeRun.id
		if id == test.id && other.OnBaseline {
			baseline++
		} else if id == test.id {
			current++
		}
	}

	r := test.round
	switch {
	case s.answer() == result.Regression:
		r.OnBaseline = s.recurred
	case s.answer() == result.InBaseline: // only a recurrence could change that
	case len(narrowTests) > 1 && !screened && !test.IsShortcut:
		r = wholeRun.round
		r.OnBaseline = true
	case len(e.current) == 0:
		r.OnBaseline = baseline == 0 && s.inconclusiveReplays == 0 && (current > 0 || !screened && test == s.tests[0])
	default:
		r.OnBaseline = countAtLeast(e.current, e.scale.smallest) > 0 && s.recurred &&
			baseline < current+baselineReplaysAhead
	}

	r.NeedsNewCluster = c.needsNewCluster(s, test, r.OnBaseline)
	return r
}
