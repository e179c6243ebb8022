package realnodes

import (
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/engine"
)

// suspecting returns a planner whose run of two workloads has shown one failure.
func suspecting(name string, seen sighting, fault string, baseline ...observation,
) (*planner, *suspect) {
	p := plannerOf(offer(true), engine.Test{}, 0, state{})
	p.comparison = &comparison{baseline: baseline}
	s := suspect{Sighting: seen}
	s.Group.Name, s.Run.Test.Workload, s.Run.Faults = name, "set+ttl", []harness.Fault{{Kind: fault}}
	p.comparison.learn(p, entry{Suspects: []suspect{s}})
	return p, p.comparison.suspects[0]
}

var staleSet = sighting{Symptom: "stale-read", Workload: "set", Possible: []string{"kill"}, Size: 3}

func TestTwoReplaysAtOnceTestBothBuilds(t *testing.T) {
	p, _ := suspecting("stale-read under kill", staleSet, "kill")
	first, _ := replays{}.next(p)
	p.running = []round{first}
	second, _ := replays{}.next(p)
	if !new(clusters).isLightReplay(first) || first.testID() != second.testID() ||
		first.OnBaseline == second.OnBaseline {
		t.Errorf("got %+v and %+v", first, second)
	}
}

func TestFailuresWithAnOldExplanationWaitForTheSearch(t *testing.T) {
	for _, c := range []struct {
		injected, oldFault string
		size               int
		likely             bool
	}{
		{"kill", "pause", 3, true},
		{"kill", "kill", 3, false},
		{"kill", "kill", 20, true},
		{"pause", "pause", 3, false}, // a node has crashed by itself
	} {
		seen, old := staleSet, staleSet
		seen.Size, old.Workload, old.Possible = c.size, "unique", []string{c.oldFault}
		p, s := suspecting("stale-read under kill", seen, c.injected,
			observation{Sightings: []sighting{old}})
		if _, due := (replays{}).next(p); !due || p.comparison.isLikely(s) != c.likely {
			t.Errorf("%+v: the suspicion is %d", c, p.comparison.suspicion(s))
		}
	}
}

func TestRecordedRunsWithOtherWorkloadsSayNothingAboutACrash(t *testing.T) {
	crash := sighting{Symptom: "crash", Size: 1}
	passed := func(workloads ...string) observation {
		return observation{Workloads: workloads, Checks: []string{anyCheck}}
	}
	p, s := suspecting("crash", crash, "kill",
		observation{Sightings: []sighting{crash}}, passed("set"), passed("set", "ttl"))
	if got := p.comparison.recorded(s); !slices.Equal(got, []int{1, 0}) {
		t.Errorf("got %v", got)
	}
}

func TestOnlyAnOldHangEndsAReplay(t *testing.T) {
	for _, symptom := range []string{property.Hang, "crash"} {
		p, _ := suspecting("stale-read under kill", staleSet, "kill",
			observation{Sightings: []sighting{{Symptom: symptom, Size: 1}}})
		if r, _ := (replays{}).next(p); r.EndsAtHang != (symptom == property.Hang) {
			t.Errorf("after a %s: %+v", symptom, r)
		}
	}
	a := ended(round{Test: engine.Test{Workload: "set"}}, harness.Unknown)
	a.endedAtHang.Store(true)
	a.Findings = []harness.Finding{
		{Checker: "set recency", Verdict: harness.Valid},
		{Checker: "set lasting", Verdict: harness.Unknown},
	}
	if got := observe(a, nil).Checks; !slices.Equal(got, []string{"set recency"}) {
		t.Errorf("it has checked %q", got)
	}
}

func TestAnAnomalyOnAnotherSizeOfClusterClearsNothing(t *testing.T) {
	for nodes, settled := range map[int]bool{0: true, 3: false} {
		_, s := suspecting("stale-read under kill", staleSet, "kill",
			observation{Nodes: nodes, Sightings: []sighting{staleSet}})
		if s.settled != settled {
			t.Errorf("on %d nodes: %s", nodes, s.answer())
		}
	}
}
