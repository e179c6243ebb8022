package sim

import (
	"sync"
	"time"

	"cartwheel/harness"
)

// A wallClock is a machine's clock, which faults can skew. The zero value is accurate.
type wallClock struct {
	mu    sync.Mutex // never held while waiting
	skew  harness.Skew
	since time.Time // when the skew began
}

// Now returns the current time, including the skew.
func (c *wallClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	return now.Add(c.skew.At(now.Sub(c.since)))
}

// set applies a skew from now on.
func (c *wallClock) set(s harness.Skew) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.skew, c.since = s, time.Now()
}
