package runner

import (
	"context"
	"sync"
	"time"

	"cartwheel/internal/checker/uptime"
	"cartwheel/internal/ctxtime"
)

// outageEvery is the interval between checks whether any node still serves the load.
const outageEvery = time.Second

// watchOutage ends the load when no node is left to serve it, until stop is called. That is so if
// all requests fail, and either a node has exited for good or the requests have been failing for
// too long. Faults and the restarts after them do not count towards that time.
func (r *loadingRun) watchOutage(ctx context.Context) (stop func()) {
	if r.o.Recovery != Observed {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	limit := max(r.o.ConvergeLimit, 2*uptime.RecoveryTime(r.o.Workload.Terms.Pace))
	var watching sync.WaitGroup
	watching.Go(func() {
		s := &r.restarts
		var served int64
		var lasted time.Duration
		for ctxtime.Sleep(ctx, outageEvery) {
			if last := max(s.read.Load(), s.wrote.Load()); last != served {
				served, lasted = last, 0
				continue
			}
			if s.underway.Load() > 0 || s.failed.Load() <= served {
				continue
			}
			lasted += outageEvery
			if lasted > superviseWithin && r.nodeEnded(ctx) {
				return
			}
			if lasted > limit {
				r.problem("the load ended early, because no node served a request for %v without "+
					"a fault", limit)
				r.board.note("the load ends early, because no node serves")
				s.deserted.Store(true)
				return
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}
