package realnodes

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/search/hunt"
)

const (
	// A failure is too rare to decide once so many replays of the current build have missed it, or
	// once the current build has been replayed replaysMax times.
	missesMax, replaysMax = 8, 24
	// uncheckedMax is the most replays for one failure that could not have shown it.
	uncheckedMax = 3
	// margin is the load before the first fault of a narrow replay, and after the last.
	margin = 3 * time.Second
)

// A replay is a test that runs on both builds.
type replay struct {
	round
	id string // see [round.testID]
}

// replays is the source of the rounds that compare a failure with the baseline.
type replays struct {
	onlyLikely bool // see [comparison.isLikely]
}

func (source replays) next(p *planner) (round, bool) {
	c := p.comparison
	if c == nil || p.failedFast() {
		return round{}, false
	}
	open := filter(c.suspects, func(s *suspect) bool {
		return !s.settled && !s.isTooRare() && s.unchecked < uncheckedMax &&
			(!source.onlyLikely || c.isLikely(s))
	})
	slices.SortStableFunc(open, func(a, b *suspect) int {
		return cmp.Or(c.suspicion(b)-c.suspicion(a), b.Sighting.Size-a.Sighting.Size)
	})
	for _, s := range open {
		if s.unchecked > 1 && len(p.running) > 0 { // a busy machine may have spoiled its replays
			break
		}
		if r := c.nextReplay(s, open, p.running); r.Time < p.timeLeft() {
			r.About = s.Group.Name
			r.EndsAtHang = s.Sighting.Check != "liveness" && c.baselineHas(isHang)
			return r, true
		}
	}
	return round{}, false
}

func isHang(symptom string) bool { return symptom == property.Hang }

// baselineHas reports whether any run of the baseline has shown a matching symptom.
func (c *comparison) baselineHas(matches func(symptom string) bool) bool {
	return slices.ContainsFunc(c.baseline, func(o observation) bool {
		return slices.ContainsFunc(o.Sightings, func(s sighting) bool { return matches(s.Symptom) })
	})
}

// nextReplay chooses the test and the build. One replay of a whole run on the baseline can clear
// many failures, so it comes first if there are many. Then the builds alternate, but the baseline
// needs further replays only as long as the failure recurs on the current build. A replay that
// is running counts for its build.
func (c *comparison) nextReplay(s *suspect, open []*suspect, running []round) round {
	tests := map[string]bool{}
	for _, other := range open {
		if other.whole.id == s.whole.id {
			tests[other.narrow.id] = true
		}
	}
	screened := slices.ContainsFunc(c.baseline, func(o observation) bool {
		return o.Test == s.whole.id
	})
	r := c.testFor(s)
	t := c.trial(s, r.id)
	current, baseline := len(t.current), len(t.baseline)
	for _, other := range running {
		id := other.testID()
		screened = screened || other.OnBaseline && id == s.whole.id
		if id == r.id && other.OnBaseline {
			baseline++
		} else if id == r.id {
			current++
		}
	}
	switch {
	case s.answer() == hunt.Regression:
		r.OnBaseline = s.recurred
	case len(tests) > 2 && !screened:
		r = s.whole
		r.OnBaseline = true
	case len(t.current) == 0:
		r.OnBaseline = baseline == 0 && !screened && r.id == s.narrow.id
	default:
		r.OnBaseline = hits(t.current, 1) > 0 && baseline <= current && s.recurred
	}
	return r.round
}

// testFor returns the narrow test, unless the whole run is more likely to show the failure.
func (c *comparison) testFor(s *suspect) replay {
	score := func(r replay) float64 {
		runs := s.Replays[r.id]
		if s.answer() == hunt.Regression { // it is fixed when the test that has shown it passes
			return float64(hits(runs, 1))
		}
		return float64(hits(runs, 1)+1) / float64(len(runs)+2) // Laplace's rule of succession
	}
	if score(s.whole) > score(s.narrow) || s.unchecked > 0 && hits(s.Replays[s.narrow.id], 1) == 0 {
		return s.whole
	}
	return s.narrow
}

// suspicion grows with each replay of the current build that shows a failure. It falls with each
// replay that does not, and if the baseline has ever shown the failure. It falls less if the
// baseline has shown the same anomaly only in another workload, or if the failure followed a crash.
func (c *comparison) suspicion(s *suspect) int {
	if s.answer() == hunt.Regression {
		return replaysMax
	}
	n, large := -s.unchecked, comparableTo(s.Sighting.Size)
	for test, runs := range s.Replays {
		n += 2*hits(runs, c.least(s, test)) - len(runs)
	}
	if c.trial(s, s.whole.id).largestOld >= large {
		n -= 2
	} else if s.followsCrash() || slices.ContainsFunc(c.baselineFor(s), s.hasSymptomIn) {
		n--
	}
	return n
}

// hasSymptomIn reports whether any workload of a run has shown the failure's anomaly, with a
// comparable number of violations and possibly for the same reason.
func (s *suspect) hasSymptomIn(o observation) bool {
	return slices.ContainsFunc(o.Sightings, func(old sighting) bool {
		others := without(old.Possible, s.Sighting.Possible)
		return old.Symptom == s.Sighting.Symptom && old.Size >= comparableTo(s.Sighting.Size) &&
			(len(others) == 0 || len(others) < len(old.Possible))
	})
}

// isLikely reports whether a failure is worth replaying before any further search. A failure with
// many violations gets a second chance, because the narrow test may lack a fault that it needs.
func (c *comparison) isLikely(s *suspect) bool {
	return c.suspicion(s) >= 0 || c.suspicion(s) == -1 && s.Sighting.Size >= farMore
}

func (s *suspect) isTooRare() bool {
	all, missed := 0, 0
	for _, runs := range s.Replays {
		all, missed = all+len(runs), missed+len(runs)-hits(runs, 1)
	}
	return s.answer() == hunt.Undecided && (missed >= missesMax || all >= replaysMax)
}

// replaysOf returns the two tests of a suspect. The narrow test has only its workload and its kind
// of fault, without the time that the other kinds took.
func (p *planner) replaysOf(s suspect) (narrow, whole replay) {
	r := round{Test: s.Run.Test, Faults: append([]harness.Fault{}, s.Run.Faults...)}
	if s.Hunts > 0 {
		r, _ = p.adopt(s.Run) // [comparison.learn] has checked it
	}
	r.Purpose, r.Nemesis = forComparison, nemesisOf(r.Faults)
	whole = replay{r, r.testID()}
	if s.followsCrash() {
		return whole, whole // another workload may have caused the crash
	}
	if slices.Contains(r.workloads(), s.Sighting.Workload) {
		r.Workload = s.Sighting.Workload
	}
	aimed := slices.ContainsFunc(r.Faults, func(f harness.Fault) bool {
		return f.On != nil || f.Upgrade
	})
	namesNoCause := len(s.kinds()) == 0 && len(s.Sighting.Possible) > 0 // as for a crash
	faults := s.Run.Only(s.kinds()).Faults
	if len(faults) < len(r.Faults) && !aimed && !namesNoCause {
		var end, skipped time.Duration
		for i := range faults {
			f := &faults[i]
			skipped += max(0, f.Start-skipped-end-margin)
			f.Start, f.Stop = f.Start-skipped, f.Stop-skipped
			end = max(end, f.Stop)
		}
		r.Faults, r.Nemesis = faults, nemesisOf(faults)
		r.Time = min(r.Time, max(end+margin, shortestLoad, p.rest(r)))
	}
	return replay{r, r.testID()}, whole
}
