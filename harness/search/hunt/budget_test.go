package hunt

import (
	"testing"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
)

func TestNoRoundBeginsThatWouldOutlastItsShareOfTheBudget(t *testing.T) {
	for fails, want := range map[bool]int{false: 3, true: 2} {
		o := testOffer(false)
		o.Faults = []launch.FaultChoice{{Kind: engine.NoNemesis}}
		p := newTestPlanner(o, engine.Test{}, 0, persistentState{})
		p.part.Plan.Budget, p.part.Plan.Shrink = 36*time.Minute, 1
		if fails {
			p.applyEntry(failedRun("a without faults"))
		}
		r, _ := p.next(0, nil)
		if _, ok := p.next(time.Hour, []round{r}); ok {
			t.Error("a round begins beside one that has outlasted the budget")
		}
		for r, _ = p.next(0, nil); r.countsAsSeedRun(); r, _ = p.next(p.elapsed, nil) {
			p.recordValidRound(r, 10*time.Minute)
		}
		if p.part.Tally.Seeds != want || fails && r.Time != 12*time.Minute {
			t.Errorf("%d rounds, want %d; then %v of shrinking", p.part.Tally.Seeds, want, r.Time)
		}
	}
}

func TestLastRoundLeavesTimeForASlowEnd(t *testing.T) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	p.part.Plan.Budget = 215 * time.Second
	r := round{Purpose: forSearch, Time: time.Minute}
	p.recordValidRound(r, 40*time.Second)
	if got := p.faultDeadline(r); got != 30*time.Second {
		t.Errorf("faults begin for %v, want 30s", got)
	}
	p.elapsed += 35 * time.Second
	if got := p.faultDeadline(r); got != shortestLoad {
		t.Errorf("in a round that barely fits, faults begin for %v", got)
	}
}
