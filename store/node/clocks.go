package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/internal/skew"
	"cartwheel/store/ring/transition"
)

// setClockWatcherMembers tells the clock watcher which nodes are members now.
func (n *Node) setClockWatcherMembers(h transition.History) {
	n.clocks.SetMembers(slices.DeleteFunc(memberIDs(h), h.Fenced))
}

// askForTime is a skew.PeerTimeFunc. It leaves peers that are down to the detector's probes, and
// the detector does not learn of the result.
func (n *Node) askForTime(ctx context.Context, peer store.NodeID) (time.Time, error) {
	if !n.detector.Up(peer) {
		return time.Time{}, fmt.Errorf("%s: %w", peer, store.ErrDown)
	}
	pong, err := n.ping(ctx, peer, true)
	return pong.Wall, err
}

// A majorityBoundedClock returns the earlier of this node's time and the time that a majority of
// the members has reached. So a clock that runs ahead cannot make a tombstone look older than it
// is.
type majorityBoundedClock struct {
	own    clock.Clock
	others *skew.Watcher
}

func (c majorityBoundedClock) Now() time.Time {
	return slices.MinFunc([]time.Time{c.own.Now(), c.others.Passed()}, time.Time.Compare)
}
