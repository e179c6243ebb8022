package monitor

import "time"

// gossipWithin is twice the default interval of gossip.
const gossipWithin = 2 * time.Second

// A gossipState is a life's gossip.
type gossipState struct {
	open  int           // exchanges
	ended time.Duration // the last exchange, or else when the life began
}

// gossips notes the start of an exchange, and returns what notes its end.
func (l *life) gossips() (ended func()) {
	l.see(func() { l.gossip.open++ })
	return func() {
		l.see(func() { l.gossip = gossipState{l.gossip.open - 1, l.now} })
	}
}

// checkGossip wants a round from time to time.
func (l *life) checkGossip() {
	if l.node != nil && l.gossip.open == 0 && len(l.layouts().Members()) > 1 &&
		l.now-l.gossip.ended > gossipWithin {
		l.violates(peersStayInTouch, "it has not gossiped for %v", gossipWithin)
	}
}
