package monitor

import "time"

// gossipWithin is twice the default interval of gossip.
const gossipWithin = 2 * time.Second

// A talk is a life's gossip.
type talk struct {
	open  int           // exchanges
	ended time.Duration // the last exchange, or else when the life began
}

// gossips notes the start of an exchange, and returns what notes its end.
func (l *life) gossips() (ended func()) {
	l.see(func() { l.talk.open++ })
	return func() {
		l.see(func() { l.talk = talk{l.talk.open - 1, l.now} })
	}
}

// checkGossip wants a round from time to time.
func (l *life) checkGossip() {
	if l.node != nil && l.talk.open == 0 && len(l.layouts().Members()) > 1 &&
		l.now-l.talk.ended > gossipWithin {
		l.violates(peersStayInTouch, "it has not gossiped for %v", gossipWithin)
	}
}
