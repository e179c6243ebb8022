package hunt

import (
	"runtime"
	"time"

	"cartwheel/harness/runner/monitor"
)

// A run mostly waits: for the store to detect a fault, to recover, and to settle. So several
// clusters share the processors, by one rule. A further cluster may run if the processors have been
// idle for half of what a cluster uses. If that spoils a run, one cluster fewer runs for the rest
// of the hunt.

const (
	// Clusters are often idle at the same time by chance. So once there is one for each core, a
	// further one needs a longer measurement.
	shortMeasurement, longMeasurement = 5 * time.Second, 20 * time.Second

	clustersPerCore, clustersMax = 2, 6
	idleShareToGrow              = 0.5     // of what one cluster uses
	memoryRoom                   = 3 << 30 // bytes that must be available for a further cluster
)

// A clusterLimit decides how many clusters run at a time.
type clusterLimit struct {
	now, most  int
	last       monitor.MachineUsage
	measuredAt time.Time
}

// newClusterLimit returns a limit that begins with one cluster, or that stays at the user's number.
func newClusterLimit(fixed int) clusterLimit {
	if fixed > 0 {
		return clusterLimit{now: fixed, most: fixed}
	}
	return clusterLimit{now: 1, most: min(clustersPerCore*runtime.GOMAXPROCS(0), clustersMax)}
}

// update measures the machine, if that is due. A measurement counts only if all allowed clusters
// were running, and none was starting: nodes that start mostly wait, which hides what they will
// use.
func (c *clusterLimit) update(isRepresentative bool) {
	length := shortMeasurement
	if c.now >= runtime.GOMAXPROCS(0) {
		length = longMeasurement
	}

	if !isRepresentative {
		c.last, c.measuredAt = monitor.MeasureMachine(), time.Now()
	} else if time.Since(c.measuredAt) >= length {
		c.measuredAt = time.Now()
		c.adjust(monitor.MeasureMachine())
	}
}

func (c *clusterLimit) adjust(usage monitor.MachineUsage) {
	idle, isKnown := usage.IdleSince(c.last)
	c.last = usage
	if isKnown && idle >= idleShareToGrow*(1-idle)/float64(c.now) && c.hasMemoryForCluster() {
		c.now = min(c.now+1, c.most)
	}
}

// lower takes one cluster away for good.
func (c *clusterLimit) lower() {
	c.now = max(1, c.now-1)
	c.most = c.now
}

// hasMemoryForCluster reports whether another cluster fitted at the last measurement, if there was
// one.
func (c *clusterLimit) hasMemoryForCluster() bool {
	return c.last.Total == 0 || c.last.AvailableBytes >= memoryRoom
}
