package detector

import (
	"maps"
	"slices"
	"time"

	"cartwheel/store"
)

// A tracker is the state machine of a Detector. Its callers pass in the time, from a monotonic
// clock.
type tracker struct {
	failures int           // consecutive failures that bring a peer down
	probe    time.Duration // between probes of a peer that is down
	idle     time.Duration // silence after which a peer that is up is probed
	stall    time.Duration // a longer gap between beats proves that this node was stopped
	jitter   func(n store.NodeID, attempt uint64) time.Duration

	names        []store.NodeID // sorted
	peers        map[store.NodeID]*peer
	lastBeat     time.Duration
	forgiveUntil time.Duration
}

// A peer is what this node believes about another.
type peer struct {
	down     bool
	failures int           // in a row
	due      time.Duration // time of the next probe
	probing  bool          // a probe is under way
	attempt  uint64        // probes sent so far
	jitter   time.Duration // added to the time of the next probe
}

// newTracker returns a tracker that believes all peers to be up.
func newTracker(o Options, now time.Duration, jitter func(store.NodeID,
	uint64) time.Duration,
) *tracker {
	t := &tracker{
		failures: o.Failures, probe: o.ProbeInterval, idle: o.IdleInterval, stall: o.ProbeInterval,
		jitter: jitter, peers: map[store.NodeID]*peer{}, lastBeat: now,
	}
	t.watch(o.Self, o.Peers, now)
	return t
}

// watch replaces the set of peers, without self. Peers that stay keep their state.
func (t *tracker) watch(self store.NodeID, nodes []store.NodeID, now time.Duration) {
	peers := map[store.NodeID]*peer{}
	for _, n := range nodes {
		if n == self {
			continue
		}
		if peers[n] = t.peers[n]; peers[n] == nil {
			jitter := t.jitter(n, 0)
			peers[n] = &peer{due: now + t.idle + jitter, jitter: jitter}
		}
	}
	t.peers, t.names = peers, slices.Sorted(maps.Keys(peers))
}

// succeeded notes an answer, and reports whether the peer came up.
func (t *tracker) succeeded(n store.NodeID, now time.Duration) (cameUp bool) {
	p := t.peers[n]
	if p == nil {
		return false
	}
	cameUp = p.down
	p.down, p.failures = false, 0
	p.due = now + t.idle + p.jitter
	return cameUp
}

// failed notes a request without an answer, and reports whether the peer went down.
func (t *tracker) failed(n store.NodeID, now time.Duration) (wentDown bool) {
	p := t.peers[n]
	// After this node was paused, its requests time out before the next beat detects the pause. So
	// check for the gap here too.
	if p == nil || now < t.forgiveUntil || now-t.lastBeat > t.stall {
		return false
	}
	p.failures++
	if p.down {
		return false
	}
	if p.failures < t.failures {
		p.due = min(p.due, now) // suspected: probe at the next beat
		return false
	}
	p.down = true
	p.due = now + t.probe + p.jitter
	return true
}

// beat is called at regular intervals. It returns the peers to probe now, sorted. If this node was
// stopped since the last beat it also returns for how long.
func (t *tracker) beat(now time.Duration) (probes []store.NodeID, stalled time.Duration) {
	if gap := now - t.lastBeat; gap > t.stall {
		stalled = gap
		t.forgiveUntil = now + t.probe
	}
	t.lastBeat = now
	for _, n := range t.names {
		p := t.peers[n]
		if p.probing || now < p.due {
			continue
		}
		p.probing = true
		p.attempt++
		p.jitter = t.jitter(n, p.attempt)
		p.due = now + t.probe + p.jitter
		probes = append(probes, n)
	}
	return probes, stalled
}

// probed notes that a probe has ended. Call it after succeeded or failed.
func (t *tracker) probed(n store.NodeID) {
	if p := t.peers[n]; p != nil {
		p.probing = false
	}
}

// up reports whether the peer is believed to be up. It is false for nodes that are not peers.
func (t *tracker) up(n store.NodeID) bool {
	p := t.peers[n]
	return p != nil && !p.down
}
