package hunt

import (
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/nemesis"
)

func (p *planner) drawPattern(pt *faultPattern) round {
	offered := expandFaultChoices(p.offer.Faults)
	return p.drawRound(forSearch, p.selectFaults(pt, offered, time.Minute), offered)
}

func TestRapidFaultsAreLightAndEndWithTheRestarts(t *testing.T) {
	r := newTestPlanner(sampleStores()["ring"], engine.Test{}, 0, persistentState{}).drawPattern(rapidFaultsPattern)
	if r.FaultTime > 120*time.Millisecond || r.Rate != lightRate || !r.mayRunBeside(r) {
		t.Errorf("got %+v, want a light load with faults of about 100 ms", r.Test)
	}

	restarts := func(f namedFault) bool { return f.hasEffect(harness.KillsNodes) }
	faults := parseFaultList(r.Nemesis)
	if first := slices.IndexFunc(faults, restarts); first < 1 || len(filter(faults, restarts)) != len(faults)-first {
		t.Errorf("got %s, want the restarts after the other faults", r.Nemesis)
	}
}

func TestCrashPointsComeMoreOftenWhileRoundsReachNewOnes(t *testing.T) {
	p := newTestPlanner(sampleStores()["ring"], engine.Test{}, 0, persistentState{})
	p.part.Tally.Points.Together = map[string]int{"never reached again": 0}

	for i, step := range []struct {
		reaches       map[string]int
		wantPreferred bool
	}{
		{map[string]int{"a": 1}, true},
		{map[string]int{"a": 1, "b": 1}, true},
		{map[string]int{"b": 1}, false},
	} {
		p.recordValidRound(p.drawPattern(crashPointsPattern), 0)
		p.log[len(p.log)-1].Summary.Points.Together = step.reaches
		addCounts(p.part.Tally.Points.Together, step.reaches)

		if got := p.patternWeight(crashPointsPattern) > p.patternWeight(inTurn); got != step.wantPreferred {
			t.Errorf("after round %d: crash points are preferred: %t, want %t", i, got, step.wantPreferred)
		}
	}
}

// On the smallest cluster every node is in each preference list, so the run would be refused.
func TestRapidFaultsDoNotCutOffAPreferenceList(t *testing.T) {
	p := newTestPlanner(sampleStores()["ring"], engine.Test{}, 0, persistentState{})
	p.offer.Faults = []launch.FaultChoice{
		{Kind: nemesis.PartitionKind, Names: []string{"isolate", harness.PreferenceList}},
	}

	if r := p.drawPattern(rapidFaultsPattern); r.Nemesis != "partition=isolate" || r.Nodes != p.offer.SmallestCluster {
		t.Errorf("got %q on %d nodes, want partition=isolate on the smallest cluster", r.Nemesis, r.Nodes)
	}
}

func TestRapidFaultsDoNotCountAsLongOnes(t *testing.T) {
	h := newHuntWithLog(t, engine.Test{})
	r := searchRoundWith("pause=one")
	r.Pattern, r.Choices = rapidFaultsPattern.name, map[string]int{}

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
	if tally.Tried["fault pause"].Runs > 0 || len(tally.Grid) > 0 {
		t.Errorf("got the rows %v and the grid %v, want pauses still untried", tally.Tried, tally.Grid)
	}
}
