package invariant

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// promptLatency is a latency below which a node has no reason to try another peer.
const promptLatency = 200 * time.Millisecond

// A peerCallHistory records a process's calls to one peer. Like the failure detector, it ignores
// gossip and clock queries.
type peerCallHistory struct {
	open         []*peerCall
	lastUsed     time.Duration // when a call last began or ended
	lastListed   time.Duration // when the peer last returned a page of keys
	healthySince time.Duration // since when all calls have succeeded promptly; 0 if the last one did not
	// When the peer last returned its hash tree of each partition.
	treeComparedAt   map[ring.Partition]time.Duration
	reapReadyVersion uint64 // first layout version under which the peer agreed to collect tombstones
	handoff          handoff
	readOnly         bool // the peer has reported a failed disk, and has accepted no probe or write since
}

// A peerCall is an RPC from one node to another.
type peerCall struct {
	to           store.NodeID
	req, answer  any           // answer is nil while the call is open, or if it failed or was slow
	began, ended time.Duration // ended is 0 while the call is open
	refilling    bool          // the peer has promptly said that it is refilling the partition of a read
}

func (ps *processState) callHistoryFor(to store.NodeID) *peerCallHistory {
	if ps.links[to] == nil {
		ps.links[to] = &peerCallHistory{lastUsed: ps.now, treeComparedAt: map[ring.Partition]time.Duration{}}
	}
	return ps.links[to]
}

// isPeerResponsive reports whether all of the process's calls to node n have succeeded promptly
// since before the given time. It then has no reason to avoid n. After a pause, any node may seem
// slow to it, even itself.
func (ps *processState) isPeerResponsive(n store.NodeID, since time.Duration) bool {
	if ps.wasPausedSince(since) {
		return false
	}
	k := ps.links[n]
	return n == ps.ID || k != nil && 0 < k.healthySince && k.healthySince < since &&
		(len(k.open) == 0 || ps.now-k.open[0].began < promptLatency)
}

// beginCall records the start of an outgoing call, and returns a function that records its end.
func (ps *processState) beginCall(ctx context.Context, to store.NodeID, req any) func(answer any, err error) {
	c, k := &peerCall{to: to, req: req}, (*peerCallHistory)(nil)
	ps.runLockedIfAlive(func() {
		k, c.began = ps.callHistoryFor(to), ps.now
		ps.checkOutgoingCall(c, k, store.RequestOf(ctx) != "")
		k.open, k.lastUsed = append(k.open, c), ps.now
		if r := ps.requests[store.RequestOf(ctx)]; r != nil {
			r.calls = append(r.calls, c)
		}
	})

	return func(answer any, err error) {
		if p, ok := answer.(*storepb.PingReply); ok && err == nil && p.GetId() != string(to) {
			err = store.ErrElsewhere
		}
		if a, ok := answer.(*storepb.ReplicaGetReply); ok && a.GetRefill() != nil && err == nil {
			err = errRefilling
		}
		ps.runLockedIfAlive(func() {
			k.open = slices.DeleteFunc(k.open, func(o *peerCall) bool { return o == c })
			c.ended, k.lastUsed = ps.now, ps.now
			if err == nil {
				ps.recordReply(req, answer, k)
			}
			k.trackReadOnly(req, answer, err)
			c.refilling = ps.now-c.began < promptLatency && ps.isRefillRefusal(c, err)
			if err != nil || k.readOnly || ps.now-c.began >= promptLatency {
				k.healthySince = 0
				return
			}
			c.answer, k.healthySince = answer, cmp.Or(k.healthySince, ps.now)
		})
	}
}

// trackReadOnly records whether the peer accepts writes. One that does not may be avoided, although
// it answers reads.
func (k *peerCallHistory) trackReadOnly(req, answer any, err error) {
	switch req.(type) {
	case *storepb.PingRequest, *storepb.ReplicaMergeRequest:
		k.readOnly = k.readOnly && err != nil
	}
	read, _ := answer.(*storepb.ReplicaGetReply)
	if read.GetReadOnly() || err != nil && errors.Is(rpc.Decode(err), store.ErrReadOnly) {
		k.readOnly = true
	}
}

// errRefilling marks the answer of a node that is being refilled. The caller may look for a better
// one.
var errRefilling = errors.New("refilling")

// errRetryAsUnary marks a call that the stream did not handle. It is retried as a unary call.
var errRetryAsUnary = errors.New("no stream")
