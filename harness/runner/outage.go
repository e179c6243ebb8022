package runner

import (
	"context"
	"sync"
	"time"

	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding/doubt"
	"cartwheel/internal/ctxtime"
)

// outagePollEvery is the interval between checks whether any node still serves the load.
const outagePollEvery = time.Second

// endLoadOnTotalOutage ends the load when no node is left to serve it, until stop is called. That
// is so if all requests fail, and either a node has exited for good or the requests have been
// failing for too long. Faults and the restarts after them do not count towards that time.
func (r *loadPhase) endLoadOnTotalOutage(ctx context.Context) (stop func()) {
	if r.opts.Recovery != Observed {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	limit := max(r.opts.ConvergeLimit, 2*uptime.AllowedRecoveryTime(r.opts.Workload.Terms.TimeLimits))
	var watching sync.WaitGroup
	watching.Go(func() {
		s := &r.recoveries
		var served int64
		var lasted time.Duration
		for ctxtime.Sleep(ctx, outagePollEvery) {
			if last := max(s.lastRead.Load(), s.lastWrite.Load()); last != served {
				served, lasted = last, 0
				continue
			}
			if s.underway.Load() > 0 || s.lastFailure.Load() <= served {
				continue
			}

			lasted += outagePollEvery
			if lasted > crashDetectionLimit && r.hasNodeExitedForGood(ctx) {
				return
			}

			if lasted > limit {
				r.recordProblem(doubt.NotServing,
					"the load ended early, because no node served a request for %v without a fault", limit)
				r.progress.addNote("the load ends early, because no node serves")
				s.outage.Store(true)
				return
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}
