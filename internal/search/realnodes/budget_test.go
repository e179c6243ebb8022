package realnodes

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
)

func TestNoRoundBeginsThatWouldOutlastItsShareOfTheBudget(t *testing.T) {
	for fails, want := range map[bool]int{false: 3, true: 2} {
		o := testOffer(false)
		o.Faults = []suite.FaultChoice{{Kind: engine.NoNemesis}}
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

func TestRoundThatHangsIsNotExcusedByTheBudget(t *testing.T) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	r := round{Purpose: forSearch, Test: engine.Test{Time: 6 * time.Second}}
	p.recordValidRound(r, 3*time.Second)
	if p.isOverdue(r, 20*time.Second) || !p.isOverdue(r, time.Minute) {
		t.Error("want only the second round to be overdue")
	}
}

func TestBudgetDoesNotCutOffAMembershipChangeThatSeemsStuck(t *testing.T) {
	for _, c := range []struct {
		nemesis       string
		elapsed, want time.Duration
	}{
		{"kill,membership=join", 5 * time.Minute, forever},
		{"kill,membership=join", 9 * time.Minute, time.Minute},
		{"kill", 5 * time.Minute, 5 * time.Minute},
	} {
		p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
		r := round{Purpose: forSearch, Test: engine.Test{Nemesis: c.nemesis, Time: 20 * time.Second}}
		p.recordValidRound(r, time.Minute)
		p.part.Plan.Budget, p.elapsed = 10*time.Minute, c.elapsed
		if got := p.timeLimit(r); got != c.want {
			t.Errorf("%s after %v: got the limit %v, want %v", c.nemesis, c.elapsed, got, c.want)
		}
	}
}

func TestRunIsCutOffOnlyWhileAllNodesServe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var seen historyObserver
		running, stop := endAfterBudgetIfServing(t.Context(), budget, &seen)
		defer stop()
		for i, line := range []string{
			`"kind":"fail","node":"n2","error":"timeout"`, `"kind":"invoke","node":"n2"`,
			`"kind":"ok","node":"n1"`, `"kind":"ok","node":"n2"`,
		} {
			_, _ = fmt.Fprintf(&seen, "{%s}\n", line)
			time.Sleep(time.Minute)
			if cut := running.Err() != nil; cut != (i == 3) {
				t.Errorf("after %s: cut off: %t; want %t", line, cut, !cut)
			}
		}
	})
}

func TestRunInWhichANodeHasMissedItsStartupLimitIsFinished(t *testing.T) {
	for _, inTime := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			budget, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			var seen historyObserver
			running, stop := endAfterBudgetIfServing(t.Context(), budget, &seen)
			defer stop()
			_, _ = fmt.Fprintf(&seen, `{"process":-1,"kind":"ok","action":"heal","evidence":{"probes":`+
				`[{"when":"after","what":"n1 serves","want":true,"got":%t}]}}`+"\n", inTime)
			_, _ = fmt.Fprintln(&seen, `{"kind":"ok","node":"n1"}`)
			time.Sleep(time.Minute)
			if cut := running.Err() != nil; cut != inTime {
				t.Errorf("served in time: %t, cut off: %t; want the same", inTime, cut)
			}
		})
	}
}

func TestLastRoundLeavesTimeForASlowEnd(t *testing.T) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	p.part.Plan.Budget = 200 * time.Second
	r := round{Purpose: forSearch, Test: engine.Test{Time: time.Minute}}
	p.recordValidRound(r, 40*time.Second)
	if got := p.faultDeadline(r); got != 30*time.Second {
		t.Errorf("faults begin for %v, want 30s", got)
	}
	p.elapsed += 35 * time.Second
	if got := p.faultDeadline(r); got != shortestLoad {
		t.Errorf("in a round that barely fits, faults begin for %v", got)
	}
}
