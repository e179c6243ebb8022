package hunt

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
)

const (
	// runEndTime is about how long a run goes on after its load, if the store converges quickly.
	runEndTime = 15 * time.Second
	// faultTimeBeyondNotice is about how much longer than the store's notice a fault takes.
	faultTimeBeyondNotice = 10 * time.Second
)

// forever is the time that is left in a hunt without a budget.
const forever = 100 * 365 * 24 * time.Hour

// Why a hunt ends the load of a run, and why it stops a run.
var (
	errBudget = errors.New("the budget of the hunt was used up")
	errEnough = errors.New("the hunt did not need the rest of the run")
)

// timeLeft returns the time until the loads of the search are ended, so that the hunt usually ends
// with its budget.
func (p *planner) timeLeft() time.Duration { return p.timeLeftWithout(runEndTime + p.closingTime()) }

// timeLeftWithout returns what is left of the budget, apart from some time at its end.
func (p *planner) timeLeftWithout(end time.Duration) time.Duration {
	budget := p.part.Plan.Budget
	if budget == 0 {
		return p.loadTimeBeforeDeadline()
	}
	return min(max(budget/2, budget-end)-p.elapsed, p.loadTimeBeforeDeadline())
}

// closingTime returns how long it takes to give up a cluster. A check of redundancy takes about as
// long as an episode.
func (p *planner) closingTime() time.Duration {
	if _, checksRedundancy := p.redundancyEpisode(); !checksRedundancy {
		return 0
	}
	return p.episodeTime()
}

// replayAndShrinkReserve returns the time that the search leaves for replays and shrinking.
func (p *planner) replayAndShrinkReserve() time.Duration {
	if _, due := p.nextReplay(); due {
		return p.part.Plan.Budget / 3
	}
	return p.shrinkTimeLeft()
}

// loadTimeLeft returns the time for the load of a round that begins now.
func (p *planner) loadTimeLeft(reserve time.Duration) time.Duration {
	_, overhead := p.medianRunTimeAndOverhead()
	return p.timeLeft() - reserve - overhead
}

// mayStartSeed reports whether a further seed may begin, and has time for a useful load.
func (p *planner) mayStartSeed(reserve time.Duration) bool {
	return p.hasSeed && !p.stoppedByFailFast() &&
		(p.needsSeedForVerdict() || p.loadTimeLeft(reserve) > shortestLoad+p.offer.Notice+faultTimeBeyondNotice)
}

// needsSeedForVerdict reports whether no seed is running, and the seeds so far are too few for a
// verdict. The next one then runs to its end, whatever the budget.
func (p *planner) needsSeedForVerdict() bool {
	runsSeed := slices.ContainsFunc(p.running, func(r round) bool { return !r.isControl() })
	return !runsSeed && (p.completedSeeds() == 0 || p.replaysDisplacedSearch())
}

// completedSeeds counts the seeds that were not cut off.
func (p *planner) completedSeeds() int { return p.part.Tally.Seeds - p.part.Tally.EndedEarly }

// replaysDisplacedSearch reports whether replays have taken the time of the first few seeds, which
// try every kind of fault. Those seeds may then use a fifth of the overtime, or old failures could
// keep new ones from being found.
func (p *planner) replaysDisplacedSearch() bool {
	if p.usableOvertime() == 0 || min(p.timeLeft()+p.overtime/5, p.loadTimeBeforeDeadline()) <= 0 {
		return false
	}

	searched := p.timeSpentOn(func(r round) bool { return r.Purpose != forComparison })
	return searched < p.part.Plan.Budget*2/3 && p.awaitsUntriedKind()
}

// searchHasPriority reports whether replays must wait until each kind of fault has been tried. A
// build that does not sync would pass if old failures took the time of the first power loss.
func (p *planner) searchHasPriority() bool {
	return p.elapsed >= p.part.Plan.Budget/2 && p.replaysDisplacedSearch()
}

// endsWithBudget reports whether the load of a round that begins now ends with the budget. A round
// that decides whether the hunt has a verdict at all does not.
func (p *planner) endsWithBudget(r round) bool {
	if r.WasCrowdedOut || r.Limit != "" && r.MayHaveEffect(dataMovingEffects) {
		return false // only a whole repeat shows whether the store is to blame
	}
	if r.countsAsSeedRun() {
		return !p.needsSeedForVerdict() && !p.searchHasPriority()
	}
	return r.Purpose == forControl || r.Purpose == forComparison
}

// timeLimit returns the time after which the load of a round that begins now is ended.
func (p *planner) timeLimit(r round) time.Duration {
	switch {
	case !p.endsWithBudget(r):
		return p.loadTimeBeforeDeadline()
	case r.UsesOvertime:
		return min(p.timeLeftWithout(0)+p.usableOvertime(), p.loadTimeBeforeDeadline())
	case r.Purpose == forComparison, r.isIndivisible():
		return p.timeLeftWithout(0)
	}
	return p.timeLeft()
}

// usableOvertime returns the time after the budget that may still change the verdict.
func (p *planner) usableOvertime() time.Duration {
	if p.comparison == nil || len(p.comparison.regressions()) > 0 {
		return 0
	}
	return p.overtime
}

// medianRunTimeAndOverhead returns the median length of the seeds' runs with a steady load, and
// the same without their loads.
func (p *planner) medianRunTimeAndOverhead() (length, overhead time.Duration) {
	var lengths, overheads []time.Duration
	for _, e := range p.log {
		if e.Summary != nil && !e.Extra && !e.Summary.EndedEarly && !e.Round.isEpisode() {
			lengths = append(lengths, e.Took)
			overheads = append(overheads, e.Took-e.Summary.Record.Spent[result.LoadActivity])
		}
	}
	return median(lengths), median(overheads)
}

func median(all []time.Duration) time.Duration {
	if len(all) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(all))[(len(all)-1)/2]
}

// faultDeadline returns the limit for the faults of a round that leaves time for its end. That is
// more than the median time, so that the hunt rarely exceeds its budget.
func (p *planner) faultDeadline(r round) time.Duration {
	left := p.timeLeft()
	if p.replaysDisplacedSearch() {
		left = max(left, p.part.Plan.Budget/2)
	}

	length, overhead := p.medianRunTimeAndOverhead()
	if length == 0 {
		left -= left / 3
	}
	left -= overhead + p.offer.Notice + faultTimeBeyondNotice
	least := min(left, shortestLoad) // for which [planner.mayStartSeed] has let the round begin
	left = max(left-overhead/2, least, time.Second).Round(time.Second)
	if r.countsAsSeedRun() && left < cmp.Or(r.FaultsUntil, 3*r.Time) {
		return left
	}
	return r.FaultsUntil
}

// warnOfOverrun says if the store's own limits allow a run to outlast the budget. The first run
// always has its whole load, because the hunt would have no result.
func (h *Hunt) warnOfOverrun(first round) {
	startup := cmp.Or(h.offer.TimeLimits.Startup, runner.DefaultStartup)
	load := cmp.Or(first.Time, 2*max(h.offer.Notice+loadTimeBeyondNotice, h.offer.Traits[first.Workload].KeyIdleTime))
	settle := cmp.Or(h.offer.TimeLimits.Settle, harness.DefaultSettle)
	switch {
	case h.Budget == 0, h.Deadline > 0:
	case startup+load+settle > h.Budget:
		h.Progressf("  the budget of %v may not hold: the first run with faults is always finished, "+
			"and may take %v to start (--startup), %v under load and %v to settle (--settle)",
			h.Budget, startup, load, settle)
	case startup+settle > h.Budget/10:
		h.Progressf("  when the budget ends, the store still gets %v to start (--startup) and %v to "+
			"settle (--settle); --deadline sets a hard limit", startup, settle)
	}
}
