package hunt

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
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
	first, _ := p.nextReplay()
	p.running = []round{first}
	second, _ := p.nextReplay()
	if !first.mayRunBeside(second) || first.testID() != second.testID() ||
		first.OnBaseline == second.OnBaseline {
		t.Errorf("got %+v and %+v, want light replays of one test on both builds", first, second)
	}
}

func TestFailureAfterASpontaneousCrashWaitsForTheSearch(t *testing.T) {
	for injected, want := range map[string]bool{"kill": true, "pause": false} {
		p, _ := plannerWithSuspect("stale-read under kill", staleSet, injected)

		_, due := p.nextReplay()
		if _, first := p.nextLikelyReplay(); !due || first != want {
			t.Errorf("after a %s: a replay is due: %t, before the search: %t; want true, %t", injected, due, first, want)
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

func TestOldBugIsClearedOnceForAllWorkloads(t *testing.T) {
	for name, c := range map[string]struct {
		size, oldSize        int
		oldSymptom, oldFault string
		oldWorkloads         []string // of that run of the baseline
		replays              []int
		want                 result.Answer
		getsOvertime         bool
	}{
		"few violations":        {3, 3, "stale-read", "kill", []string{"set", "ttl"}, nil, result.InBaseline, false},
		"many violations":       {50, 40, "stale-read", "kill", []string{"ttl"}, nil, result.InBaseline, false},
		"recurred once":         {3, 3, "stale-read", "kill", nil, []int{2}, result.Suspected, true},
		"passed this workload":  {50, 40, "stale-read", "kill", []string{"set", "ttl"}, nil, result.Suspected, true},
		"far more violations":   {50, 3, "stale-read", "kill", nil, nil, result.Suspected, true},
		"another anomaly":       {3, 3, "lost-write", "kill", nil, nil, result.Suspected, true},
		"another kind of fault": {3, 3, "stale-read", "pause", nil, nil, result.Suspected, true},
	} {
		seen := staleSet
		seen.Size, seen.Causes = c.size, []string{"kill"}
		old := observedAnomaly{
			Symptom: c.oldSymptom, Workload: "ttl", Size: c.oldSize,
			Possible: []string{"kill", "pause"}, Causes: []string{c.oldFault},
		}

		p, s := plannerWithSuspect("stale-read under kill in set", seen, "kill",
			runObservation{Workloads: c.oldWorkloads, Sightings: []observedAnomaly{old}})
		s.Replays[s.tests[0].id] = c.replays
		p.applyEntry(logEntry{End: true})

		got, getsOvertime := p.comparison.groupFor(s).Comparison, p.comparison.deservesOvertime(s)
		if got.Answer != c.want || getsOvertime != c.getsOvertime {
			t.Errorf("%s: got %+v, overtime: %t; want %s, %t", name, got, getsOvertime, c.want, c.getsOvertime)
		}
		if got.Answer == result.InBaseline && !strings.Contains(got.Evidence, "in the workload ttl") {
			t.Errorf("%s: got %q, want the workload that has cleared it", name, got.Evidence)
		}
	}
}

func TestOldFailureIsComparedAgainWhenItOutgrowsTheBaseline(t *testing.T) {
	for size, want := range map[int]result.Answer{35: result.InBaseline, 77: result.Undecided} {
		seen, old := staleSet, staleSet
		seen.Size, old.Size = 30, 6
		p, first := plannerWithSuspect("stale-read under kill", seen, "kill",
			runObservation{Sightings: []observedAnomaly{old}})

		later := suspect{Group: result.Group{Kind: first.Group.Kind}, Sighting: seen, Run: first.Run}
		later.Sighting.Size = size
		p.applyEntry(logEntry{Round: round{Purpose: forSearch}, Suspects: []suspect{later}})

		if got := p.comparison.groups()[0].Comparison; first.answer() != result.InBaseline || got.Answer != want {
			t.Errorf("with 30 and then %d violations against 6: got %+v, want %s", size, got, want)
		}
	}
}

func TestGrossLossThatTheBaselinePassedGoesBeforeTheSearch(t *testing.T) {
	passed := runObservation{Checks: []string{anyCheck}, Kinds: []string{"kill"}}
	for name, c := range map[string]struct {
		size     int
		baseline []runObservation
		want     bool
	}{
		"gross":                   {82, []runObservation{passed}, true},
		"small":                   {3, []runObservation{passed}, false},
		"baseline has not run it": {82, nil, false},
	} {
		seen := staleSet
		seen.Size = c.size
		p, _ := plannerWithSuspect("stale-read under kill", seen, "kill", c.baseline...)
		p.part.Plan.Budget, p.overtime, p.elapsed, p.hasSeed = 10*time.Minute, time.Hour, 6*time.Minute, true

		if _, got := p.nextLikelyReplay(); got != c.want || !p.searchHasPriority() {
			t.Errorf("%s: it is replayed before the kinds that were not tried: %t, want %t", name, got, c.want)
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
		if r, _ := p.nextReplay(); r.EndsAtHang != (symptom == property.Hang) {
			t.Errorf("after a %s: %+v, want EndsAtHang only after a hang", symptom, r)
		}
	}

	a := endedAttempt(round{Workload: "set"}, harness.Unknown)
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
	for failingClusters, want := range map[int]result.Answer{1: result.Undecided, 2: result.Regression} {
		p, s := plannerWithSuspect("stale-read under kill", staleSet, "kill")

		started := map[bool]int{} // further clusters, by build
		for r, ok := p.nextReplay(); ok; r, ok = p.nextReplay() {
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

// replayUntilDecided runs all replays, and returns them. shown returns the anomalies of each.
func (p *planner) replayUntilDecided(shown func(round) []observedAnomaly) (all []round) {
	for r, ok := p.nextReplay(); ok; r, ok = p.nextReplay() {
		all = append(all, r)
		p.applyEntry(logEntry{Round: r, Observed: &runObservation{
			Test: r.testID(), IsShortcut: r.IsShortcut, Sightings: shown(r),
			Checks: []string{anyCheck}, Kinds: failure.FaultKinds(r.Faults),
		}})
	}
	return all
}

func TestSymptomsOfOneBugHaveOneProof(t *testing.T) {
	const proven = "stale-read under kill in set"
	p, first := plannerWithSuspect(proven, staleSet, "kill")

	lost := staleSet
	lost.Symptom = "lost-write"
	wantSameAs := map[string]string{
		proven: "", "lost-write under kill in set": proven, "lost-write under power in ttl": proven,
		"phantom under kill in ttl": "", "lost-write under pause in ttl": "",
	}

	for _, name := range slices.Sorted(maps.Keys(wantSameAs)) {
		parts := failure.Parse(name)
		s := suspect{Run: first.Run, Group: result.Group{Kind: result.Kind{Name: name}}}
		s.Sighting = observedAnomaly{Symptom: parts.Symptom, Workload: parts.Workload, Possible: parts.Kinds, Size: 1}
		s.Run.Faults = []harness.Fault{{Kind: parts.Kinds[0]}}
		p.applyEntry(logEntry{Suspects: []suspect{s}})
	}

	replays := p.replayUntilDecided(func(r round) []observedAnomaly {
		if r.OnBaseline || r.Workload != "set" {
			return nil
		}
		return []observedAnomaly{staleSet, lost}
	})

	if n := len(filter(replays, func(r round) bool { return r.Workload == "set" })); n != 8 {
		t.Errorf("the proof has taken %d replays, want the 8 of a bug with one symptom", n)
	}
	for _, g := range p.comparison.groups() {
		if g.Comparison.SameAs != wantSameAs[g.Name] {
			t.Errorf("%s is the same bug as %q, want %q", g.Name, g.Comparison.SameAs, wantSameAs[g.Name])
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

	s.setFaultKinds()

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
	a := endedAttempt(round{Workload: "set"}, harness.Unknown)
	a.Findings = []harness.Finding{
		{Checker: "set recency", Workload: "set", Verdict: harness.Valid},
		{Checker: "availability", Verdict: harness.Unknown},
	}

	if got, want := a.decidedChecks(), []string{"set recency"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOldBugUnderOtherFaultDoesNotClearLargeFailure(t *testing.T) {
	for cause, want := range map[string]result.Answer{"clock": result.Undecided, "power": result.InBaseline} {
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

		if got := p.comparison.groupFor(s).Comparison; got.Answer != result.Undecided || got.KeepsLastGood != want {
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
