package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/internal/storeerror"
)

// localityEvidence has what a history shows about whether get-local reads only the node's own copy.
// A get-local that asks other nodes hides every missing copy, so all claims would seem to hold.
type localityEvidence struct {
	isProven bool // a get-local has answered as no quorum read could
	attempts map[harness.NodeID][]copyAttempt
}

// A copyAttempt is a read of a local copy.
type copyAttempt struct {
	from, to time.Duration
	failure  *harness.Op // nil if it has succeeded
}

func (c *replicasCheck) noteLocality(k *sampledKey) {
	e := &c.locality
	if e.isProven || len(c.faults) == 0 {
		return
	}

	for n, reads := range k.copies {
		for _, r := range reads {
			e.attempts[n] = append(e.attempts[n], copyAttempt{from: r.inv.Time, to: r.end})
			e.isProven = e.isProven || c.isIsolated(n, r.inv.Time, r.end) || c.lagsBehindQuorum(k, r)
		}
	}
	for _, r := range k.failedReads {
		if n := r.inv.Node; len(k.copies[n]) > 0 { // otherwise the key may be the cause
			e.attempts[n] = append(e.attempts[n], copyAttempt{r.inv.Time, r.done.Time, new(*r.done)})
		}
	}
}

// isIsolated reports whether a partition kept a node from all others throughout an interval.
func (s *copySamples) isIsolated(n harness.NodeID, from, to time.Duration) bool {
	return slices.ContainsFunc(s.faults, func(p *faultPeriod) bool {
		reaches := func(peer harness.NodeID) bool {
			if len(p.Links) == 0 {
				return peer != n && p.affects(peer) == p.affects(n)
			}
			return peer != n && !slices.Contains(p.Links, harness.Link{From: peer, To: n})
		}
		return p.verified && p.injected < from && to < p.healed && p.Does(harness.BlocksLinks) &&
			!slices.ContainsFunc(s.nodes, reaches)
	})
}

// lagsBehindQuorum reports whether a copy lacks a write that any ordinary read would have shown.
func (s *copySamples) lagsBehindQuorum(k *sampledKey, read *operation) bool {
	if !forbidsStaleReads(s.terms.Model) || s.terms.Replication.Sloppy {
		return false
	}

	for _, w := range slices.Backward(k.acked) {
		if w.end < read.inv.Time {
			return s.copyLacksWrite(k, read, w)
		}
	}
	return false
}

// localityDoubts returns a doubt if get-local has failed for as long as a node lacked its peers,
// unless other answers prove that it is local.
func (c *replicasCheck) localityDoubts() []string {
	if c.locality.isProven || !c.hasUserClaims() {
		return nil
	}

	for _, n := range slices.Sorted(maps.Keys(c.locality.attempts)) {
		attempts := append([]copyAttempt{{}}, c.locality.attempts[n]...) // the node served when the load began
		slices.SortStableFunc(attempts, func(a, b copyAttempt) int { return cmp.Compare(a.from, b.from) })

		lastSuccess := 0
		for i, a := range attempts {
			if a.failure != nil {
				continue
			}
			if i > lastSuccess+1 {
				if p := c.peerLossBehind(n, attempts[lastSuccess:i+1]); p != nil {
					return []string{fmt.Sprintf("get-local seems to ask other nodes, which would hide a missing copy: "+
						"on %s it failed during fault %s with %q; make it read only the node's own copy, or remove it",
						n, p.ID, attempts[lastSuccess+1].failure.Error)}
				}
			}
			lastSuccess = i
		}
	}
	return nil
}

// peerLossBehind returns a fault that explains a node's failed reads by taking its peers away, or nil.
// attempts are the failures in a row, between two successes.
func (s *copySamples) peerLossBehind(n harness.NodeID, attempts []copyAttempt) *faultPeriod {
	before, first, second, after := attempts[0], attempts[1], attempts[2], attempts[len(attempts)-1]
	if s.states.MayBeDownFromDamage(n) {
		return nil
	}

	mayHarmNode := func(p *faultPeriod) bool {
		if p.Does(harness.BlocksLinks) {
			return slices.ContainsFunc(p.Links, harness.Link.OfClients)
		}
		return p.affects(n) || p.Does(harness.RunsUserCode|harness.ChangesMembers)
	}
	for _, p := range s.faults {
		if !p.verified || first.to < p.from || p.healed < first.from || after.to < p.healed {
			continue
		}

		takesPeers := p.Does(harness.BlocksLinks|harness.KillsNodes|harness.FreezesNodes) && !mayHarmNode(p)
		if p.Does(harness.RunsUserCode) { // it may have stopped the node, unless the node has answered
			takesPeers = first.failure.Answer != nil || storeerror.IsLackOfPeers(first.failure.Error)
		}

		// Any request may fail once, and the sampling then pauses.
		persists := before.from < p.injected || second.failure != nil && second.from < p.healed ||
			nodestate.TimedOut(*first.failure, first.to-first.from)
		hasOtherCause := func(other *faultPeriod) bool {
			return other != p && other.from <= first.to && before.from <= other.to && mayHarmNode(other)
		}
		if takesPeers && persists && !slices.ContainsFunc(s.faults, hasOtherCause) {
			return p
		}
	}
	return nil
}
