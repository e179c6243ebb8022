package realnodes

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/hunt"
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
	if got := p.comparison.recordedSizes(s); !slices.Equal(got, []int{1, 0}) {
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

func TestRegressionNeedsTwoClusters(t *testing.T) {
	for failingClusters, want := range map[int]hunt.Answer{1: hunt.Undecided, 2: hunt.Regression} {
		p, s := suspecting("stale-read under kill", staleSet, "kill")

		started := map[bool]int{} // further clusters, by build
		for r, ok := (replays{}).next(p); ok; r, ok = (replays{}).next(p) {
			if r.NeedsNewCluster {
				started[r.OnBaseline]++
			}

			o := observation{
				Test: r.testID(), Cluster: fmt.Sprint(started[r.OnBaseline]),
				Checks: []string{anyCheck}, Kinds: []string{"kill"},
			}
			if !r.OnBaseline && started[false] < failingClusters {
				o.Sightings = []sighting{staleSet}
			}
			p.learn(entry{Round: r, Observed: &o})
		}

		if got := s.answer(); got != want {
			t.Errorf("on %d clusters: got %+v, want %s", failingClusters, s.Group.Comparison, want)
		}
	}
}

func TestReplayTestsBeginWithFaultAroundViolation(t *testing.T) {
	s := suspect{Sighting: staleSet, ClosestFault: "f3"}
	s.Group.Name, s.Run.Test = "stale-read under kill", engine.Test{Workload: "set+unique", Time: time.Minute}
	for i, kind := range []string{"kill", "pause", "kill", "kill"} {
		start := time.Duration(i+1) * 10 * time.Second
		s.Run.Faults = append(s.Run.Faults,
			harness.Fault{ID: fmt.Sprint("f", i+1), Kind: kind, Start: start, Stop: start + time.Second})
	}

	var got []string
	for _, test := range plannerOf(offer(true), engine.Test{}, 0, state{}).replayTests(s) {
		got = append(got,
			fmt.Sprintf("%s, %d from %s, %v", test.Workload, len(test.Faults), test.Faults[0].ID, test.Time))
	}

	want := []string{"set, 1 from f3, 7s", "set, 3 from f1, 15s", "set+unique, 4 from f1, 1m0s"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplayCountsForItsDecidedChecks(t *testing.T) {
	a := ended(round{Test: engine.Test{Workload: "set"}}, harness.Unknown)
	a.Findings = []harness.Finding{
		{Checker: "set recency", Verdict: harness.Valid},
		{Checker: "availability", Verdict: harness.Unknown},
	}

	if got, want := a.decidedChecks(), []string{"set recency"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOldBugUnderOtherFaultDoesNotClearLargeFailure(t *testing.T) {
	for cause, want := range map[string]hunt.Answer{"clock": hunt.Undecided, "power": hunt.InBaseline} {
		seen := sighting{Symptom: "lost-write", Workload: "set", Possible: []string{"clock", "power"}, Size: 40}
		old := seen
		old.Causes = []string{cause}

		_, s := suspecting("lost-write under power", seen, "power", observation{Sightings: []sighting{old}})
		if s.answer() != want {
			t.Errorf("with an old loss under %s: got %s, want %s", cause, s.answer(), want)
		}
	}
}

func TestOnlyFailureThatBaselineLacksKeepsLastGood(t *testing.T) {
	passed := observation{Checks: []string{anyCheck}, Kinds: []string{"kill"}}
	for want, first := range map[bool]observation{true: passed, false: {Sightings: []sighting{staleSet}}} {
		p, s := suspecting("stale-read under kill", staleSet, "kill", first, passed, passed)

		if got := p.comparison.group(s).Comparison; got.Answer != hunt.Undecided || got.KeepsLastGood != want {
			t.Errorf("got %+v, want it undecided with KeepsLastGood = %t", got, want)
		}
	}
}
