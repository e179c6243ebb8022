package runner

import (
	"time"

	"cartwheel/harness"
)

// If only some keys or nodes hang, all threads soon wait for those, and the rest of the store gets
// no load. So under a fault a thread does not wait for a slow request, see
// [harness.Workload.KeepsRate]. It goes on as it would after a timeout: as a new process with a new
// client, and its generator is told that the outcome is unknown. But the old process stays in the
// history until its request ends, so the checkers get the true outcome.

const (
	slowRequest = 100 * time.Millisecond
	// The most such requests of one node. A program's client is a process, and costs memory.
	slowDriverRequests  = 32
	slowProgramRequests = 6
)

// relieve frees the threads whose requests are slow. The caller has found no free thread. It
// returns when to look again.
func (s *scheduler) relieve(now time.Duration) (next time.Duration) {
	if !s.o.Workload.KeepsRate {
		return now + time.Hour
	}
	next = now + slowRequest
	if s.restarts.underway.Load() == 0 { // a store that is slow by itself needs no more load
		return next
	}
	for t := range s.threads {
		th := &s.threads[t]
		switch {
		case th.op == nil || !s.hasRoom(th.op.Node):
		case now < th.op.Time+slowRequest:
			next = min(next, th.op.Time+slowRequest)
		default:
			s.leaveBehind(t)
			next = now
		}
	}
	return next
}

// hasRoom reports whether a node may have another request that no thread waits for.
func (s *scheduler) hasRoom(n harness.NodeID) bool {
	room := slowDriverRequests
	if s.clientStartLimit() > 0 {
		room = slowProgramRequests
	}
	for _, r := range s.slow {
		if r.op.Node == n {
			room--
		}
	}
	return room > 0
}

// leaveBehind lets a thread go on without its request.
func (s *scheduler) leaveBehind(t int) {
	th := &s.threads[t]
	th.worker.retired.Store(true)
	s.slow = append(s.slow, th.request)
	unknown := *th.op
	unknown.Kind = harness.Info
	unknown.Time = s.now()
	th.worker = s.hire(th.worker.ctx, t)
	s.advance(th, unknown)
}
