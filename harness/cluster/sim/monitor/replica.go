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

// served checks an incoming call after the node has handled it.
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

// stamped is implemented by the requests between nodes, which carry a layout stamp.
type stamped interface{ GetStamp() *storepb.Stamp }

// refused verifies that an error has a legitimate cause. Only operators send invalid requests or
// corrupted archives.
func (l *life) refused(v *servedCall) {
	if !l.well() || v.late || v.method == "Restore" && errors.Is(v.err, store.ErrCorrupt) {
		return
	}
	wrong := status.Code(v.err) == codes.Internal
	if s, ofPeer := v.req.(stamped); ofPeer {
		h, stamp := l.layouts(), s.GetStamp()
		agree := h.Stamp() == v.knew.Stamp() && h.Stamp().ID == stamp.GetId() &&
			member(h, l.ID) && member(h, store.NodeID(stamp.GetFrom()))
		if q, is := v.req.(*storepb.ReplicaMergeRequest); is && q.GetHintFor() == "" {
			// Even a leaving node must accept it.
			agree = v.knew.Joined() && !h.Fenced(store.NodeID(stamp.GetFrom()))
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
	if s, ofPeer := v.req.(stamped); ofPeer && v.knew.Joined() {
		from, number := store.NodeID(s.GetStamp().GetFrom()), s.GetStamp().GetVersion()
		if !serves(v.knew, s.GetStamp()) && !serves(l.layouts(), s.GetStamp()) ||
			v.knew.Fenced(from) {
			l.violates(oldLayoutsAreFenced, "it served %s of %s under version %d, which is over",
				v.method, from, number)
		}
	}
	switch q := v.req.(type) {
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
			if c.Target == "" || l.well() { // after a disk fault, the node may ignore a hint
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
		l.checkStatus(rpc.StatusOf(v.answer.(*storepb.StatusReply)))
		l.checkNotice(v)
	}
}

// decoded decodes a version set. It returns an empty set for invalid bytes, which their receiver
// will report.
func decoded(state []byte) version.Set {
	s, _ := version.DecodeSet(state)
	return s
}

// merged checks a replica write from another node. If it is part of a client's request, background
// work must not delay it.
func (l *life) merged(v *servedCall, q *storepb.ReplicaMergeRequest) {
	l.stored(q.GetKey(), q.GetHintFor(), q.GetState(), !q.GetBuffered())
	if to := q.GetHintFor(); to != "" && to != string(l.ID) && !v.knew.Stays(l.ID) {
		l.violates(handoffBeforeDelete, "it takes a hint although it is leaving")
	}
	if v.ofClient && l.well() && !l.damage && l.now-v.began > prompt {
		l.violates(availableWhenReachable, "it let a client's write wait for %v", l.now-v.began)
	}
}

// fetched verifies that a fetch returns the requested records.
func (l *life) fetched(v *servedCall, q *storepb.FetchRequest, a *storepb.FetchReply) {
	l.checkFetched(v, q, a)
	for i, state := range a.GetStates() {
		l.shows(v, l.copies[store.Key(q.GetKeys()[i])][""], state)
	}
}

// stored verifies that the versions which a node acknowledged are on its disk.
func (l *life) stored(name []byte, hintFor string, state []byte, durable bool) {
	key, target := store.Key(name), store.NodeID(hintFor)
	if target == l.ID {
		target = ""
	}
	if !l.damaged && !l.covers(key, l.copies[key][target].events(durable), decoded(state)) {
		l.violates(durableAcks, "it acknowledged versions of key %q that are not on its disk", key)
	}
}

// shows verifies that an answer includes a copy that the node held throughout the call.
func (l *life) shows(v *servedCall, c *held, state []byte) {
	if c.certain() && c.since < v.began && !l.covers(c.Key, decoded(state).Vector, c.Set) {
		l.violates(answersMatchDisk, "its answer to %s lacks versions of %v", v.method, c)
	}
}

// listed verifies that a page of hash tree leaves has a leaf for every record in its range.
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
