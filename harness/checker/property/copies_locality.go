package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/history/timeline"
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
	return slices.ContainsFunc(s.partitions, func(cut timeline.Span) bool {
		reaches := func(peer harness.NodeID) bool {
			if len(cut.Links) == 0 {
				return peer != n && cut.Hits(peer) == cut.Hits(n)
			}
			return peer != n && !slices.Contains(cut.Links, harness.Link{From: peer, To: n})
		}
		return cut.From < from && to < cut.To && !slices.ContainsFunc(s.nodes, reaches)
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
func (s *copySamples) peerLossBehind(n harness.NodeID, attempts []copyAttempt) *harness.Fault {
	before, first, second, after := attempts[0], attempts[1], attempts[2], attempts[len(attempts)-1]
	if s.states.MayBeDownFromDamage(n) {
		return nil
	}

	mayHarmNode := func(f *harness.Fault) bool {
		if f.Does(harness.BlocksLinks) {
			return slices.ContainsFunc(f.Links, harness.Link.OfClients)
		}
		return timeline.Span{Fault: f}.Hits(n) || f.Does(harness.RunsUserCode|harness.ChangesMembers)
	}
	for _, w := range s.faults {
		if !w.IsVerified() || first.to < w.Begun || w.Healing < first.from || after.to < w.Healing {
			continue
		}

		f := &w.Fault
		takesPeers := f.Does(harness.BlocksLinks|harness.KillsNodes|harness.FreezesNodes) && !mayHarmNode(f)
		if f.Does(harness.RunsUserCode) { // it may have stopped the node, unless the node has answered
			takesPeers = first.failure.Answer != nil || storeerror.IsLackOfPeers(first.failure.Error)
		}

		// Any request may fail once, and the sampling then pauses.
		persists := before.from < w.InjectionEnded || second.failure != nil && second.from < w.Healing ||
			nodestate.TimedOut(*first.failure, first.to-first.from)
		isOtherCause := func(other timeline.Span) bool { return other.ID != f.ID && mayHarmNode(other.Fault) }
		active := s.faults.Spans().Between(before.from, first.to)
		if takesPeers && persists && !slices.ContainsFunc(active, isOtherCause) {
			return f
		}
	}
	return nil
}
