package realnodes

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/internal/search/hunt"
)

// scheduled runs rounds that take ten minutes, and returns how long the hunt took.
func scheduled(t *testing.T, h *Hunt, fails bool) time.Duration {
	t.Helper()
	began := time.Now()
	h.offer, h.part = offer(true), &hunt.Part{Plan: hunt.Plan{Seeds: 100, Parts: 1}}
	h.plan(state{})
	h.clusters.offer = h.offer
	run := func(_ context.Context, r round, done func(seeds.Outcome)) error {
		time.Sleep(10 * time.Minute)
		h.failed.Store(fails)
		done(seeds.Outcome{Seed: r.Seed, Took: h.count()})
		return nil
	}
	more := func(seeds.Outcome) bool { return true }
	if err := h.schedule(t.Context(), hunt.From(0, 100), run, more); err != nil {
		t.Fatal(err)
	}
	return time.Since(began)
}

func TestWaitingRoundDoesNotBeginAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Hunt{FailFast: true, clusters: clusters{workers: 6}}
		h.Knobs.Rate = 1000 // heavy rounds wait for each other
		if took := scheduled(t, h, true); took != 10*time.Minute {
			t.Errorf("took %v", took)
		}
	})
}

func TestNoRoundBeginsBesideOneThatOutlastsTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Hunt{Budget: 5 * time.Minute, clusters: clusters{workers: 1}}
		h.Knobs.Rate = 1
		time.AfterFunc(6*time.Minute, func() {
			h.clusters.mu.Lock()
			defer h.clusters.mu.Unlock()
			h.clusters.workers++
		})
		if took := scheduled(t, h, false); took != 10*time.Minute {
			t.Errorf("took %v", took)
		}
	})
}
