package monitor

import "time"

// gossipWithin is twice the default gossip interval.
const gossipWithin = 2 * time.Second

// A gossipState tracks a process's gossip exchanges.
type gossipState struct {
	open  int           // exchanges in progress
	ended time.Duration // end of the last exchange, or else the process's start
}

// gossips records the start of an exchange, and returns a function that records its end.
func (l *life) gossips() (ended func()) {
	l.see(func() { l.gossip.open++ })
	return func() {
		l.see(func() { l.gossip = gossipState{l.gossip.open - 1, l.now} })
	}
}

// checkGossip verifies that the node gossips regularly.
func (l *life) checkGossip() {
	if l.node != nil && l.gossip.open == 0 && len(l.layouts().Members()) > 1 &&
		l.now-l.gossip.ended > gossipWithin {
		l.violates(peersStayInTouch, "it has not gossiped for %v", gossipWithin)
	}
}
