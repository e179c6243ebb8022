package realnodes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/hunt"
)

const (
	// cleanUpTime is about how long a run that is cut off takes to heal and stop its nodes.
	cleanUpTime = 15 * time.Second
	// lastFault is about how much longer than the store's notice a fault takes.
	lastFault    = 10 * time.Second
	servingEvery = 20 * time.Millisecond
	// usualSettle is the runner's limit for a store that states none.
	usualSettle = 30 * time.Second
)

var errBudget = errors.New("the budget of the hunt was used up")

// cutOff returns the time after which runs are interrupted, so that the hunt ends within a tenth of
// its budget.
func (h *Hunt) cutOff() time.Duration {
	return max(h.Budget/2, min(h.Budget, h.Budget+h.Budget/10-cleanUpTime))
}

// inBudget returns a context that ends at the cut-off.
func (h *Hunt) inBudget(ctx context.Context) (context.Context, context.CancelFunc) {
	if h.Budget == 0 {
		return context.WithCancel(ctx)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return context.WithDeadlineCause(ctx, h.counted.Add(h.cutOff()-h.took), errBudget)
}

// untilServing returns a context that ends with ctx, or after the budget as soon as all nodes
// serve. A store that does not serve may hang, and only the run's own limits can tell. A run
// that has missed such a limit is finished, even if a later restart makes its nodes serve.
func untilServing(ctx, budget context.Context, seen *observer) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(budget, func() {
		for (!seen.serving() || seen.unrecovered.Load()) && ctx.Err() == nil {
			select {
			case <-time.After(servingEvery):
			case <-ctx.Done():
			}
		}
		cancel(context.Cause(budget))
	})
	return ctx, func() { stop(); cancel(nil) }
}

// inTime returns the limits of a round that leave time for its end. That is more than the usual
// time, which half of all rounds exceed: one that is cut off has checked little.
func (h *Hunt) inTime(budget context.Context, r round) suite.Round {
	h.mu.Lock()
	defer h.mu.Unlock()
	end, limited := budget.Deadline()
	left := time.Until(end)
	if len(h.overheads) == 0 {
		left = left * 2 / 3
	}
	usual := median(h.overheads)
	left -= usual + h.offer.Notice + lastFault
	least := min(left, rapidTime) // for which [Hunt.fits] has let the round begin
	left = max(left-usual/2, least, time.Second).Round(time.Second)
	if limited && left < cmp.Or(r.FaultsUntil, 3*r.Time) {
		r.FaultsUntil = left
	}
	return r.Round
}

// loadLeft returns the time for the load of a round that begins after took. A third of the budget
// is kept for shrinking a new failure, and a sixth for an old one. The caller holds the lock.
func (h *Hunt) loadLeft(took time.Duration) time.Duration {
	limit := h.cutOff()
	switch {
	case h.Shrink == 0:
	case h.failed.Load():
		limit = min(limit, h.Budget-h.Budget/3)
	case h.resumes:
		limit = min(limit, h.Budget-h.Budget/6)
	}
	return limit - took - median(h.overheads)
}

// fits reports whether a round that begins after took has time for a useful load. The caller holds
// the lock.
func (h *Hunt) fits(took time.Duration) bool {
	return h.Budget == 0 || took == 0 || h.loadLeft(took) > rapidTime+h.offer.Notice+lastFault
}

// noteLength records how long a round has taken.
func (h *Hunt) noteLength(a attempt) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lengths = append(h.lengths, a.took)
	h.overheads = append(h.overheads, a.took-a.record.Spent[hunt.Load])
}

func median(all []time.Duration) time.Duration {
	if len(all) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(all))[(len(all)-1)/2]
}

// loadTime returns about how long the load of a round may take.
func (h *Hunt) loadTime(r round) time.Duration {
	usual := 2 * max(h.offer.Notice+noticeMore, h.offer.Traits[r.Workload].Rest)
	return cmp.Or(r.Time, usual)
}

// overdue reports whether a round that was cut off had been running for so long that the store may
// hang. It then counts as unknown.
func (h *Hunt) overdue(r round, took time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return took > 3*max(median(h.lengths), h.loadTime(r))
}

// afterViolation returns how long a run may outlast its planned load once it has shown a new
// failure. The same bug often keeps a membership change from ending, which would use up the budget.
func (h *Hunt) afterViolation() time.Duration {
	return cmp.Or(h.offer.Pace.Settle, usualSettle) + stuckAfter
}

// warnOfOverrun says if the store's own limits allow a run to outlast the budget. The first
// is never cut off, because the hunt would have no result.
func (h *Hunt) warnOfOverrun(first round) {
	startup := cmp.Or(h.offer.Pace.Startup, runner.DefaultStartup)
	load, settle := h.loadTime(first), cmp.Or(h.offer.Pace.Settle, usualSettle)
	switch {
	case h.Budget == 0:
	case startup+load+settle > h.Budget:
		h.Say("  the budget of %v may not hold: the first run is always finished, and may take %v "+
			"to start (--startup), %v under load and %v to settle (--settle)", h.Budget, startup, load,
			settle)
	case startup+settle > h.Budget/10:
		h.Say("  a node that does not serve when the budget ends still gets %v to start (--startup) "+
			"and %v to settle (--settle)", startup, settle)
	}
}
