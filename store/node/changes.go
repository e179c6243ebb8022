package node

import (
	"sync/atomic"
	"time"
)

// A changeTracker has the time of the last change of the node's records and hints. The result of a
// comparison with a peer is still valid if the comparison began after that time.
type changeTracker struct {
	at    atomic.Int64
	count atomic.Uint64
}

// note records the time of a completed change. If calls overlap, the later time is kept.
func (c *changeTracker) note(now time.Duration) {
	c.count.Add(1)
	for last := c.at.Load(); last < int64(now) && !c.at.CompareAndSwap(last, int64(now)); last = c.at.Load() {
	}
}

// last returns when the disk last changed.
func (c *changeTracker) last() time.Duration { return time.Duration(c.at.Load()) }
