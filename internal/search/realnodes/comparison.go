package realnodes

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"cartwheel/harness/checker/story"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/repro"
)

// A suspect is a failure of the current build that may be a regression. Its exported fields reach
// the next hunt.
type suspect struct {
	Group    hunt.Group `json:"group"` // with the answer so far
	Sighting sighting   `json:"sighting"`
	Run      repro.Run  `json:"run"` // that discovered the failure; it is no evidence itself
	// By test: the violations in each replay of the current build, and the fewest successful
	// operations of a replay that had the failure.
	Replays    map[string][]int `json:"replays,omitempty"`
	Operations map[string]int   `json:"operations,omitempty"`
	Hunts      int              `json:"hunts,omitempty"` // that have passed it on

	// The tests to replay: only the failing workload and kind of fault, and the whole run.
	narrow, whole replay
	// A replay of this hunt has shown the failure. Earlier hunts may have had another build.
	recurred  bool
	rechecked bool // a replay of this hunt has tested the baseline
	unchecked int  // replays that could not have shown the failure, since it last recurred
	settled   bool
}

// A comparison decides for each failure whether the baseline has it too. It is derived from the
// log.
type comparison struct {
	identical bool   // the two builds are the same
	buildID   string // of the baseline, for its recorded runs; may be empty
	key       string // under which the state keeps the open suspects

	suspects []*suspect
	baseline []observation // of earlier hunts, and then of this one
	hits     int           // see [trial.decide]
	reported []hunt.Group  // see [comparison.changes]
}

// learn takes the next entry of the log.
func (c *comparison) learn(p *planner, e entry) {
	if e.Earlier != nil && !c.identical {
		c.baseline = slices.Clone(e.Earlier.Runs[c.buildID])
		for _, s := range e.Earlier.Open[c.key] {
			s.Hunts++
			s.Group.First.Run = "" // this hunt does not have that folder
			if _, err := p.adopt(s.Run); err == nil && !s.isAccepted(p.known) {
				c.add(p, s)
			}
		}
	}
	if e.Observed != nil {
		c.addEvidence(*e.Observed, e.Round.OnBaseline)
	}
	for _, s := range e.Suspects {
		if !slices.ContainsFunc(c.suspects, func(old *suspect) bool {
			return old.covers(s, e.Round.Purpose == forComparison)
		}) {
			c.add(p, s)
		}
	}
	for _, s := range c.suspects {
		if !s.settled {
			c.decide(s)
		}
	}
}

// covers reports whether a later sighting is of the same failure, and offers no better test for it.
func (s *suspect) covers(later suspect, inReplay bool) bool {
	switch {
	case s.Group.Name != later.Group.Name || !s.Sighting.resembles(later.Sighting):
		return false
	case s.answer() == hunt.Regression:
		return true
	case s.followsCrash() && !later.followsCrash():
		return false
	}
	return inReplay || s.Hunts == 0 && s.Sighting.Size >= comparableTo(later.Sighting.Size)
}

func (c *comparison) add(p *planner, s suspect) {
	replays, operations := map[string][]int{}, map[string]int{}
	maps.Copy(replays, s.Replays)
	maps.Copy(operations, s.Operations)
	s.Replays, s.Operations = replays, operations
	s.narrow, s.whole = p.replaysOf(s)
	c.suspects = append(c.suspects, &s)
}

func (s *suspect) answer() hunt.Answer { return s.Group.Comparison.Answer }

// kinds returns the kinds of fault that the failure probably needs.
func (s *suspect) kinds() []string { return failure.Parse(s.Group.Name).Kinds }

// followsCrash reports whether the failure needs a fault that was not injected, because a node has
// crashed by itself.
func (s *suspect) followsCrash() bool {
	return !containsAll(failure.Kinds(s.Run.Faults), s.kinds())
}

func (s *suspect) isAccepted(known failure.Known) bool {
	in := failure.Instance{Workload: s.Sighting.Workload, Possible: s.Sighting.Possible}
	in.Symptom = s.Group.Symptom()
	return in.Among(known.Names()) != ""
}

// testedBy reports whether a run has shown the failure, or could have.
func (s *suspect) testedBy(o observation) bool {
	injected := without(s.kinds(), without(s.kinds(), failure.Kinds(s.Run.Faults)))
	return o.size(s.Sighting) > 0 || slices.Contains(o.Checks, s.Sighting.Check) &&
		containsAll(o.Kinds, injected) && 2*o.Operations >= s.Operations[o.Test]
}

func (c *comparison) addEvidence(o observation, onBaseline bool) {
	if onBaseline {
		c.baseline = append(c.baseline, o)
	}
	recurred := map[string]bool{} // anomalies of one write or key count as one failure
	for _, s := range c.suspects {
		switch size := o.size(s.Sighting); {
		case s.settled || o.Test != s.narrow.id && o.Test != s.whole.id:
		case !s.testedBy(o):
			s.unchecked++
		case onBaseline:
			s.rechecked = true
		default:
			s.Replays[o.Test] = append(slices.Clip(s.Replays[o.Test]), size)
			if size >= c.least(s, o.Test) {
				if s.Sighting.Workload != failure.EarlierKeys { // a workload's failure stands in
					recurred[cmp.Or(s.Group.Beside, s.Group.Name)] = true
				}
				s.recurred, s.unchecked = true, 0
				s.Operations[o.Test] = min(o.Operations, cmp.Or(s.Operations[o.Test], o.Operations))
			}
		}
	}
	c.hits += len(recurred)
}

// baselineFor returns the runs of the baseline that say something about a failure. The same anomaly
// on a cluster of another size may have another cause, such as the fallback nodes that only a large
// cluster has. A crash is identified by its place instead.
func (c *comparison) baselineFor(s *suspect) []observation {
	if failure.StopsNodes(s.Sighting.Symptom) {
		return c.baseline
	}
	return filter(c.baseline, func(o observation) bool { return o.Nodes == s.whole.Nodes })
}

// trial returns the evidence of one test.
func (c *comparison) trial(s *suspect, test string) trial {
	t := trial{current: s.Replays[test]}
	for _, o := range c.baselineFor(s) {
		t.largestOld = max(t.largestOld, o.size(s.Sighting))
		if o.Test == test && s.testedBy(o) {
			t.baseline = append(t.baseline, o.size(s.Sighting))
		}
	}
	return t
}

// least returns the violations with which a replay counts as showing the failure. If the baseline
// has a few of them too, only a run with about as many as were discovered counts.
func (c *comparison) least(s *suspect, test string) int {
	if hits(c.trial(s, test).baseline, 1) > 0 {
		return comparableTo(s.Sighting.Size)
	}
	return 1
}

// recorded returns the violations in each run of the baseline that had the same faults as the
// failure, or that has shown it with fewer. If a failure names no workload, as a crash does, any
// workload of its run may be the cause. A run that passed then counts only if it had them all.
func (c *comparison) recorded(s *suspect) (runs []int) {
	had := failure.Union(failure.Kinds(s.Run.Faults), s.Sighting.Possible)
	for _, o := range c.baselineFor(s) {
		o.Sightings = filter(o.Sightings, func(old sighting) bool {
			return containsAll(had, old.Possible)
		})
		alike := containsAll(had, o.Kinds) && containsAll(o.Kinds, s.kinds()) &&
			(s.Sighting.Workload != "" || containsAll(o.Workloads, s.whole.workloads()))
		if size := o.size(s.Sighting); size > 0 || alike && s.testedBy(o) {
			runs = append(runs, size)
		}
	}
	return runs
}

// decide updates the answer for a suspect.
func (c *comparison) decide(s *suspect) {
	test := c.testFor(s).id
	t, large := c.trial(s, test), comparableTo(s.Sighting.Size)
	now, recorded := t.decide(s.Sighting.Size, c.hits), c.recorded(s)
	switch {
	case c.identical:
		now = hunt.Comparison{Answer: hunt.InBaseline, Evidence: "this build is the baseline"}
	case s.answer() == hunt.Regression && s.rechecked && hits(t.baseline, large) > 0:
		// An earlier hunt may have been misled by chance, so the evidence decides again.
	case s.answer() == hunt.Regression: // of an earlier hunt
		c.confirm(s, t, c.least(s, test))
		return
	case now.Answer == hunt.Regression && !s.recurred:
		now.Answer = hunt.Undecided
	case now.Answer == hunt.Undecided && hits(t.current, large) < 2 &&
		(trial{current: t.current, baseline: recorded}).asOften(large):
		now.Answer = hunt.InBaseline
		now.Evidence = fmt.Sprintf("it occurred in %d of %s of the baseline with the same faults",
			hits(recorded, large), story.Count(len(recorded), "run", "runs"))
	}
	if s.Hunts > 0 && len(t.current) > 0 {
		now.Evidence += "; this includes earlier hunts, and the builds that they tested"
	}
	s.Group.Comparison, s.settled = now, now.Answer != hunt.Undecided
}

// confirm decides on the regression of an earlier hunt. It stays one until enough replays in a row
// have passed. It then has no answer any more, and is not listed.
func (c *comparison) confirm(s *suspect, t trial, least int) {
	before := t.current
	for len(before) > 0 && before[len(before)-1] < least {
		before = before[:len(before)-1]
	}
	passed := len(t.current) - len(before)
	needed := min(repro.Case{Shown: hits(before, least), Tries: len(before)}.Runs(), missesMax)
	s.settled = s.recurred && s.rechecked || passed >= needed
	switch {
	case s.recurred:
		s.Group.Comparison.Evidence = "it has recurred since an earlier hunt: " + t.describe(least)
	case s.settled:
		s.Group.Comparison = hunt.Comparison{}
	default:
		s.Group.Comparison.Evidence = fmt.Sprintf("an earlier hunt found it, and it counts as fixed "+
			"when %d replays in a row pass; %d have passed", needed, passed)
	}
}

// groups returns each failure once, with the answer that needs most attention.
func (c *comparison) groups() []hunt.Group {
	all := []hunt.Group{}
	for _, s := range c.suspects {
		i := slices.IndexFunc(all, func(g hunt.Group) bool { return g.Name == s.Group.Name })
		if i < 0 && s.answer() != "" {
			all = append(all, s.Group)
		} else if i >= 0 && hunt.Outranks(s.answer(), all[i].Comparison.Answer) {
			all[i] = s.Group
		}
	}
	return all
}

// changes returns the groups, or nil if they are the same as at the last call.
func (c *comparison) changes() []hunt.Group {
	groups := c.groups()
	if reflect.DeepEqual(groups, c.reported) {
		return nil
	}
	c.reported = groups
	return groups
}

func (c *comparison) isRegression(name string) bool {
	return slices.ContainsFunc(c.suspects, func(s *suspect) bool {
		return s.Group.Name == name && s.answer() == hunt.Regression && s.settled
	})
}
