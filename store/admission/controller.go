package admission

import "time"

// Limits of background work, in slices a second. One slice is a request of up to SliceBytes.
const (
	// ShareMax is the highest limit: 4096 records, or 64 MiB, a second. At ShareMax nothing is
	// limited.
	ShareMax = 4096
	// ShareMin is always granted: 16 records a second. On a small machine, 64 a second already
	// raise client latency.
	ShareMin = ShareMax / 256
	// SliceBytes is how many bytes one slice covers.
	SliceBytes = 16 << 10
)

const (
	tickInterval = 250 * time.Millisecond // between decisions
	windowTicks  = 40                     // ticks in the trailing window: 10 seconds
	// share when client requests begin, before their latency is known
	initialShare   = ShareMax / 64
	gainPerTickMax = ShareMax / 64 // most slices added in a tick
	// a tick adds at most 1/growth of the share: half a minute from ShareMin to no limit
	growthDivisor = 16
	samplesMin    = 20 // requests needed before a high percentile counts
	// ticks without client requests after which there is no limit
	idleTicksToLiftLimit = 8
)

// A Controller computes the limit of background work from the latencies of client requests. It is
// pure: callers pass in the time. It is not safe for concurrent use.
type Controller struct {
	target         time.Duration
	latencies      latencyWindow
	share          float64
	stalls         int
	nextDecision   time.Duration
	quietTicks     int // ticks since the last client request
	requestsInTick int
	p99            time.Duration // from the last decision
	cuts           uint64
}

// NewController returns a controller without a limit until client requests begin. now is monotonic
// time since any fixed moment.
func NewController(target, now time.Duration) *Controller {
	return &Controller{
		target: target, latencies: latencyWindow{steps: make([]latencyHistogram, windowTicks)},
		share: ShareMax, nextDecision: now + tickInterval, quietTicks: idleTicksToLiftLimit,
	}
}

// Observe notes that a client request has ended, and how long it took.
func (c *Controller) Observe(now, latency time.Duration) {
	c.runDueTicks(now)
	if c.quietTicks >= idleTicksToLiftLimit {
		c.quietTicks, c.share = 0, min(c.share, initialShare)
	}
	c.requestsInTick++
	c.latencies.add(latency)
}

// Stalled notes that the engine starts or stops holding up writes. A stall reduces the share to
// ShareMin at once.
func (c *Controller) Stalled(now time.Duration, begins bool) {
	c.runDueTicks(now)
	if !begins {
		c.stalls = max(0, c.stalls-1)
		return
	}
	c.stalls++
	c.reduceShare(0)
}

// Share returns how many slices background work may use each second, from ShareMin to ShareMax,
// and whether there is a limit at all.
func (c *Controller) Share(now time.Duration) (slices float64, limited bool) {
	c.runDueTicks(now)
	return c.share, c.share < ShareMax
}

// P99 returns the 99th percentile of client latencies at the last decision, at most an eighth too
// high. It is 0 without client requests.
func (c *Controller) P99(now time.Duration) time.Duration {
	c.runDueTicks(now)
	return c.p99
}

// runDueTicks makes all decisions that are due. After a long idle period it catches up on at most
// one window of ticks.
func (c *Controller) runDueTicks(now time.Duration) {
	if late := now - c.nextDecision; late > windowTicks*tickInterval {
		c.nextDecision = now - windowTicks*tickInterval
	}
	for ; c.nextDecision <= now; c.nextDecision += tickInterval {
		c.adjustShare()
	}
}

// adjustShare adapts the share once a tick. The share grows slowly and stops growing when the
// latency reaches half of the target. Probing for the limit would delay some requests each time,
// and a few late requests are enough to raise a high percentile.
func (c *Controller) adjustShare() {
	if c.quietTicks++; c.requestsInTick > 0 {
		c.quietTicks = 0
	}

	c.requestsInTick = 0
	p99, count := c.latencies.quantile(0.99)
	if count > 0 || c.quietTicks >= idleTicksToLiftLimit {
		c.p99 = p99
	}

	switch {
	case c.stalls > 0:
		c.reduceShare(0)
	case count >= samplesMin && p99 > c.target:
		c.reduceShare(0.5)
	case c.quietTicks >= idleTicksToLiftLimit:
		c.share = ShareMax // no client requests to protect
	case p99 > c.target/2: // keep the share, however few samples there are
	default:
		c.share = min(c.share+min(c.share/growthDivisor, gainPerTickMax), ShareMax)
	}
	c.latencies.rotate()
}

// reduceShare reduces the share. It also forgets all latencies, because they were measured with the
// old share.
func (c *Controller) reduceShare(factor float64) {
	if c.share > ShareMin {
		c.cuts++
	}
	c.share = max(c.share*factor, ShareMin)
	c.latencies.reset()
}
