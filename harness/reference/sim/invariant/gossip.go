package invariant

import "time"

// gossipIntervalMax is twice the default gossip interval.
const gossipIntervalMax = 2 * time.Second

// A gossipState tracks a process's gossip exchanges.
type gossipState struct {
	open  int           // exchanges in progress
	ended time.Duration // end of the last exchange, or else the process's start
}

// beginGossip records the start of an exchange, and returns a function that records its end.
func (ps *processState) beginGossip() (ended func()) {
	ps.runLockedIfAlive(func() { ps.gossip.open++ })
	return func() {
		ps.runLockedIfAlive(func() { ps.gossip = gossipState{ps.gossip.open - 1, ps.now} })
	}
}

// checkGossipInterval verifies that the node gossips regularly.
func (ps *processState) checkGossipInterval() {
	if ps.node != nil && ps.gossip.open == 0 && len(ps.layouts().Members()) > 1 &&
		ps.runTimeSince(ps.gossip.ended) > gossipIntervalMax {
		ps.recordViolation(peersStayInTouch, "it has not gossiped for %v", gossipIntervalMax)
	}
}
