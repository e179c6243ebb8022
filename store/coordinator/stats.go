package coordinator

import "sync/atomic"

type counters struct {
	versions [VersionsCounted]atomic.Uint64
	gets, writes, forwarded, refused, failed, hinted, readRepairs, hedged, degraded,
	unsatisfied atomic.Uint64
}

// Stats are counts since New.
type Stats struct {
	Gets        uint64 // reads coordinated here
	Writes      uint64 // puts and deletes coordinated here
	Forwarded   uint64 // writes handed to another coordinator
	Refused     uint64 // requests refused because too many were in flight
	Failed      uint64 // requests that did not reach their quorum
	Hinted      uint64 // hints stored, on this node or another
	ReadRepairs uint64 // replicas updated by read repair
	Hedged      uint64 // hedged reads that had to ask the owners they first skipped
	Degraded    uint64 // requests that needed fallback nodes to reach their quorum
	Unsatisfied uint64 // session reads that failed to reach their floor
	InFlight    uint64 // current requests, including those with only background work left

	// successful gets by the number of siblings returned; the last entry includes higher numbers
	Versions [VersionsCounted]uint64
}

// VersionsCounted is the size of the histogram of siblings per get (paper, section 6.3).
const VersionsCounted = 6

// Stats returns the counts.
func (c *Coordinator) Stats() Stats {
	c.mu.Lock()
	inFlight := c.inFlight
	c.mu.Unlock()

	s := &c.stats
	var versions [VersionsCounted]uint64
	for i := range versions {
		versions[i] = s.versions[i].Load()
	}

	return Stats{
		Versions:    versions,
		Gets:        s.gets.Load(),
		Writes:      s.writes.Load(),
		Forwarded:   s.forwarded.Load(),
		Refused:     s.refused.Load(),
		Failed:      s.failed.Load(),
		Hinted:      s.hinted.Load(),
		ReadRepairs: s.readRepairs.Load(),
		Hedged:      s.hedged.Load(),
		Degraded:    s.degraded.Load(),
		Unsatisfied: s.unsatisfied.Load(),
		InFlight:    uint64(inFlight),
	}
}
