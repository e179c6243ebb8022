package hunt

import (
	"cmp"
	"context"
	"errors"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/interrupt"
)

// DeadlineMin is the shortest deadline that leaves time for a run and its clean-up.
const DeadlineMin = 10 * time.Second

// cleanUpTimeBefore returns how long before a deadline the runs are stopped, so that they can heal
// their faults, write their reports and remove their nodes.
func cleanUpTimeBefore(deadline time.Duration) time.Duration {
	return min(max(deadline/4, 5*time.Second), time.Minute)
}

func isPastDeadline(ctx context.Context) bool {
	return errors.Is(context.Cause(ctx), interrupt.ErrDeadline)
}

// loadTimeBeforeDeadline returns the time until every load must end, so that its run can still wait
// for the store and be checked. Loads get at least half of the time.
func (p *planner) loadTimeBeforeDeadline() time.Duration {
	if p.deadline == 0 {
		return forever
	}

	_, overhead := p.medianRunTimeAndOverhead()
	rest := max(2*overhead, 2*cmp.Or(p.offer.TimeLimits.Settle, harness.DefaultSettle)) + faultTimeBeyondNotice
	return max(p.deadline/2, p.deadline-rest) - p.elapsed
}
