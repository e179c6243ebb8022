package monitor

import "time"

// gossipWithin is twice the default gossip interval.
const gossipWithin = 2 * time.Second

// A gossipState tracks a process's gossip exchanges.
type gossipState struct {
	open  int           // exchanges in progress
	ended time.Duration // end of the last exchange, or else the process's start
}

// beginGossip records the start of an exchange, and returns a function that records its end.
func (ps *processState) beginGossip() (ended func()) {
	ps.handleEvent(func() { ps.gossip.open++ })
	return func() {
		ps.handleEvent(func() { ps.gossip = gossipState{ps.gossip.open - 1, ps.now} })
	}
}

// checkGossip verifies that the node gossips regularly.
func (ps *processState) checkGossip() {
	if ps.node != nil && ps.gossip.open == 0 && len(ps.layouts().Members()) > 1 &&
		ps.now-ps.gossip.ended > gossipWithin {
		ps.recordViolation(peersStayInTouch, "it has not gossiped for %v", gossipWithin)
	}
}
