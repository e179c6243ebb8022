package realnodes

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestNoRoundBeginsThatWouldOutlastItsShareOfTheBudget(t *testing.T) {
	for fails, want := range map[bool]time.Duration{false: 30 * time.Minute, true: 20 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			h := &Hunt{Budget: 35 * time.Minute, clusters: clusters{workers: 1}}
			h.Shrink = 1
			h.noteLength(attempt{took: 10 * time.Minute})
			if took := scheduled(t, h, fails); took != want {
				t.Errorf("the search took %v, want %v", took, want)
			}
			ctx, cancel := h.inBudget(t.Context())
			defer cancel()
			if end, _ := ctx.Deadline(); time.Until(end) != h.Budget-want {
				t.Errorf("a run would be cut off after %v", time.Until(end))
			}
		})
	}
}

func TestARoundThatHangsIsNotExcusedByTheBudget(t *testing.T) {
	var h Hunt
	var r round
	r.Time, h.offer.Pace.Settle = 6*time.Second, time.Hour
	h.noteLength(attempt{took: 9 * time.Second})
	if h.overdue(r, 20*time.Second) || !h.overdue(r, time.Minute) {
		t.Error("want only the second round to be overdue")
	}
}

func TestARunIsCutOffOnlyWhileAllNodesServe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var seen observer
		running, stop := untilServing(t.Context(), budget, &seen)
		defer stop()
		for i, line := range []string{
			`"kind":"fail","node":"n2","error":"timeout"`, `"kind":"invoke","node":"n2"`,
			`"kind":"ok","node":"n1"`, `"kind":"ok","node":"n2"`,
		} {
			_, _ = fmt.Fprintf(&seen, "{%s}\n", line)
			time.Sleep(time.Minute)
			if cut := running.Err() != nil; cut != (i == 3) {
				t.Errorf("after %s: cut off: %t", line, cut)
			}
		}
	})
}

func TestARunInWhichANodeHasMissedItsStartupLimitIsFinished(t *testing.T) {
	for _, inTime := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			budget, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			var seen observer
			running, stop := untilServing(t.Context(), budget, &seen)
			defer stop()
			_, _ = fmt.Fprintf(&seen, `{"process":-1,"kind":"ok","action":"heal","evidence":{"probes":`+
				`[{"when":"after","what":"n1 serves","want":true,"got":%t}]}}`+"\n", inTime)
			_, _ = fmt.Fprintln(&seen, `{"kind":"ok","node":"n1"}`)
			time.Sleep(time.Minute)
			if cut := running.Err() != nil; cut != inTime {
				t.Errorf("served in time: %t, cut off: %t", inTime, cut)
			}
		})
	}
}

func TestTheLastRoundLeavesTimeForASlowEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget, cancel := context.WithTimeout(t.Context(), 100*time.Second)
		defer cancel()
		var h Hunt
		var r round
		r.Time = time.Minute
		h.noteLength(attempt{took: 40 * time.Second})
		if got := h.inTime(budget, r).FaultsUntil; got != 30*time.Second {
			t.Errorf("faults begin for %v", got)
		}
		time.Sleep(35 * time.Second)
		if got := h.inTime(budget, r).FaultsUntil; got != rapidTime {
			t.Errorf("in a round that barely fits, faults begin for %v", got)
		}
	})
}
