package invariant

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

// checkServedCall checks an incoming call after the node has handled it.
func (ps *processState) checkServedCall(v *servedCall) {
	if ps.hasEnded() {
		return
	}
	ps.checkLayouts()
	switch {
	case v.request != nil:
		ps.checkCoordinatorReply(v)
	case v.err != nil:
		ps.checkErrorJustified(v)
	default:
		ps.checkSuccessfulReply(v)
	}
}

// stampedRequest is implemented by the requests between nodes, which carry a layout stamp.
type stampedRequest interface{ GetStamp() *storepb.Stamp }

// checkErrorJustified verifies that an error has a legitimate cause. Only operators send invalid
// requests or corrupted archives.
func (ps *processState) checkErrorJustified(v *servedCall) {
	if !ps.isHealthy() || v.abandoned || v.method == "Restore" && errors.Is(v.err, store.ErrCorrupt) {
		return
	}

	unjustified := status.Code(v.err) == codes.Internal
	if s, ofPeer := v.req.(stampedRequest); ofPeer {
		h, stamp := ps.layouts(), s.GetStamp()
		agree := h.Stamp() == v.layoutsAtStart.Stamp() && h.Stamp().ID == stamp.GetId() &&
			isMember(h, ps.ID) && isMember(h, store.NodeID(stamp.GetFrom()))
		if q, ok := v.req.(*storepb.ReplicaMergeRequest); ok && q.GetHintFor() == "" {
			// Even a leaving node must accept it.
			agree = v.layoutsAtStart.Joined() && !h.Fenced(store.NodeID(stamp.GetFrom()))
		}
		unjustified = unjustified || errors.Is(v.err, store.ErrInvalid) ||
			agree && errors.Is(v.err, store.ErrNotMember) ||
			ps.config.HintSizeBytesMax == 0 && errors.Is(v.err, store.ErrOverloaded) ||
			isMember(h, ps.ID) && acceptsStamp(h, stamp) && stamp.GetSwept() == 0 && v.method != "Reap" &&
				stamp.GetSettled() <= v.layoutsAtStart.Stamp().Number && errors.Is(v.err, store.ErrWrongRing)
	}

	if unjustified {
		ps.recordViolation(availableWhenReachable, "%s failed on a sound disk: %v", v.method, v.err)
	}
}

func (ps *processState) checkSuccessfulReply(v *servedCall) {
	if s, ofPeer := v.req.(stampedRequest); ofPeer && v.layoutsAtStart.Joined() {
		from, number := store.NodeID(s.GetStamp().GetFrom()), s.GetStamp().GetVersion()
		if !acceptsStamp(v.layoutsAtStart, s.GetStamp()) && !acceptsStamp(ps.layouts(), s.GetStamp()) ||
			v.layoutsAtStart.Fenced(from) {
			ps.recordViolation(oldLayoutsAreFenced, "it served %s of %s under version %d, which is over",
				v.method, from, number)
		}
	}
	switch q := v.req.(type) {
	case *storepb.ReplicaMergeRequest:
		ps.checkReplicaWrite(v, q)
	case *storepb.HandOverRequest:
		for _, s := range q.GetStates() {
			ps.checkAckedVersionsOnDisk(s.GetKey(), "", s.GetState(), true)
		}
	case *storepb.ReplicaGetRequest:
		ps.checkDamageAdmitted(v, q, v.answer.(*storepb.ReplicaGetReply))
		ps.checkPrunedEntriesInRead(v, q, v.answer.(*storepb.ReplicaGetReply).GetState())
		for _, c := range ps.copies[store.Key(q.GetKey())] {
			if c.Target == "" || ps.isHealthy() { // after a disk fault, the node may ignore a hint
				ps.checkAnswerIncludes(v, c, v.answer.(*storepb.ReplicaGetReply).GetState())
			}
		}
	case *storepb.FetchRequest:
		ps.checkFetchReply(v, q, v.answer.(*storepb.FetchReply))
	case *storepb.TreeLeavesRequest:
		ps.checkTreeLeaves(v, q, v.answer.(*storepb.TreeLeavesReply))
	case *storepb.ReplicaListRequest:
		ps.checkKeyPageComplete(v, q, v.answer.(*storepb.ReplicaListReply))
	case *storepb.ListRequest:
		ps.checkListingQuorum(v, string(q.GetPrefix()))
	case *storepb.StageRequest:
		ps.checkPlanShares(v, rpc.PlanOf(v.answer.(*storepb.PlanReply)))
	case *storepb.ReapRequest:
		ps.checkReapReply(v, q, v.answer.(*storepb.ReapReply))
		ps.checkPruning(v, q, v.answer.(*storepb.ReapReply))
	case *storepb.MembersRequest:
		m := rpc.MembersOf(v.answer.(*storepb.MembersReply))
		ps.checkPendingNodes(m)
		ps.checkPartitionCounts(v, m)
	case *storepb.DrainRequest:
		ps.draining = !q.GetUndo()
		ps.checkNotifiedState(v)
	case *storepb.StatusRequest:
		ps.checkStatus(rpc.StatusOf(v.answer.(*storepb.StatusReply)))
		ps.checkNotifiedState(v)
	}
}

// decodeSet decodes a version set. It returns an empty set for invalid bytes, which their receiver
// will report.
func decodeSet(state []byte) version.Set {
	s, _ := version.DecodeSet(state)
	return s
}

// checkReplicaWrite checks a replica write from another node. If it is part of a client's request,
// background work must not delay it.
func (ps *processState) checkReplicaWrite(v *servedCall, q *storepb.ReplicaMergeRequest) {
	ps.checkAckedVersionsOnDisk(q.GetKey(), q.GetHintFor(), q.GetState(), !q.GetBuffered())
	if to := q.GetHintFor(); to != "" && to != string(ps.ID) && !v.layoutsAtStart.Stays(ps.ID) {
		ps.recordViolation(handoffBeforeDelete, "it takes a hint although it is leaving")
	}
	if v.ofClient && ps.isHealthy() && !ps.anyDiskDamaged && ps.runTimeSince(v.began) > promptLatency {
		ps.recordViolation(availableWhenReachable, "it let a client's write wait for %v", ps.now-v.began)
	}
}

// checkFetchReply verifies that a fetch returns the requested records.
func (ps *processState) checkFetchReply(v *servedCall, q *storepb.FetchRequest, a *storepb.FetchReply) {
	if q.GetOnlyPruned() {
		return
	}
	ps.checkPrunedEntriesSent(v, q, a)
	for i, state := range a.GetStates() {
		ps.checkAnswerIncludes(v, ps.copies[store.Key(q.GetKeys()[i])][""], state)
	}
}

// checkAckedVersionsOnDisk verifies that the versions which a node acknowledged are on its disk.
func (ps *processState) checkAckedVersionsOnDisk(name []byte, hintFor string, state []byte, durable bool) {
	key, target := store.Key(name), store.NodeID(hintFor)
	if target == ps.ID {
		target = ""
	}
	if !ps.damaged && !ps.covers(key, ps.copies[key][target].versionVector(durable), decodeSet(state)) {
		ps.recordViolation(durableAcks, "it acknowledged versions of key %q that are not on its disk", key)
	}
}

// checkAnswerIncludes verifies that an answer includes a copy that the node held throughout the
// call.
func (ps *processState) checkAnswerIncludes(v *servedCall, c *storedCopy, state []byte) {
	if c.mustExist() && c.since < v.began && !ps.covers(c.Key, decodeSet(state).Vector, c.Set) {
		ps.recordViolation(answersMatchDisk, "its answer to %s lacks versions of %v", v.method, c)
	}
}

// checkTreeLeaves verifies that a page of hash tree leaves has a leaf for every record in its
// range.
func (ps *processState) checkTreeLeaves(v *servedCall, q *storepb.TreeLeavesRequest, a *storepb.TreeLeavesReply) {
	after, last := merkle.Leaf{Key: store.Key(q.GetAfter())}, merkle.Leaf{}
	has := map[store.Key]bool{}
	for _, leaf := range a.GetLeaves() {
		last.Key = store.Key(leaf.GetKey())
		has[last.Key] = true
	}

	for c := range ps.recordsHeldBefore(v.began) {
		leaf := merkle.Leaf{Key: c.Key}
		if uint32(c.Partition) == q.GetPartition() && !has[c.Key] &&
			slices.Contains(q.GetSegments(), uint32(merkle.SegmentOf(c.Key))) &&
			(after.Key == "" || leaf.Compare(after) > 0) && (!a.GetMore() || leaf.Compare(last) < 0) {
			ps.recordViolation(answersMatchDisk, "the leaves of its hash tree lack %v", c)
		}
	}
}
