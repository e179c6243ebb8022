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

// A report records each replica's part in a request, for the metadata of the reply or error.
type report struct {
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
func (c *Coordinator) newReport(op string, p ring.Partition, place placement, need int) report {
	need = min(need, place.n)
	return report{
		op: op, place: place, need: need, began: c.opts.Now(), now: c.opts.Now,
		meta: store.Meta{Coordinator: c.opts.Self, Partition: uint32(p), N: place.n, Need: need},
	}
}

// skipped notes an owner that was not asked because it is believed down.
func (r *report) skipped(owner store.NodeID) {
	r.replies = append(r.replies, store.Reply{Node: owner, State: store.ReplicaSkipped})
}

// add records an answer. state is used only if the answer is not an error. If read repair has
// already recorded a reply for the node, that reply is kept.
func (r *report) add(a answer, state store.ReplicaState) {
	switch {
	case a.err == nil:
	case errors.Is(a.err, store.ErrDown):
		state = store.ReplicaSkipped
		r.sent-- // it was counted as sent, but never left this node
	case errors.Is(a.err, context.DeadlineExceeded):
		state = store.ReplicaTimeout
	case errors.Is(a.err, store.ErrOverloaded):
		state = store.ReplicaRefused
	default:
		state = store.ReplicaFailed
	}
	reply := store.Reply{Node: a.node, For: a.standsFor(), State: state, RTT: a.rtt}
	switch i := r.find(a.ask); {
	case i < 0:
		r.replies = append(r.replies, reply)
	case r.replies[i].State == store.ReplicaSkipped: // the node has come back up and was asked
		r.replies[i] = reply
	}
}

// mark changes the state of the reply to an ask, or adds one.
func (r *report) mark(a ask, state store.ReplicaState, rtt time.Duration) {
	if i := r.find(a); i >= 0 {
		r.replies[i].State = state
		return
	}
	r.replies = append(r.replies, store.Reply{
		Node: a.node, For: a.standsFor(), State: state,
		RTT: rtt,
	})
}

// find returns the index of the reply to an ask, or -1.
func (r *report) find(a ask) int {
	return slices.IndexFunc(r.replies, func(reply store.Reply) bool {
		return reply.Node == a.node && reply.For == a.standsFor()
	})
}

// owners returns how many owners took part themselves.
func (r *report) owners() int {
	return r.tookPart(func(reply store.Reply) bool {
		return reply.For == "" && r.place.isOwner(reply.Node)
	})
}

// standIns returns how many fallback nodes took part in place of an owner.
func (r *report) standIns() int {
	return r.tookPart(func(reply store.Reply) bool {
		return reply.For != "" && !r.place.isOwner(reply.Node)
	})
}

// tookPart counts the distinct nodes that have a successful reply which satisfies as.
func (r *report) tookPart(as func(store.Reply) bool) (nodes int) {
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
func (r *report) snapshot() store.Meta {
	m := r.meta
	m.Replies = slices.Clone(r.replies)
	m.Owners, m.StandIns, m.Total = r.owners(), r.standIns(), r.now()-r.began
	slices.SortStableFunc(m.Replies, func(a, b store.Reply) int {
		return cmp.Or(
			cmp.Compare(slices.Index(r.place.list, a.Node), slices.Index(r.place.list, b.Node)),
			cmp.Compare(slices.Index(r.place.list, a.For), slices.Index(r.place.list, b.For)),
		)
	})
	return m
}

// failure returns the error for a request that fails with only acks acknowledgements.
func (r *report) failure(acks int) *store.QuorumError {
	return &store.QuorumError{
		Op: r.op, Need: r.need, Sent: max(0, r.sent), Acks: acks,
		Meta: r.snapshot(),
	}
}

// short is like failure, but takes the unmet condition and its counts from the quorum tracker.
func (r *report) short(t quorum.Group) *store.QuorumError {
	e := r.failure(0)
	e.Counted, e.Acks, e.Need = t.Short()
	return e
}

// fastest returns the owner with the lowest round-trip time, or "" if no owner answered.
func fastest(p placement, replies []store.Reply) (node store.NodeID) {
	var best time.Duration
	for _, r := range replies {
		if r.For == "" && r.State < store.ReplicaFailed && p.isOwner(r.Node) &&
			(node == "" || r.RTT < best) {
			node, best = r.Node, r.RTT
		}
	}
	return node
}
