package realnodes

import (
	"fmt"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
)

func TestSpareTimeGoesToSituationsAndCrashPointsFirst(t *testing.T) {
	p, seed := plannerInFirstSeed(engine.Test{}, time.Second)
	p.part.Tally.Points.Together = map[string]int{"never reached again": 0}

	for i, step := range []struct {
		want    *faultPattern
		reaches map[string]int
	}{
		{crashPointsPattern, map[string]int{"a": 1}},
		{farBehindPattern, nil},
		{crashPointsPattern, map[string]int{"a": 1, "b": 1}},
		{crashPointsPattern, map[string]int{"b": 1}},
		{rapidFaultsPattern, nil},
	} {
		r, ok := p.nextRapidRound(seed)
		if !ok || r.Pattern != step.want.name || r.needsWholeMachine() {
			t.Fatalf("round %d: got %q with %+v, want a light round of %q", i, r.Pattern, r.Test, step.want.name)
		}

		p.recordValidRound(r, 0)
		p.log[len(p.log)-1].Finding.Points.Together = step.reaches
		addCounts(p.part.Tally.Points.Together, step.reaches)
	}
}

func TestReplicaFallsBehindBeforeRestartsHaveBeenMeasured(t *testing.T) {
	p, seed := plannerInFirstSeed(engine.Test{}, 0)
	if r, _ := p.nextRapidRound(seed); r.Pattern != farBehindPattern.name {
		t.Errorf("got %q, want %q", r.Pattern, farBehindPattern.name)
	}
}

func TestHuntWithOneClusterHasEachSituation(t *testing.T) {
	for _, name := range []string{"ring", "raft", "slow"} {
		p := newTestPlanner(sampleStores()[name], engine.Test{}, 0, persistentState{})
		p.part.Plan.Budget = 10 * time.Minute
		for r, ok := p.next(0, nil); ok; r, ok = p.next(p.elapsed, nil) {
			p.recordValidRound(r, 15*time.Second)
		}

		for _, s := range p.possibleSituations(expandFaultChoices(p.offer.Faults)) {
			if len(p.finishedEntriesOf(s.pattern)) == 0 {
				t.Errorf("%s: no round has %s", name, s.name)
			}
		}
	}
}

func TestSituationCountsOnlyIfItHasOccurred(t *testing.T) {
	for keys, want := range map[int]int{2999: 0, 3000: 1} {
		a := endedAttempt(round{Pattern: farBehindPattern.name}, harness.Valid)
		a.observer.events.noteFault(harness.Fault{ID: "f1", Kind: "kill"}, true)
		for key := range keys {
			a.observer.events.noteChange(fmt.Sprint(key), keyChangeOf(harness.Op{F: harness.Put}))
		}

		if got := situationRows(a); len(got) != want {
			t.Errorf("after %d keys: got %q, want %d rows", keys, got, want)
		}
	}

	for reached, want := range map[*harness.Point]int{nil: 0, {After: true}: 0, {Starting: true}: 1} {
		a := endedAttempt(round{Pattern: crashPointsPattern.name}, harness.Valid)
		a.Faults = []harness.FaultRecord{{
			Evidence: harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}, Reached: reached},
		}}

		if got := situationRows(a); len(got) != want {
			t.Errorf("at %#v: got %q, want %d rows", reached, got, want)
		}
	}
}
