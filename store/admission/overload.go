package admission

import "time"

// The node counts as overloaded if every request of the last overloadTicks ticks exceeded the
// target latency, there were at least overloadRequestsMin of them, and they are at least 2% of the
// requests in the controller's window. The controller must then have reduced the share at least
// once, although it may have raised it a little since.
const (
	overloadTicks       = 8
	overloadRequestsMin = 2 * samplesMin
	// Highest share that a working controller allows during overload.
	overloadShareMax = ShareMax/2 + overloadTicks*gainPerTickMax
)

// An overloadGrantAudit is an independent check of the controller. It counts the slices granted
// while client requests exceeded the target latency, without using the controller's state.
type overloadGrantAudit struct {
	target time.Duration
	// request counts per tick, oldest first
	ticks    [windowTicks + overloadTicks]struct{ seen, late int }
	nextTick time.Duration // start of the next tick
	// time at which the slices granted so far are used up, at the rate overloadShareMax
	paidUntil         time.Duration
	excess            float64
	grantedInOverload float64 // slices granted during overload
}

// observeLatency notes that a client request has ended, and how long it took.
func (s *overloadGrantAudit) observeLatency(now, latency time.Duration) {
	s.advance(now)
	t := &s.ticks[len(s.ticks)-1]
	t.seen++
	if latency > s.target {
		t.late++
	}
}

// recordGrant notes slices that were granted now.
func (s *overloadGrantAudit) recordGrant(now time.Duration, slices float64) {
	if s.advance(now); !s.isOverloaded() {
		s.paidUntil = now
		return
	}
	s.grantedInOverload += slices
	if now < s.paidUntil {
		s.excess += slices
	}
	s.paidUntil = max(s.paidUntil, now) + time.Duration(slices/overloadShareMax*float64(time.Second))
}

// isOverloaded reports whether there is overload now (see overloadTicks). It leaves out the current
// tick.
func (s *overloadGrantAudit) isOverloaded() bool {
	all, late := 0, 0
	past := s.ticks[:len(s.ticks)-1]
	for i, t := range past {
		all += t.seen
		if i < len(past)-overloadTicks {
			continue
		}
		if t.late < t.seen {
			return false
		}
		late += t.late
	}
	return late >= overloadRequestsMin && 50*late >= all
}

func (s *overloadGrantAudit) advance(now time.Duration) {
	if late := now - s.nextTick; late > time.Duration(len(s.ticks))*tickInterval {
		s.nextTick += late / tickInterval * tickInterval
		clear(s.ticks[:])
	}
	for ; s.nextTick <= now; s.nextTick += tickInterval {
		copy(s.ticks[:], s.ticks[1:])
		s.ticks[len(s.ticks)-1].seen, s.ticks[len(s.ticks)-1].late = 0, 0
	}
}
