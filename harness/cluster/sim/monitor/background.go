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
	idleAfter    = 2 * time.Second // a peer is probed that was not called for so long
	flushDefault = 100 * time.Millisecond
)

// checkProbes wants a call to each peer from time to time, whether it is up or down.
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

// checkSyncs wants buffered writes on disk in time.
func (l *life) checkSyncs() {
	limit := cmp.Or(l.config.FlushAfter, flushDefault)
	for _, e := range l.engines {
		if e.synced < e.writes && l.now-e.dirty > limit+prompt {
			l.violates(buffersAreSynced, "it has not synced a buffered write within %v", limit)
		}
	}
}

// A round is one of anti-entropy.
type round struct {
	peer         *life // nil: there was none
	began        time.Duration
	ours, theirs transition.History
}

// refillsFrom: if a node has nothing of a partition in which a peer has more records, it may take
// its disk for a new one, and refuse reads as after damage.
const refillsFrom = 32

// checkCall judges a call as it begins.
func (l *life) checkCall(c *call, k *link, ofClient bool) {
	switch q := c.asks.(type) {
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

// A pause is what a transfer owes to its rate.
type pause struct {
	until time.Duration
	of    transfer
}

// A transfer copies data for one version. A node breaks it off when it hears of a newer version,
// and again when it may copy for that one.
type transfer struct {
	newest transition.Stamp
	copies uint64 // the id of the version
}

func (l *life) transfer() transfer {
	h := l.layouts()
	return transfer{h.Stamp(), h.Next(l.ID).Sync.ID}
}

// received notes the answer to a call.
func (l *life) received(asks, answer any, k *link) {
	switch a := answer.(type) {
	case *storepb.ReplicaListReply:
		k.listed = l.now
	case *storepb.ReapReply:
		q := asks.(*storepb.ReapRequest)
		if q.GetStep() == storepb.ReapRequest_READY && a.GetWaitsFor() == "" {
			k.ready = cmp.Or(k.ready, q.GetStamp().GetVersion())
		}
	case *storepb.TreeNodesReply:
		k.compared[ring.Partition(asks.(*storepb.TreeNodesRequest).GetPartition())] = l.now
	case *storepb.FetchReply:
		l.checkKept(a)
		size := 0 // half of it, since a node may count bytes in another way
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

// checkDiffers wants anti-entropy to fetch only what differs, which is what hash trees are for.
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

// keysOfRound is how many keys a round repairs at most.
const keysOfRound = 1024

// checkRound wants both nodes to have what either had before, unless the round was disturbed.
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
