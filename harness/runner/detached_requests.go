package runner

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// If only some keys or nodes hang, all threads soon wait for those, and the rest of the store gets
// no load. So under a fault a thread does not wait for a slow request, see
// [harness.Workload.KeepsRate]. The thread goes on as it would after a timeout: as a new process
// with a new client, and its generator is told that the outcome is unknown. But the old process
// stays in the history until its request ends, so the checkers get the true outcome.

const (
	slowRequest = 100 * time.Millisecond
	// The maximum number of slow requests per node that no thread waits for. The limit is lower for
	// client programs, because each of their clients is a process and costs memory.
	slowDriverRequests  = 32
	slowProgramRequests = 6
)

// detachedRequests is the scheduler's state for the slow requests that threads have left behind.
type detachedRequests struct {
	detached []workerRequest // in flight, but their threads have gone on
	// idleWorkers has the workers of slow requests that have ended. A thread that leaves a slow
	// request behind reuses one of these workers, because starting a program costs as much as a
	// hundred requests.
	idleWorkers       []*worker
	healCountWhenIdle int32 // how many faults had been healed when the workers became idle
}

// detachSlowRequests frees the threads whose requests are slow. The caller has found no free
// thread that it could use. It returns when to look again.
func (s *scheduler) detachSlowRequests(now time.Duration) (next time.Duration) {
	if !s.opts.Workload.KeepsRate {
		return now + time.Hour
	}

	next = now + slowRequest
	// More load would not help a store that is slow by itself, or for lack of CPU time.
	if s.recoveries.underway.Load() == 0 || s.nearOverload.Load() {
		return next
	}

	for t := range s.threads {
		th := &s.threads[t]
		switch {
		case th.op == nil || !s.canDetach(th.op.Node):
		case now < th.op.Time+slowRequest:
			next = min(next, th.op.Time+slowRequest)
		default:
			s.detachRequest(t)
			next = now
		}
	}
	return next
}

// canDetach reports whether a node may have another request that no thread waits for.
func (s *scheduler) canDetach(n harness.NodeID) bool {
	room := slowDriverRequests
	if s.clientStartTimeout() > 0 {
		room = slowProgramRequests
	}
	for _, r := range s.detached {
		if r.op.Node == n {
			room--
		}
	}
	return room > 0
}

// detachRequest lets a thread go on without its request.
func (s *scheduler) detachRequest(t int) {
	th := &s.threads[t]
	th.worker.retired.Store(true)
	s.detached = append(s.detached, th.workerRequest)
	unknown := *th.op
	unknown.Kind = harness.Info
	unknown.Time = s.now()
	th.worker = s.replacementWorker(th.worker)
	s.releaseThread(th, unknown)
}

// replacementWorker returns an idle worker of the same node, or else a new one.
func (s *scheduler) replacementWorker(old *worker) *worker {
	i := slices.IndexFunc(s.idleWorkers, func(w *worker) bool { return w.node == old.node })
	if i < 0 {
		return s.startWorker(old.ctx, old.thread)
	}
	w := s.idleWorkers[i]
	s.idleWorkers = slices.Delete(s.idleWorkers, i, i+1)
	w.thread = old.thread
	w.retired.Store(false)
	return w
}

// finishDetached ends the i-th request that no thread waits for.
func (s *scheduler) finishDetached(i int, op harness.Op) {
	r := s.detached[i]
	s.detached = slices.Delete(s.detached, i, i+1)
	s.recordCompletion(*r.op, op)
	if op.Kind == harness.Info || r.worker.startingClient {
		r.worker.stop()
		return
	}
	s.idleWorkers = append(s.idleWorkers, r.worker)
}

// stopIdleWorkersAfterHeal ends the idle workers once a fault has been healed. Their connections
// may be broken, and the failures would count against the store under the next fault.
func (s *scheduler) stopIdleWorkersAfterHeal() {
	if heals := s.sampler.heals.Load(); heals != s.healCountWhenIdle {
		s.healCountWhenIdle = heals
		s.stopIdleWorkers()
	}
}

func (s *scheduler) stopIdleWorkers() {
	for _, w := range s.idleWorkers {
		w.stop()
	}
	s.idleWorkers = nil
}
