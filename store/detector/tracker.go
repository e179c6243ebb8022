package detector

import (
	"maps"
	"slices"
	"time"

	"cartwheel/store"
)

// A peerTracker is the state machine of a Detector. Its callers pass in the time, from a monotonic
// clock.
type peerTracker struct {
	failureThreshold int           // consecutive failures that bring a peer down
	probeInterval    time.Duration // between probes of a peer that is down
	idleTimeout      time.Duration // silence after which a peer that is up is probed
	stallThreshold   time.Duration // a longer gap between beats proves that this node was stopped
	jitter           func(n store.NodeID, attempt uint64) time.Duration

	names        []store.NodeID // sorted
	peers        map[store.NodeID]*peerState
	lastTick     time.Duration
	forgiveUntil time.Duration
}

// A peerState is what this node believes about another.
type peerState struct {
	down      bool
	readOnly  bool // its last failure was an answer: its disk accepts no writes
	failures  int  // in a row
	nextProbe time.Duration
	probing   bool          // a probe is under way
	attempt   uint64        // probes sent so far
	jitter    time.Duration // added to the time of the next probe
}

// newPeerTracker returns a tracker that believes all peers to be up.
func newPeerTracker(o Options, now time.Duration, jitter func(store.NodeID, uint64) time.Duration) *peerTracker {
	t := &peerTracker{
		failureThreshold: o.Failures,
		probeInterval:    o.ProbeInterval,
		idleTimeout:      o.IdleInterval,
		stallThreshold:   o.ProbeInterval,
		jitter:           jitter,
		peers:            map[store.NodeID]*peerState{},
		lastTick:         now,
	}
	t.setPeers(o.Self, o.Peers, now)
	return t
}

// setPeers replaces the set of peers, without self. Peers that stay keep their state.
func (t *peerTracker) setPeers(self store.NodeID, nodes []store.NodeID, now time.Duration) {
	peers := map[store.NodeID]*peerState{}
	for _, n := range nodes {
		if n == self {
			continue
		}
		if peers[n] = t.peers[n]; peers[n] == nil {
			jitter := t.jitter(n, 0)
			peers[n] = &peerState{nextProbe: now + t.idleTimeout + jitter, jitter: jitter}
		}
	}
	t.peers, t.names = peers, slices.Sorted(maps.Keys(peers))
}

// recordSuccess notes an answer, and reports whether the peer came up.
func (t *peerTracker) recordSuccess(n store.NodeID, now time.Duration) (cameUp bool) {
	p := t.peers[n]
	if p == nil {
		return false
	}
	cameUp = p.down
	p.down, p.failures = false, 0
	p.nextProbe = now + t.idleTimeout + p.jitter
	return cameUp
}

// recordFailure notes a request without an answer, and reports whether the peer went down.
func (t *peerTracker) recordFailure(n store.NodeID, now time.Duration) (wentDown bool) {
	p := t.peers[n]
	// After this node was paused, its requests time out before the next beat detects the pause. So
	// check for the gap here too.
	if p == nil || now < t.forgiveUntil || now-t.lastTick > t.stallThreshold {
		return false
	}

	p.failures++
	if p.down {
		return false
	}
	if p.failures < t.failureThreshold && !p.readOnly {
		p.nextProbe = min(p.nextProbe, now) // suspected: probe at the next beat
		return false
	}

	p.down = true
	p.nextProbe = now + t.probeInterval + p.jitter
	return true
}

// tick is called at regular intervals. It returns the peers to probe now, sorted. If this node was
// stopped since the last beat it also returns for how long.
func (t *peerTracker) tick(now time.Duration) (probes []store.NodeID, stalled time.Duration) {
	if gap := now - t.lastTick; gap > t.stallThreshold {
		stalled = gap
		t.forgiveUntil = now + t.probeInterval
	}

	t.lastTick = now
	for _, n := range t.names {
		p := t.peers[n]
		if p.probing || now < p.nextProbe {
			continue
		}
		p.probing = true
		p.attempt++
		p.jitter = t.jitter(n, p.attempt)
		p.nextProbe = now + t.probeInterval + p.jitter
		probes = append(probes, n)
	}
	return probes, stalled
}

// endProbe notes that a probe has ended. Call it after recordSuccess or recordFailure.
func (t *peerTracker) endProbe(n store.NodeID) {
	if p := t.peers[n]; p != nil {
		p.probing = false
	}
}

// setReadOnly notes whether a peer's last failure was only that it accepts no writes.
func (t *peerTracker) setReadOnly(n store.NodeID, readOnly bool) {
	if p := t.peers[n]; p != nil {
		p.readOnly = readOnly
	}
}

// isReadable reports whether the peer is up, or is down only because it accepts no writes.
func (t *peerTracker) isReadable(n store.NodeID) bool {
	p := t.peers[n]
	return p != nil && (!p.down || p.readOnly)
}

// isUp reports whether the peer is believed to be up. It is false for nodes that are not peers.
func (t *peerTracker) isUp(n store.NodeID) bool {
	p := t.peers[n]
	return p != nil && !p.down
}
