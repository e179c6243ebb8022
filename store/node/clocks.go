package node

import (
	"slices"
	"time"

	"cartwheel/store/clock"
	"cartwheel/store/internal/skew"
	"cartwheel/store/ring/transition"
)

// watchClocks makes the members of a history those whose clocks count.
func (n *Node) watchClocks(h transition.History) {
	n.clocks.Watch(slices.DeleteFunc(memberIDs(h), h.Fenced))
}

// A cautiousClock is the earlier of a node's own time and the one that a majority has reached. So
// a clock that is ahead makes nothing older than it is.
type cautiousClock struct {
	own    clock.Clock
	others *skew.Watcher
}

func (c cautiousClock) Now() time.Time {
	return slices.MinFunc([]time.Time{c.own.Now(), c.others.Passed()}, time.Time.Compare)
}
