package search

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestNoRoundBeginsThatWouldOutlastItsShareOfTheBudget(t *testing.T) {
	for fails, want := range map[bool]time.Duration{false: 30 * time.Minute, true: 20 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			h := &TargetHunt{Budget: 35 * time.Minute, clusters: clusters{workers: 1}}
			h.Shrink = 1
			h.noteLength(10 * time.Minute)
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
	var h TargetHunt
	var r round
	r.Time, h.offer.Pace.Settle = 6*time.Second, time.Hour
	h.noteLength(9 * time.Second)
	if h.overdue(r, 20*time.Second) || !h.overdue(r, time.Minute) {
		t.Error("want only the second round to be overdue")
	}
}
