package realnodes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/hunt"
)

// plannerWithSuspect returns a planner whose run of two workloads has shown one failure.
func plannerWithSuspect(
	name string, seen observedAnomaly, fault string, baseline ...runObservation,
) (*planner, *suspect) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	p.comparison = &baselineComparison{baseline: baseline}
	s := suspect{Sighting: seen}
	s.Group.Name, s.Run.Test.Workload, s.Run.Faults = name, "set+ttl", []harness.Fault{{Kind: fault}}
	p.comparison.applyEntry(p, logEntry{Suspects: []suspect{s}})
	return p, p.comparison.suspects[0]
}

var staleSet = observedAnomaly{Symptom: "stale-read", Workload: "set", Possible: []string{"kill"}, Size: 3}

func TestTwoReplaysAtOnceTestBothBuilds(t *testing.T) {
	p, _ := plannerWithSuspect("stale-read under kill", staleSet, "kill")
	first, _ := replaySource{}.next(p)
	p.running = []round{first}
	second, _ := replaySource{}.next(p)
	if !new(clusterPool).isLightReplay(first) || first.testID() != second.testID() ||
		first.OnBaseline == second.OnBaseline {
		t.Errorf("got %+v and %+v, want light replays of one test on both builds", first, second)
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
		p, s := plannerWithSuspect("stale-read under kill",
			seen, c.injected, runObservation{Sightings: []observedAnomaly{old}})
		if _, due := (replaySource{}).next(p); !due || p.comparison.isLikelyRegression(s) != c.likely {
			t.Errorf("%+v: the suspicion is %d; want a replay due, and likely a regression: %t",
				c, p.comparison.suspicionScore(s), c.likely)
		}
	}
}

func TestFailureOfTheSearchIsReplayedBeforeOneThatOnlyAReplayFound(t *testing.T) {
	p, searched := plannerWithSuspect("stale-read under kill in set", staleSet, "kill")

	larger := suspect{Sighting: staleSet, Run: searched.Run, foundByReplay: true}
	larger.Group.Name, larger.Sighting.Symptom, larger.Sighting.Size = "lost-write under kill in set", "lost-write", 5
	p.comparison.addSuspect(p, larger)

	if got := p.comparison.openSuspects()[0]; got != searched {
		t.Errorf("got %s first, want %s, which would make the hunt unknown", got.Group.Name, searched.Group.Name)
	}
}

func TestFailureThatResemblesAnOldOneMustRecurToBeSuspected(t *testing.T) {
	for name, c := range map[string]struct {
		size                 int
		oldSymptom, oldFault string
		replays              []int
		want                 hunt.Answer
		getsOvertime         bool
	}{
		"not replayed":    {3, "stale-read", "kill", nil, hunt.Undecided, true},
		"missed once":     {3, "stale-read", "kill", []int{0}, hunt.Undecided, false},
		"recurred once":   {3, "stale-read", "kill", []int{2}, hunt.Undecided, true},
		"recurred twice":  {3, "stale-read", "kill", []int{2, 4}, hunt.Suspected, true},
		"many violations": {20, "stale-read", "kill", nil, hunt.Suspected, true},
		"another anomaly": {3, "lost-write", "kill", nil, hunt.Suspected, true},
		"another fault":   {3, "stale-read", "pause", nil, hunt.Suspected, true},
	} {
		seen := staleSet
		seen.Size = c.size
		old := observedAnomaly{Symptom: c.oldSymptom, Workload: "ttl", Possible: []string{c.oldFault}, Size: c.size}
		baseline := runObservation{Sightings: []observedAnomaly{old}}

		p, s := plannerWithSuspect("stale-read under kill in set", seen, "kill", baseline)
		s.Replays[s.tests[0].id] = c.replays
		p.applyEntry(logEntry{Entry: hunt.Entry{End: true}})

		got, getsOvertime := p.comparison.groupFor(s).Comparison, p.comparison.deservesOvertime(s)
		if got.Answer != c.want || getsOvertime != c.getsOvertime {
			t.Errorf("%s: got %+v, overtime: %t; want %s, %t", name, got, getsOvertime, c.want, c.getsOvertime)
		}
		if got.Answer == hunt.Undecided && (!got.KeepsLastGood || !strings.Contains(got.Evidence, "same anomaly")) {
			t.Errorf("%s: got %+v, want the reason, and the same baseline for the next hunt", name, got)
		}
	}
}

func TestRecordedRunsWithOtherWorkloadsSayNothingAboutACrash(t *testing.T) {
	crash := observedAnomaly{Symptom: "crash", Size: 1}
	passed := func(workloads ...string) runObservation {
		return runObservation{Workloads: workloads, Checks: []string{anyCheck}}
	}
	p, s := plannerWithSuspect("crash", crash,
		"kill", runObservation{Sightings: []observedAnomaly{crash}}, passed("set"), passed("set", "ttl"))
	if got := p.comparison.sizesInBaselineRuns(s); !slices.Equal(got, []int{1, 0}) {
		t.Errorf("got %v, want [1 0]", got)
	}
}

func TestOnlyAnOldHangEndsAReplay(t *testing.T) {
	for _, symptom := range []string{property.Hang, "crash"} {
		p, _ := plannerWithSuspect("stale-read under kill",
			staleSet, "kill", runObservation{Sightings: []observedAnomaly{{Symptom: symptom, Size: 1}}})
		if r, _ := (replaySource{}).next(p); r.EndsAtHang != (symptom == property.Hang) {
			t.Errorf("after a %s: %+v, want EndsAtHang only after a hang", symptom, r)
		}
	}

	a := endedAttempt(round{Test: engine.Test{Workload: "set"}}, harness.Unknown)
	a.endedAtHang.Store(true)
	a.Findings = []harness.Finding{
		{Checker: "set recency", Workload: "set", Verdict: harness.Valid},
		{Checker: "set lasting", Workload: "set", Verdict: harness.Unknown},
	}

	if got := newRunObservation(a, nil).Checks; !slices.Equal(got, []string{"set recency"}) {
		t.Errorf("it has checked %q, want only \"set recency\"", got)
	}
}

func TestAnomalyOnAnotherSizeOfClusterClearsNothing(t *testing.T) {
	for nodes, settled := range map[int]bool{0: true, 3: false} {
		_, s := plannerWithSuspect("stale-read under kill",
			staleSet, "kill", runObservation{Nodes: nodes, Sightings: []observedAnomaly{staleSet}})
		if s.settled != settled {
			t.Errorf("on %d nodes: settled is %t (%s), want %t", nodes, s.settled, s.answer(), settled)
		}
	}
}

func TestRegressionNeedsTwoClusters(t *testing.T) {
	for failingClusters, want := range map[int]hunt.Answer{1: hunt.Undecided, 2: hunt.Regression} {
		p, s := plannerWithSuspect("stale-read under kill", staleSet, "kill")

		started := map[bool]int{} // further clusters, by build
		for r, ok := (replaySource{}).next(p); ok; r, ok = (replaySource{}).next(p) {
			if r.NeedsNewCluster {
				started[r.OnBaseline]++
			}

			o := runObservation{
				Test: r.testID(), Cluster: fmt.Sprint(started[r.OnBaseline]),
				Checks: []string{anyCheck}, Kinds: []string{"kill"},
			}
			if !r.OnBaseline && started[false] < failingClusters {
				o.Sightings = []observedAnomaly{staleSet}
			}
			p.applyEntry(logEntry{Round: r, Observed: &o})
		}

		if got := s.answer(); got != want {
			t.Errorf("on %d clusters: got %+v, want %s", failingClusters, s.Group.Comparison, want)
		}
	}
}

func TestFailureThatRecursInTheProofOfARegressionNeedsNoProof(t *testing.T) {
	lostSet := staleSet
	lostSet.Symptom = "lost-write"
	for replaysWithLoss, want := range map[int]string{1: "", 2: "stale-read under kill"} {
		p, stale := plannerWithSuspect("stale-read under kill", staleSet, "kill")
		other := suspect{Sighting: lostSet, Run: stale.Run}
		other.Group.Name = "lost-write under kill"
		p.comparison.applyEntry(p, logEntry{Suspects: []suspect{other}})

		// Three replays fail on this build, and seven pass on the baseline.
		for i := range 10 {
			r := stale.tests[0].round
			o := runObservation{Test: r.testID(), Checks: []string{anyCheck}, Kinds: []string{"kill"}}
			if r.OnBaseline = i >= 3; !r.OnBaseline {
				o.Sightings = []observedAnomaly{staleSet}
			}
			if i < replaysWithLoss {
				o.Sightings = append(o.Sightings, lostSet)
			}
			p.applyEntry(logEntry{Round: r, Observed: &o})
		}

		got := p.comparison.groupFor(p.comparison.suspects[1]).Comparison
		if stale.answer() != hunt.Regression || got.Answer != hunt.Undecided || got.SameAs != want {
			t.Errorf("with %d losses: got %s and %+v, want a regression, and the loss undecided with SameAs = %q",
				replaysWithLoss, stale.answer(), got, want)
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
	for _, test := range newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{}).replayTests(s) {
		got = append(got,
			fmt.Sprintf("%s, %d from %s, %v", test.Workload, len(test.Faults), test.Faults[0].ID, test.Time))
	}

	want := []string{"set, 1 from f3, 7s", "set, 3 from f1, 15s", "set+unique, 4 from f1, 1m0s"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReplayCountsForItsDecidedChecks(t *testing.T) {
	a := endedAttempt(round{Test: engine.Test{Workload: "set"}}, harness.Unknown)
	a.Findings = []harness.Finding{
		{Checker: "set recency", Workload: "set", Verdict: harness.Valid},
		{Checker: "availability", Verdict: harness.Unknown},
	}

	if got, want := a.decidedChecks(), []string{"set recency"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOldBugUnderOtherFaultDoesNotClearLargeFailure(t *testing.T) {
	for cause, want := range map[string]hunt.Answer{"clock": hunt.Undecided, "power": hunt.InBaseline} {
		seen := observedAnomaly{Symptom: "lost-write", Workload: "set", Possible: []string{"clock", "power"}, Size: 40}
		old := seen
		old.Causes = []string{cause}

		_, s := plannerWithSuspect("lost-write under power",
			seen, "power", runObservation{Sightings: []observedAnomaly{old}})
		if s.answer() != want {
			t.Errorf("with an old loss under %s: got %s, want %s", cause, s.answer(), want)
		}
	}
}

func TestOnlyFailureThatBaselineLacksKeepsLastGood(t *testing.T) {
	passed := runObservation{Checks: []string{anyCheck}, Kinds: []string{"kill"}}
	for want, first := range map[bool]runObservation{true: passed, false: {Sightings: []observedAnomaly{staleSet}}} {
		p, s := plannerWithSuspect("stale-read under kill", staleSet, "kill", first, passed, passed)

		if got := p.comparison.groupFor(s).Comparison; got.Answer != hunt.Undecided || got.KeepsLastGood != want {
			t.Errorf("got %+v, want it undecided with KeepsLastGood = %t", got, want)
		}
	}
}

func TestSlowerBaselineIsEvidenceAgainstManyViolations(t *testing.T) {
	for violations, want := range map[int]bool{1: false, 700: true} {
		s := suspect{Replays: map[string][]int{"t": {violations}}, Operations: map[string]int{"t": 3500}}

		if got := s.isTestedBy(runObservation{Test: "t", Checks: []string{anyCheck}, Operations: 1300}); got != want {
			t.Errorf("against %d violations the replay counts: %t, want %t", violations, got, want)
		}
	}
}

func TestHeavyLoadIsFirstReplayedAtUsualRate(t *testing.T) {
	var s suspect
	s.Run.Test = engine.Test{Workload: "unique", Rate: saturatingRate}

	var got []float64
	for _, test := range newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{}).replayTests(s) {
		got = append(got, test.Rate)
	}

	if want := []float64{usualRate, saturatingRate}; !slices.Equal(got, want) {
		t.Errorf("got the rates %v, want %v", got, want)
	}
}
