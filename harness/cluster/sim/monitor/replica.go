package monitor

import (
	"errors"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// served judges a call that a node has served.
func (l *life) served(v *servedCall) {
	if l.over() {
		return
	}
	l.checkLayouts()
	switch {
	case v.request != nil:
		l.coordinated(v)
	case v.err != nil:
		l.refused(v)
	default:
		l.answered(v)
	}
}

// stamped are the requests of nodes that go by a layout.
type stamped interface{ GetStamp() *storepb.Stamp }

// refused wants a cause for an error. Only operators send wrong requests, or damaged archives.
func (l *life) refused(v *servedCall) {
	if !l.well() || v.late || v.method == "Restore" && errors.Is(v.err, store.ErrCorrupt) {
		return
	}
	wrong := status.Code(v.err) == codes.Internal
	if s, ofPeer := v.asks.(stamped); ofPeer {
		h, stamp := l.layouts(), s.GetStamp()
		agree := h.Stamp() == v.knew.Stamp() && h.Stamp().ID == stamp.GetId() &&
			member(h, l.ID) && member(h, store.NodeID(stamp.GetFrom()))
		if q, is := v.asks.(*storepb.ReplicaMergeRequest); is && q.GetHintFor() == "" {
			agree = v.knew.Joined() && !h.Fenced(store.NodeID(stamp.GetFrom())) // also if it leaves
		}
		wrong = wrong || errors.Is(v.err, store.ErrInvalid) ||
			agree && errors.Is(v.err, store.ErrNotMember) ||
			l.config.HintSizeBytesMax == 0 && errors.Is(v.err, store.ErrOverloaded) ||
			member(h, l.ID) && serves(h, stamp) && stamp.GetSwept() == 0 && v.method != "Reap" &&
				errors.Is(v.err, store.ErrWrongRing)
	}
	if wrong {
		l.violates(availableWhenReachable, "%s failed on a sound disk: %v", v.method, v.err)
	}
}

func (l *life) answered(v *servedCall) {
	if s, ofPeer := v.asks.(stamped); ofPeer && v.knew.Joined() {
		from, number := store.NodeID(s.GetStamp().GetFrom()), s.GetStamp().GetVersion()
		if !serves(v.knew, s.GetStamp()) && !serves(l.layouts(), s.GetStamp()) ||
			v.knew.Fenced(from) {
			l.violates(oldLayoutsAreFenced, "it served %s of %s under version %d, which is over",
				v.method, from, number)
		}
	}
	switch q := v.asks.(type) {
	case *storepb.ReplicaMergeRequest:
		l.merged(v, q)
	case *storepb.HandOverRequest:
		for _, s := range q.GetStates() {
			l.stored(s.GetKey(), "", s.GetState(), true)
		}
	case *storepb.ReplicaGetRequest:
		if key := store.Key(q.GetKey()); v.knew.Joined() {
			l.checkReadable(v, v.knew.Newest().Layout.Partition(key), key)
		}
		l.checkRecalled(v, q, v.answer.(*storepb.ReplicaGetReply).GetState())
		l.checkRestored(store.Key(q.GetKey()), v.answer.(*storepb.ReplicaGetReply).GetState())
		for _, c := range l.copies[store.Key(q.GetKey())] {
			if c.Target == "" || l.well() { // a node does not count a hint whose write has failed
				l.shows(v, c, v.answer.(*storepb.ReplicaGetReply).GetState())
			}
		}
	case *storepb.FetchRequest:
		l.fetched(v, q, v.answer.(*storepb.FetchReply))
	case *storepb.TreeLeavesRequest:
		l.listed(v, q, v.answer.(*storepb.TreeLeavesReply))
	case *storepb.ReplicaListRequest:
		l.checkPage(v, q, v.answer.(*storepb.ReplicaListReply))
	case *storepb.ListRequest:
		l.checkListing(v, string(q.GetPrefix()))
	case *storepb.StageRequest:
		l.checkPlan(v, rpc.PlanOf(v.answer.(*storepb.PlanReply)))
	case *storepb.ReapRequest:
		l.reaped(v, q, v.answer.(*storepb.ReapReply))
		l.checkRetired(v, q, v.answer.(*storepb.ReapReply))
	case *storepb.MembersRequest:
		m := rpc.MembersOf(v.answer.(*storepb.MembersReply))
		l.checkPending(m)
		l.checkOwns(v, m)
	case *storepb.DrainRequest:
		l.draining = !q.GetUndo()
		l.checkNotice(v)
	case *storepb.StatusRequest:
		l.told(rpc.StatusOf(v.answer.(*storepb.StatusReply)))
		l.checkNotice(v)
	}
}

// decoded returns no versions for bytes that are wrong, which their receiver will say.
func decoded(state []byte) version.Set {
	s, _ := version.DecodeSet(state)
	return s
}

// merged judges a write of another node. That of a client must not wait for background work.
func (l *life) merged(v *servedCall, q *storepb.ReplicaMergeRequest) {
	l.stored(q.GetKey(), q.GetHintFor(), q.GetState(), !q.GetBuffered())
	if to := q.GetHintFor(); to != "" && to != string(l.ID) && !v.knew.Stays(l.ID) {
		l.violates(handoffBeforeDelete, "it takes a hint although it is leaving")
	}
	if v.ofClient && l.well() && !l.damage && l.now-v.began > prompt {
		l.violates(availableWhenReachable, "it let a client's write wait for %v", l.now-v.began)
	}
}

// fetched wants the records that were asked for.
func (l *life) fetched(v *servedCall, q *storepb.FetchRequest, a *storepb.FetchReply) {
	l.checkFetched(v, q, a)
	for i, state := range a.GetStates() {
		l.shows(v, l.copies[store.Key(q.GetKeys()[i])][""], state)
	}
}

// stored wants on the disk what a node has acknowledged.
func (l *life) stored(name []byte, hintFor string, state []byte, durable bool) {
	key, target := store.Key(name), store.NodeID(hintFor)
	if target == l.ID {
		target = ""
	}
	if !l.damaged && !l.covers(key, l.copies[key][target].events(durable), decoded(state)) {
		l.violates(durableAcks, "it acknowledged versions of key %q that are not on its disk", key)
	}
}

// shows wants in an answer a copy that the node had during all of the call.
func (l *life) shows(v *servedCall, c *held, state []byte) {
	if c.certain() && c.since < v.began && !l.covers(c.Key, decoded(state).Vector, c.Set) {
		l.violates(answersMatchDisk, "its answer to %s lacks versions of %v", v.method, c)
	}
}

// listed wants a leaf for each record between the begin and the end of a page.
func (l *life) listed(v *servedCall, q *storepb.TreeLeavesRequest, a *storepb.TreeLeavesReply) {
	after, last := merkle.Leaf{Key: store.Key(q.GetAfter())}, merkle.Leaf{}
	has := map[store.Key]bool{}
	for _, leaf := range a.GetLeaves() {
		last.Key = store.Key(leaf.GetKey())
		has[last.Key] = true
	}
	for c := range l.records(v.began) {
		leaf := merkle.Leaf{Key: c.Key}
		if uint32(c.Partition) == q.GetPartition() && !has[c.Key] &&
			slices.Contains(q.GetSegments(), uint32(merkle.SegmentOf(c.Key))) &&
			(after.Key == "" || leaf.Compare(after) > 0) &&
			(!a.GetMore() || leaf.Compare(last) < 0) {
			l.violates(answersMatchDisk, "the leaves of its hash tree lack %v", c)
		}
	}
}
