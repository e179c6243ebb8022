package hunt

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/nemesis"
)

// plannerInFirstSeed returns a planner that has had its control runs, and the seed that follows them.
func plannerInFirstSeed(user engine.Test, restartTime time.Duration) (*planner, round) {
	p := newTestPlanner(sampleStores()["ring"], user, 0, persistentState{})
	p.part.Plan.Budget = 10 * time.Minute
	for {
		r, _ := p.next(p.elapsed, nil)
		if r.countsAsSeedRun() {
			p.applyEntry(logEntry{RestartTime: restartTime})
			return p, r
		}
		p.recordValidRound(r, 0)
	}
}

func (p *planner) nextRapidRound(running ...round) (round, bool) {
	return p.nextFrom(p.elapsed, running, (*planner).nextSpareTimeRound)
}

func TestRapidFaultsRunOnlyBesideASeed(t *testing.T) {
	p, seed := plannerInFirstSeed(engine.Test{}, time.Second)
	if _, ok := p.nextRapidRound(); ok {
		t.Error("rapid faults begin alone, want the other patterns first")
	}

	_, p.offer.Faults = splitFaultChoices(p.offer.Faults, "crash=degraded", "crash=recovery")
	r, ok := p.nextRapidRound(seed)
	if !ok || r.Seed == seed.Seed || r.FaultTime > 120*time.Millisecond || r.Rate != lightRate ||
		r.needsWholeMachine() {
		t.Errorf("got %+v, want a light load with faults of about 100 ms, under a seed of its own", r.Test)
	}

	restarts := func(f namedFault) bool { return f.hasEffect(harness.KillsNodes) }
	faults := parseFaultList(r.Nemesis)
	if first := slices.IndexFunc(faults, restarts); first < 1 || len(filter(faults, restarts)) != len(faults)-first {
		t.Errorf("got %s, want the restarts after the other faults", r.Nemesis)
	}

	p.recordValidRound(seed, 0)
	if next, _ := p.next(p.elapsed, []round{r}); !engine.ListsFaultKind(next.Nemesis, "power") {
		t.Errorf("beside rapid faults, the round with every kind has only %s", next.Nemesis)
	}

	p, seed = plannerInFirstSeed(engine.Test{FaultTime: time.Second}, time.Second)
	if _, ok := p.nextRapidRound(seed); ok {
		t.Error("rapid faults begin although the user has chosen the length of faults")
	}
}

func TestSpareTimeGoesToCrashPointsWhileRoundsReachNewOnes(t *testing.T) {
	p, seed := plannerInFirstSeed(engine.Test{}, time.Second)
	p.part.Tally.Points.Together = map[string]int{"never reached again": 0}

	for i, step := range []struct {
		want    *faultPattern
		reaches map[string]int
	}{
		{crashPointsPattern, map[string]int{"a": 1}},
		{crashPointsPattern, map[string]int{"a": 1, "b": 1}},
		{crashPointsPattern, map[string]int{"b": 1}},
		{rapidFaultsPattern, nil},
	} {
		r, ok := p.nextRapidRound(seed)
		if !ok || r.Pattern != step.want.name || r.needsWholeMachine() {
			t.Fatalf("round %d: got %q with %+v, want a light round of %q", i, r.Pattern, r.Test, step.want.name)
		}

		p.recordValidRound(r, 0)
		p.log[len(p.log)-1].Summary.Points.Together = step.reaches
		addCounts(p.part.Tally.Points.Together, step.reaches)
	}
}

func TestRapidFaultsLeaveOutKindsThatFail(t *testing.T) {
	p, seed := plannerInFirstSeed(engine.Test{}, time.Second)
	p.known.Failures = map[string]string{"lost-write under power": "it does not sync"}
	_, p.offer.Faults = splitFaultChoices(p.offer.Faults, "crash=degraded", "crash=recovery")
	// The planner leaves out a round that has drawn a workload without a control run.
	p.offer.Workloads = filter(p.offer.Workloads, func(name string) bool {
		return len(p.workloadsWithoutControl([]string{name})) == 0
	})

	for range 10 {
		r, ok := p.nextRapidRound(seed)
		if !ok || r.MayHaveEffect(harness.DropsUnsynced) || !r.MayHaveEffect(harness.KillsNodes) {
			t.Fatalf("got %q, want kills without power loss", r.Nemesis)
		}
		p.applyEntry(logEntry{Round: r, Extra: true})
	}
}

// On the smallest cluster every node is in each preference list, so the run would be refused.
func TestRapidFaultsDoNotCutOffAPreferenceList(t *testing.T) {
	p, seed := plannerInFirstSeed(engine.Test{}, time.Second)
	p.offer.Faults = []launch.FaultChoice{
		{Kind: nemesis.PartitionKind, Names: []string{"isolate", harness.PreferenceList}},
	}

	if r, _ := p.nextRapidRound(seed); r.Nemesis != "partition=isolate" || r.Nodes != p.offer.SmallestCluster {
		t.Errorf("got %q on %d nodes, want partition=isolate on the smallest cluster", r.Nemesis, r.Nodes)
	}
}

func TestRapidFaultsRestartOnlyNodesThatAreKnownToStartQuickly(t *testing.T) {
	for restartTime, want := range map[time.Duration]bool{0: false, time.Second: true, 8 * time.Second: false} {
		p, seed := plannerInFirstSeed(engine.Test{}, restartTime)
		if r, ok := p.nextRapidRound(seed); !ok || r.MayHaveEffect(harness.KillsNodes) != want {
			t.Errorf("after restarts of %v: got %q, want restarts: %t", restartTime, r.Nemesis, want)
		}
	}
}

func TestRapidFaultsDoNotCountAsLongOnes(t *testing.T) {
	h := newHuntWithLog(t, engine.Test{})
	r := searchRoundWith("pause=one")
	r.Purpose, r.Pattern, r.Choices = forRapidFaults, rapidFaultsPattern.name, map[string]int{}

	a := endedAttempt(r, harness.Valid)
	a.Findings = []harness.Finding{{Checker: "lasting", Verdict: harness.Valid}}
	a.Faults = []harness.FaultRecord{{
		Fault:    harness.Fault{Kind: "pause", Name: "one", Stop: 100 * time.Millisecond},
		Evidence: harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}},
	}}
	h.finishAttempt(t.Context(), a)

	tally := h.log.Part.Tally
	if tally.ShortFaults != 1 || tally.Tried["rapid fault pause"].Runs != 1 {
		t.Errorf("got %d short faults and the rows %v, want one rapid pause", tally.ShortFaults, tally.Tried)
	}
	if tally.Tried["fault pause"].Runs > 0 || len(tally.Grid) > 0 || h.planner.completedSeeds() > 0 {
		t.Errorf("got the rows %v and the grid %v, want pauses still untried", tally.Tried, tally.Grid)
	}
}

func TestSecondClusterNeedsIdleProcessors(t *testing.T) {
	for idle, want := range map[uint64]struct {
		extra   bool
		replays int
	}{5: {false, 1}, 30: {true, 1}, 60: {true, 2}} {
		h := Hunt{offer: testOffer(true), clusters: clusterPool{offer: testOffer(true)}}
		capacity := &h.clusters.capacity
		*capacity = clusterCountLimiter{last: machineSample(0, 100, 0), measuredAt: time.Now().Add(time.Hour)}
		capacity.adjust(machineSample(idle, 200, memoryRoom), 1)

		extra, replays := h.hasRoomForExtraCluster(), h.clusters.replaysAtOnce()
		if extra != want.extra || replays != want.replays {
			t.Errorf("%d %% idle: room for an extra cluster: %t, and for %d replays; want %+v",
				idle, extra, replays, want)
		}
	}
}

func TestKindsOfFaultBeginSideBySideOnceTheStoreHasAnswered(t *testing.T) {
	p := newTestPlanner(sampleStores()["ring"], engine.Test{}, 0, persistentState{})
	h := Hunt{offer: p.offer, planner: p, clusters: clusterPool{offer: p.offer}}
	h.clusters.capacity.measuredAt = time.Now().Add(time.Hour)

	// begin begins the next round if there is room, and returns its purpose and its pattern.
	begin := func() string {
		r, _ := p.next(p.elapsed, roundsOf(h.running))
		if !h.hasRoomFor(r) {
			return "nothing"
		}
		h.running = append(h.running, &attempt{round: r, pool: &h.clusters, observer: newHistoryObserver(r)})
		return strings.TrimSpace(string(r.Purpose) + " " + r.Pattern)
	}
	answer := func() { h.running[len(h.running)-1].observer.answered.Store(true) }
	end := func(i int) func() {
		return func() {
			p.recordValidRound(h.running[i].round, 0)
			h.running = slices.Delete(h.running, i, i+1)
		}
	}

	for i, step := range []struct {
		event func()
		want  string
	}{
		{func() {}, string(forControl)},
		{func() {}, "nothing"},
		{answer, "search " + inTurn.name},
		{answer, "nothing"},
		{end(0), string(forControl)}, // with large values
		{end(1), "search " + everyKindPattern.name},
		{answer, "nothing"},
		{end(0), "search " + movingDataPattern.name},
		{answer, "nothing"},
		{end(0), "nothing"}, // the extra cluster is left to the crash points
	} {
		step.event()
		if got := begin(); got != step.want {
			t.Fatalf("step %d: %s begins, want %s", i, got, step.want)
		}
	}
}
