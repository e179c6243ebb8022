package realnodes

import (
	"context"
	"errors"
	"iter"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/campaign"
)

const (
	// heavyMax is the most rounds with a heavy load at a time; their histories take memory.
	heavyMax   = 2
	heavyCores = 4 // that each of them needs
)

// play runs the rounds, and then stops their clusters. It is a [hunt.Workers].
func (h *Hunt) play(ctx context.Context, all iter.Seq[uint64], done func(seeds.Outcome) bool,
) error {
	ctx = engine.WithMemo(ctx, new(sync.Map)) // so the store is probed once, not on each cluster
	err := h.schedule(ctx, all, h.run, done)
	h.part.Stopped = err == nil && h.spent(false)
	err = errors.Join(err, stopAll(ctx, h.clusters.idle))
	h.part.Took += h.count()
	return err
}

// schedule begins the rounds of consecutive seeds while the hunt may go on. A round that has to
// wait does so here, so that it does not begin after a failure or after the budget.
func (h *Hunt) schedule(ctx context.Context, all iter.Seq[uint64],
	run func(context.Context, round, func(seeds.Outcome)) error, done func(seeds.Outcome) bool,
) error {
	h.counted, h.took = time.Now(), h.part.Took
	var heavy atomic.Int32 // running rounds with a heavy load
	most := int32(min(heavyMax, max(1, runtime.GOMAXPROCS(0)/heavyCores)))
	room := func(running int) bool {
		return !h.spent(true) && h.clusters.room(running) && heavy.Load() < most
	}
	rounds := func(yield func(round) bool) {
		for seed := range all {
			r := h.next(seed)
			if r.heavy() {
				heavy.Add(1)
			}
			if h.spent(false) || !yield(r) {
				return
			}
		}
	}
	return campaign.Elastic(room, func(ctx context.Context, r round, done func(seeds.Outcome),
	) error {
		if r.heavy() {
			defer heavy.Add(-1)
		}
		return run(ctx, r, done)
	})(ctx, rounds, done)
}

// fail notes a new failure. With FailFast it cuts off the other rounds.
func (h *Hunt) fail() {
	h.failed.Store(true)
	if h.FailFast {
		for _, stop := range h.running.Range {
			stop.(func())()
		}
	}
}

// spent reports whether no further round may begin. The part counts rounds in order and when they
// end, so it does not see the time pass while one is running.
func (h *Hunt) spent(running bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	took := h.took
	if running {
		took += time.Since(h.counted)
	}
	return !h.fits(took) || h.FailFast && h.failed.Load()
}

// count notes the end of a round, and returns the time since one last ended. Rounds overlap, and
// the budget is real time.
func (h *Hunt) count() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	share := time.Since(h.counted)
	h.counted, h.took = h.counted.Add(share), h.took+share
	return share
}

// next draws the round of the next seed.
func (h *Hunt) next(seed uint64) round {
	h.mu.Lock()
	defer h.mu.Unlock()
	var left time.Duration
	if h.Budget > 0 {
		left = max(h.loadLeft(h.took+time.Since(h.counted)), rapidTime)
	}
	r := h.planner.next(seed, left)
	r.Results = filepath.Join(h.Folder, runsFolder)
	return r
}
