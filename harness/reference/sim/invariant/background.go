package invariant

import (
	"cmp"
	"maps"
	"time"

	"cartwheel/store"
	"cartwheel/store/repair"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storepb"
)

const (
	probeAfterIdle = 2 * time.Second // a peer is probed after this long without a call
	flushDefault   = 100 * time.Millisecond
)

// checkPeersCalledRegularly verifies that the node calls each peer regularly, whether the peer is
// up or down.
func (ps *processState) checkPeersCalledRegularly() {
	h := ps.layouts()
	maps.DeleteFunc(ps.links, func(n store.NodeID, _ *peerCallHistory) bool {
		_, ok := h.Member(n)
		return !ok
	})
	for _, m := range h.Members() {
		k := ps.callHistoryFor(m.ID)
		if m.ID != ps.ID && len(k.open) == 0 && ps.runTimeSince(k.lastUsed) > 2*probeAfterIdle {
			ps.recordViolation(peersStayInTouch, "it has not probed %s for %v", m.ID, 2*probeAfterIdle)
		}
	}
}

// checkSyncDeadline verifies that buffered writes are synced within the configured time.
func (ps *processState) checkSyncDeadline() {
	limit := cmp.Or(ps.config.FlushAfter, flushDefault)
	for _, e := range ps.engines {
		if e.synced < e.writes && ps.runTimeSince(e.dirtySince) > limit+promptLatency {
			ps.recordViolation(buffersAreSynced, "it has not synced a buffered write within %v", limit)
		}
	}
}

// An antiEntropyRound is one anti-entropy exchange with a peer.
type antiEntropyRound struct {
	peer         *processState // nil before the first round
	began        time.Duration
	ours, theirs transition.History
}

// checkOutgoingCall checks an outgoing call when it begins.
func (ps *processState) checkOutgoingCall(c *peerCall, k *peerCallHistory, ofClient bool) {
	switch q := c.req.(type) {
	case *storepb.FetchRequest:
		if ps.now < ps.pause.until && ps.pause.of == ps.currentTransfer() {
			ps.recordViolation(limitsHold, "it copies more than %d bytes a second", ps.config.TransferRateBytes)
		}
	case *storepb.ReplicaGetRequest:
		if !ofClient {
			ps.checkFetchedKeyDiffers(store.Key(q.GetKey()), ps.round)
		}
	case *storepb.TreeLeavesRequest:
		k.handoff.lastLeavesRequest = q
	case *storepb.ReplicaMergeRequest:
		if ps.checkCompatibleFormat(q.GetState()); !ofClient {
			ps.checkHintRateLimit(c, q, &k.handoff)
		}
	case *storepb.ReapRequest:
		ps.checkReapOrder(q, k)
	case *storepb.TreeRootsRequest:
		ps.checkRoundConverged(ps.round)
		k.handoff.lastLeavesRequest = nil
		if peer := ps.processes[c.to]; peer != nil {
			ps.round = antiEntropyRound{peer, ps.now, ps.layouts(), peer.layouts()}
		}
	}
}

// A rateLimitPause is the time until which a transfer must wait to stay within its rate limit.
type rateLimitPause struct {
	until time.Duration
	of    transferID
}

// A transferID identifies the copying of data for one layout version. A node restarts its transfer
// when it learns of a newer version, and again when it may start copying for that version.
type transferID struct {
	newest        transition.Stamp
	syncVersionID uint64 // the id of the version
}

func (ps *processState) currentTransfer() transferID {
	h := ps.layouts()
	return transferID{h.Stamp(), h.Next(ps.ID).Sync.ID}
}

// recordReply records the reply to an outgoing call.
func (ps *processState) recordReply(req, answer any, k *peerCallHistory) {
	switch a := answer.(type) {
	case *storepb.ReplicaListReply:
		k.lastListed = ps.now
	case *storepb.ReapReply:
		q := req.(*storepb.ReapRequest)
		if q.GetStep() == storepb.ReapRequest_READY && a.GetWaitsFor() == "" {
			k.reapReadyVersion = cmp.Or(k.reapReadyVersion, q.GetStamp().GetVersion())
		}
	case *storepb.TreeNodesReply:
		k.treeComparedAt[ring.Partition(req.(*storepb.TreeNodesRequest).GetPartition())] = ps.now
	case *storepb.FetchReply:
		ps.checkPrunedEntriesStored(a)
		size := 0 // count only half, since the node may measure sizes differently
		for _, state := range a.GetStates() {
			size += len(state) / 2
		}
		if rate := ps.config.TransferRateBytes; rate > 0 && ps.isHealthy() && !ps.anyDiskDamaged {
			ps.pause = rateLimitPause{
				ps.now + time.Duration(size)*time.Second/time.Duration(rate),
				ps.currentTransfer(),
			}
		}
	}
}

// checkFetchedKeyDiffers verifies that anti-entropy fetches only keys that differ, which is the
// purpose of hash trees.
func (ps *processState) checkFetchedKeyDiffers(key store.Key, r antiEntropyRound) {
	if r.peer == nil || ps.anyDiskDamaged || ps.config.TombstoneInterval > 0 {
		return
	}
	ours, theirs := ps.copies[key][""], r.peer.copies[key][""]
	if ours.mustExist() && theirs.mustExist() && max(ours.since, theirs.since) < r.began-time.Second &&
		ours.Set.Equal(theirs.Set) {
		ps.recordViolation(repairsNeedDifferences, "it repairs %v, which is the same on %s", ours, r.peer.ID)
	}
}

// repairsPerRoundMax returns the maximum number of keys that one round repairs.
func (m *Monitor) repairsPerRoundMax() int {
	const usual = 1024
	return min(usual, repair.PagesPerRound*cmp.Or(m.config.BatchKeys, usual))
}

// checkRoundConverged verifies that after an undisturbed round, both nodes have every record that
// either had before.
func (ps *processState) checkRoundConverged(r antiEntropyRound) {
	if r.peer == nil || !ps.isHealthy() || !r.peer.isHealthy() || !ps.isPeerResponsive(r.peer.ID, r.began) ||
		!ps.isInStableLayout(r.ours) || !r.peer.isInStableLayout(r.theirs) ||
		r.ours.Stamp() != r.theirs.Stamp() || len(ps.keys) > ps.repairsPerRoundMax() {
		return
	}
	for from, to := range map[*processState]*processState{ps: r.peer, r.peer: ps} {
		for c := range from.recordsHeldBefore(r.began - promptLatency) {
			if r.ours.Owns(from.ID, c.Partition) && r.ours.Owns(to.ID, c.Partition) && ps.lacksVersions(to.ID, c) {
				ps.recordViolation(antiEntropyRepairs, "its round of anti-entropy with %s left key %q different",
					r.peer.ID, c.Key)
			}
		}
	}
}
