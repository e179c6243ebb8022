package hunt

import (
	"runtime"
	"time"

	"cartwheel/harness/runner/monitor"
)

const (
	capacityPollInterval = 15 * time.Second // between changes of the number of clusters
	clustersMax          = 6
	// Another cluster starts if the idle processor time is this share of what a cluster uses, and
	// this much memory is available. One is given up if the processors were seldom idle: clients
	// keep their rate on a busy machine, so faults and recoveries get ever less of it.
	idleShareToGrow, idleShareToShrink = 0.75, 0.08
	memoryRoom                         = 3 << 30
	// With less idle time no round begins beside the final reads of another. They would take the
	// processors from each other, and gain nothing.
	idleShareToOverlap = 0.5
	// After a measurement without room, so many with room are ignored. A fault that blocks the
	// clients leaves the machine idle only for a while.
	growthCooldownSamples = 3
)

// A clusterCountLimiter decides how many clusters run at a time. It begins with one.
type clusterCountLimiter struct {
	extraClusters  int // than one
	last           monitor.MachineUsage
	measuredAt     time.Time
	growthCooldown int     // see growthCooldownSamples
	busyShare      float64 // of the processors' time, at the last measurement
	// Nodes have been starting since then. They mostly wait, so that time hides what they will use.
	starting bool
}

// measure measures the machine, if that is due.
func (c *clusterCountLimiter) measure() {
	if time.Since(c.measuredAt) >= capacityPollInterval {
		c.measuredAt = time.Now()
		c.adjust(monitor.MeasureMachine(), min(runtime.GOMAXPROCS(0)+1, clustersMax))
	}
}

// hasMemoryForCluster reports whether another cluster fitted at the last measurement, if there was
// one.
func (c *clusterCountLimiter) hasMemoryForCluster() bool {
	return c.last.Total == 0 || c.last.AvailableBytes >= memoryRoom
}

// hasIdleShare reports whether the processors were idle for at least a share of the time, and another
// cluster fitted into memory, at the last measurement.
func (c *clusterCountLimiter) hasIdleShare(share float64) bool {
	return 1-c.busyShare >= share && c.hasMemoryForCluster()
}

func (c *clusterCountLimiter) adjust(now monitor.MachineUsage, most int) {
	before, starting := c.last, c.starting
	c.starting = false
	c.last = now
	idle, known := now.IdleSince(before)
	if !known {
		return
	}

	short := idle < idleShareToShrink || now.AvailableBytes < memoryRoom/2
	if short {
		c.extraClusters = max(0, c.extraClusters-1)
	}

	c.busyShare = 1 - idle
	switch {
	case idle < idleShareToGrow*(1-idle)/float64(1+c.extraClusters) || now.AvailableBytes < memoryRoom:
		c.growthCooldown = growthCooldownSamples
	case starting:
	case c.growthCooldown > 0:
		c.growthCooldown--
	default:
		c.extraClusters = min(most-1, c.extraClusters+1)
	}
}
