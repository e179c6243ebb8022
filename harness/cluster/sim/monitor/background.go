package monitor

import (
	"cmp"
	"maps"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storepb"
)

const (
	idleAfter    = 2 * time.Second // a peer is probed after this long without a call
	flushDefault = 100 * time.Millisecond
)

// checkProbes verifies that the node calls each peer regularly, whether the peer is up or down.
func (l *life) checkProbes() {
	h := l.layouts()
	maps.DeleteFunc(l.links, func(n store.NodeID, _ *link) bool {
		_, is := h.Member(n)
		return !is
	})
	for _, m := range h.Members() {
		if k := l.link(m.ID); m.ID != l.ID && len(k.open) == 0 && l.now-k.used > 2*idleAfter {
			l.violates(peersStayInTouch, "it has not probed %s for %v", m.ID, 2*idleAfter)
		}
	}
}

// checkSyncs verifies that buffered writes are synced within the configured time.
func (l *life) checkSyncs() {
	limit := cmp.Or(l.config.FlushAfter, flushDefault)
	for _, e := range l.engines {
		if e.synced < e.writes && l.now-e.dirty > limit+prompt {
			l.violates(buffersAreSynced, "it has not synced a buffered write within %v", limit)
		}
	}
}

// A round is one anti-entropy exchange with a peer.
type round struct {
	peer         *life // nil before the first round
	began        time.Duration
	ours, theirs transition.History
}

// refillsFrom is a number of records. If a node has an empty partition for which a peer has more
// than this, the node may conclude that its disk is new, and refuse reads as it does after
// corruption.
const refillsFrom = 32

// checkCall checks an outgoing call when it begins.
func (l *life) checkCall(c *call, k *link, ofClient bool) {
	switch q := c.req.(type) {
	case *storepb.FetchRequest:
		if l.now < l.pause.until && l.pause.of == l.transfer() {
			l.violates(limitsHold, "it copies more than %d bytes a second",
				l.config.TransferRateBytes)
		}
	case *storepb.ReplicaGetRequest:
		if !ofClient {
			l.checkDiffers(store.Key(q.GetKey()), l.round)
		}
	case *storepb.TreeLeavesRequest:
		k.handoff.repairs = q
	case *storepb.ReplicaMergeRequest:
		if l.checkFormat(q.GetState()); !ofClient {
			l.checkDelivery(c, q, &k.handoff)
		}
	case *storepb.ReapRequest:
		l.checkCollector(q, k)
	case *storepb.TreeNodesRequest:
		p := ring.Partition(q.GetPartition())
		if peer := l.lives[c.to]; peer != nil && l.sizes[p] == 0 && peer.sizes[p] > refillsFrom {
			l.refills, l.damage = true, true
		}
	case *storepb.TreeRootsRequest:
		l.checkRound(l.round)
		k.handoff.repairs = nil
		if peer := l.lives[c.to]; peer != nil {
			l.round = round{peer, l.now, l.layouts(), peer.layouts()}
		}
	}
}

// A pause is the time until which a transfer must wait to stay within its rate limit.
type pause struct {
	until time.Duration
	of    transfer
}

// A transfer identifies the copying of data for one layout version. A node restarts its transfer
// when it learns of a newer version, and again when it may start copying for that version.
type transfer struct {
	newest transition.Stamp
	copies uint64 // the id of the version
}

func (l *life) transfer() transfer {
	h := l.layouts()
	return transfer{h.Stamp(), h.Next(l.ID).Sync.ID}
}

// received records the reply to an outgoing call.
func (l *life) received(req, answer any, k *link) {
	switch a := answer.(type) {
	case *storepb.ReplicaListReply:
		k.listed = l.now
	case *storepb.ReapReply:
		q := req.(*storepb.ReapRequest)
		if q.GetStep() == storepb.ReapRequest_READY && a.GetWaitsFor() == "" {
			k.ready = cmp.Or(k.ready, q.GetStamp().GetVersion())
		}
	case *storepb.TreeNodesReply:
		k.compared[ring.Partition(req.(*storepb.TreeNodesRequest).GetPartition())] = l.now
	case *storepb.FetchReply:
		l.checkKept(a)
		size := 0 // count only half, since the node may measure sizes differently
		for _, state := range a.GetStates() {
			size += len(state) / 2
		}
		if rate := l.config.TransferRateBytes; rate > 0 && l.well() && !l.damage {
			l.pause = pause{
				l.now + time.Duration(size)*time.Second/time.Duration(rate),
				l.transfer(),
			}
		}
	}
}

// checkDiffers verifies that anti-entropy fetches only keys that differ, which is the purpose of
// hash trees.
func (l *life) checkDiffers(key store.Key, r round) {
	if r.peer == nil || l.damage || l.config.TombstoneInterval > 0 {
		return
	}
	ours, theirs := l.copies[key][""], r.peer.copies[key][""]
	if ours.certain() && theirs.certain() && max(ours.since, theirs.since) < r.began-time.Second &&
		ours.Set.Equal(theirs.Set) {
		l.violates(repairsNeedDifferences, "it repairs %v, which is the same on %s", ours, r.peer.ID)
	}
}

// keysOfRound is the maximum number of keys that one round repairs.
const keysOfRound = 1024

// checkRound verifies that after an undisturbed round, both nodes have every record that either
// had before.
func (l *life) checkRound(r round) {
	if r.peer == nil || !l.well() || !r.peer.well() || !l.trusts(r.peer.ID, r.began) ||
		!l.steady(r.ours) || !r.peer.steady(r.theirs) || r.ours.Stamp() != r.theirs.Stamp() ||
		len(l.keys) > keysOfRound {
		return
	}
	for from, to := range map[*life]*life{l: r.peer, r.peer: l} {
		for c := range from.records(r.began - prompt) {
			if r.ours.Owns(from.ID, c.Partition) && r.ours.Owns(to.ID, c.Partition) &&
				l.lacks(to.ID, c) {
				l.violates(antiEntropyRepairs, "its round of anti-entropy with %s left key %q different",
					r.peer.ID, c.Key)
			}
		}
	}
}
