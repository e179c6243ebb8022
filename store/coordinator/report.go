package coordinator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/quorum"
	"cartwheel/store/ring"
)

// A requestReport records each replica's part in a request, for the metadata of the reply or error.
type requestReport struct {
	op      string
	place   placement
	meta    store.Meta
	replies []store.Reply
	need    int // acknowledgements that the request asks for
	sent    int // messages sent to other nodes or written to the local disk
	began   time.Duration
	now     func() time.Duration
}

// newReport starts the report of a request that requires need acknowledgements.
func (c *Coordinator) newReport(op string, p ring.Partition, place placement, need int) requestReport {
	need = min(need, place.n)
	return requestReport{
		op: op, place: place, need: need, began: c.opts.Now(), now: c.opts.Now,
		meta: store.Meta{Coordinator: c.opts.Self, Partition: uint32(p), N: place.n, Need: need},
	}
}

// addSkipped notes an owner that was not asked because it is believed down.
func (r *requestReport) addSkipped(owner store.NodeID) {
	r.replies = append(r.replies, store.Reply{Node: owner, State: store.ReplicaSkipped})
}

// addResponse records an answer. state is used only if the answer is not an error. If read repair
// has already recorded a reply for the node, that reply is kept.
func (r *requestReport) addResponse(resp replicaResponse, state store.ReplicaState) {
	switch {
	case resp.err == nil:
	case errors.Is(resp.err, store.ErrDown):
		state = store.ReplicaSkipped
		r.sent-- // it was counted as sent, but never left this node
	case errors.Is(resp.err, context.DeadlineExceeded):
		state = store.ReplicaTimeout
	case errors.Is(resp.err, store.ErrOverloaded):
		state = store.ReplicaRefused
	default:
		state = store.ReplicaFailed
	}

	reply := store.Reply{Node: resp.node, For: resp.hintFor(), State: state, RTT: resp.rtt}
	switch i := r.replyIndex(resp.replicaRequest); {
	case i < 0:
		r.replies = append(r.replies, reply)
	case r.replies[i].State == store.ReplicaSkipped: // the node has come back up and was asked
		r.replies[i] = reply
	}
}

// setReplyState changes the state of the reply to a request, or adds one.
func (r *requestReport) setReplyState(req replicaRequest, state store.ReplicaState, rtt time.Duration) {
	if i := r.replyIndex(req); i >= 0 {
		r.replies[i].State = state
		return
	}
	r.replies = append(r.replies, store.Reply{Node: req.node, For: req.hintFor(), State: state, RTT: rtt})
}

// replyIndex returns the index of the reply to a request, or -1.
func (r *requestReport) replyIndex(req replicaRequest) int {
	return slices.IndexFunc(r.replies, func(reply store.Reply) bool {
		return reply.Node == req.node && reply.For == req.hintFor()
	})
}

// ownerCount returns how many owners took part themselves.
func (r *requestReport) ownerCount() int {
	return r.countSuccessfulNodes(func(reply store.Reply) bool {
		return reply.For == "" && r.place.isOwner(reply.Node)
	})
}

// successfulFallbackCount returns how many fallback nodes took part in place of an owner.
func (r *requestReport) successfulFallbackCount() int {
	return r.countSuccessfulNodes(func(reply store.Reply) bool {
		return reply.For != "" && !r.place.isOwner(reply.Node)
	})
}

// countSuccessfulNodes counts the distinct nodes that have a successful reply which satisfies as.
func (r *requestReport) countSuccessfulNodes(as func(store.Reply) bool) (nodes int) {
	counts := func(reply store.Reply) bool { return as(reply) && reply.State < store.ReplicaFailed }
	for i, reply := range r.replies {
		if counts(reply) && !slices.ContainsFunc(r.replies[:i], func(e store.Reply) bool {
			return e.Node == reply.Node && counts(e)
		}) {
			nodes++
		}
	}
	return nodes
}

// snapshot returns the report as of now, replies in preference-list order.
func (r *requestReport) snapshot() store.Meta {
	m := r.meta
	m.Replies = slices.Clone(r.replies)
	m.Owners, m.StandIns, m.Total = r.ownerCount(), r.successfulFallbackCount(), r.now()-r.began
	slices.SortStableFunc(m.Replies, func(a, b store.Reply) int {
		return cmp.Or(
			cmp.Compare(slices.Index(r.place.list, a.Node), slices.Index(r.place.list, b.Node)),
			cmp.Compare(slices.Index(r.place.list, a.For), slices.Index(r.place.list, b.For)),
		)
	})
	return m
}

// quorumError returns the error for a request that fails with only acks acknowledgements.
func (r *requestReport) quorumError(acks int) *store.QuorumError {
	return &store.QuorumError{Op: r.op, Need: r.need, Sent: max(0, r.sent), Acks: acks, Meta: r.snapshot()}
}

// quorumErrorFromVotes is like quorumError, but takes the unmet condition and its counts from the
// quorum tracker.
func (r *requestReport) quorumErrorFromVotes(t quorum.Group) *store.QuorumError {
	e := r.quorumError(0)
	e.Counted, e.Acks, e.Need = t.Shortfall()
	return e
}

// fastestOwner returns the owner with the lowest round-trip time, or "" if no owner answered.
func fastestOwner(p placement, replies []store.Reply) (node store.NodeID) {
	var best time.Duration
	for _, r := range replies {
		if r.For == "" && r.State < store.ReplicaFailed && p.isOwner(r.Node) && (node == "" || r.RTT < best) {
			node, best = r.Node, r.RTT
		}
	}
	return node
}
