package coordinator

import (
	"context"
	"errors"
	"time"

	"cartwheel/store"
	"cartwheel/store/quorum"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/version"
)

// A replicaRequest is one message to a replica. node receives it, and is either the owner itself or
// a substitute for that owner.
type replicaRequest struct{ node, owner store.NodeID }

// hintFor returns the owner that the node substitutes for, or "" if it is the owner itself.
func (r replicaRequest) hintFor() store.NodeID {
	if r.node == r.owner {
		return ""
	}
	return r.owner
}

// A replicaResponse is the outcome of a request.
type replicaResponse struct {
	replicaRequest
	err error
	rtt time.Duration

	buffered          bool           // writes: the data may not be on disk yet
	set               version.Set    // reads: the node's state of the key
	pruned            version.Vector // reads with a floor: entries that were pruned from set
	uncountedNotFound bool           // reads: "not found", in a mode where that does not count toward R
	lastResort        bool           // reads: it counts toward R only if too few other nodes answer
	repair            bool           // answers a read-repair write, which counts toward no quorum
}

// A quorumRequest sends requests to a key's owners and counts the answers; see the diagram in
// doc.go. Writes and reads embed it. One goroutine owns it at a time: the caller's until the reply,
// then a background goroutine.
type quorumRequest struct {
	kind                 replicaOperation // the write or read that embeds this
	c                    *Coordinator
	key                  store.Key
	partition            ring.Partition
	id                   string                  // identifies the client's request in the logs of all nodes
	stamp                transition.Stamp        // the layout that the request began with
	isUp                 func(store.NodeID) bool // whether a node is believed to serve this kind of request
	plan                 fallbackPlan
	pending              pendingRequests
	responses            chan replicaResponse
	votes                quorum.Group
	report               requestReport
	alarm                *time.Timer // reads: makes awaitEvent return alarmFired; nil until first set
	localWriteInProgress bool        // the local write is in progress and holds the key's lock
	// how long a hedged read waits for answers before it asks more nodes
	hedgeAfter time.Duration
}

// A replicaOperation implements the steps in which writes and reads differ.
type replicaOperation interface {
	// send asks a node and returns its answer. It runs in a goroutine of its own.
	send(req replicaRequest) replicaResponse
	// handleResponse handles an answer. It must call countResponse for every answer except those to
	// read repair.
	handleResponse(resp replicaResponse)
}

// newQuorumRequest returns a request that has sent nothing yet. For a write, self is the
// coordinator, which stores the hints that no fallback node accepts. For a read it is empty.
func newQuorumRequest(
	c *Coordinator,
	key store.Key,
	stamp transition.Stamp,
	rep requestReport,
	want quorum.Conditions,
	mode store.Mode,
	self store.NodeID,
) quorumRequest {
	isUp := c.isUp
	if self == "" {
		isUp = c.isReadable
	}

	return quorumRequest{
		isUp:      isUp,
		c:         c,
		key:       key,
		partition: ring.Partition(rep.meta.Partition),
		stamp:     stamp,
		report:    rep,
		votes:     quorum.NewGroup(want, mode, rep.place.ownersByVersion),
		plan: fallbackPlan{
			place: rep.place, mode: mode, self: self, isUp: isUp,
			steps: make([]planStep, 0, rep.place.ownerCount),
		},
		pending: pendingRequests{
			now: c.opts.Now, timeout: c.opts.FallbackAfter,
			list: make([]pendingRequest, 0, rep.place.ownerCount),
		},
	}
}

// sendPlanned sends the plan's unsent steps. Steps addressed to this node are held back while the
// local write is in progress.
func (r *quorumRequest) sendPlanned() {
	for i := range r.plan.steps {
		s := &r.plan.steps[i]
		if s.state == stepPlanned && !(r.localWriteInProgress && s.node == r.c.opts.Self) {
			s.state = stepSent
			r.dispatch(s.replicaRequest)
		}
	}
}

// dispatch sends one message. Messages to this node run one at a time, because a write locks the
// key. If several goroutines waited for that lock, the scheduler would choose their order and
// simulation would not be deterministic.
func (r *quorumRequest) dispatch(req replicaRequest) {
	r.report.sent++
	r.votes.Asked(req.node, req.owner)
	_, busy := r.pending.findByNode(req.node)
	r.pending.add(req)
	if !busy || req.node != r.c.opts.Self {
		r.sendAsync(req)
	}
}

func (r *quorumRequest) sendAsync(req replicaRequest) {
	r.c.runInBackground(func() {
		began := r.c.opts.Now()
		resp := r.kind.send(req)
		resp.replicaRequest, resp.rtt = req, r.c.opts.Now()-began
		r.responses <- resp
	})
}

// detachedReplicaContext returns the context for one replica call. It outlives the caller's
// context.
func (r *quorumRequest) detachedReplicaContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(store.WithRequest(r.c.ctx, r.id), r.c.opts.ReplicaTimeout)
}

// countResponse counts an answer toward the quorum and records it in the report. After a failure it
// asks the next node of the plan. state is the replica state to record on success.
func (r *quorumRequest) countResponse(resp replicaResponse, state store.ReplicaState) {
	r.pending.remove(resp.replicaRequest)
	if resp.node == r.c.opts.Self {
		if next, ok := r.pending.findByNode(resp.node); ok {
			r.sendAsync(next)
		}
	}

	r.report.addResponse(resp, state)
	switch {
	case resp.err != nil:
		r.votes.Failed(resp.node, resp.owner)
		r.replaceNode(resp.replicaRequest)
		return
	case resp.lastResort:
		r.votes.Absent(resp.node, resp.owner)
		for r.widenHedgedRead() { // otherwise no fallback node would be asked
		}
		r.replaceNode(resp.replicaRequest)
		return
	case resp.uncountedNotFound:
		r.votes.Absent(resp.node, resp.owner)
	default:
		r.votes.Acked(resp.node, resp.owner)
	}

	r.plan.markDone(resp.replicaRequest)
	r.sendPlanned()
}

// replaceNode asks the next node of the plan in place of one that failed or did not answer in time.
func (r *quorumRequest) replaceNode(req replicaRequest) {
	r.plan.replaceNode(req)
	if len(r.plan.deferredOwners) > 0 {
		r.widenHedgedRead() // prefer a skipped owner to a fallback node
	}
	r.sendPlanned()
}

// A waitResult is the reason why awaitEvent returned.
type waitResult uint8

const (
	madeProgress waitResult = iota // a node answered, or was overdue and has been replaced
	alarmFired                     // the alarm went off
	callerGone                     // the caller's context ended
)

// awaitEvent waits for one event, and handles answers and overdue nodes itself. Queued answers take
// priority, so that a node which answered during the local disk write is not treated as overdue.
func (r *quorumRequest) awaitEvent(caller <-chan struct{}) waitResult {
	select {
	case resp := <-r.responses:
		r.kind.handleResponse(resp)
		return madeProgress
	default:
	}

	select {
	case <-caller:
		return callerGone
	default:
	}

	var alarm <-chan time.Time
	if r.alarm != nil {
		alarm = r.alarm.C
		select { // after a pause both timers have fired, and their order must not be random
		case <-r.pending.overdueSignal():
			r.replaceNode(r.pending.markNextOverdue())
			return madeProgress
		default:
		}
	}

	select {
	case resp := <-r.responses:
		r.kind.handleResponse(resp)
	case <-r.pending.overdueSignal():
		r.replaceNode(r.pending.markNextOverdue())
	case <-alarm:
		return alarmFired
	case <-caller:
		return callerGone
	}
	return madeProgress
}

// setAlarm makes awaitEvent return alarmFired after the given duration.
func (r *quorumRequest) setAlarm(after time.Duration) {
	if r.alarm == nil {
		r.alarm = time.NewTimer(after)
		return
	}
	r.alarm.Reset(after)
}

// stopTimers releases the timers of a request that has finished.
func (r *quorumRequest) stopTimers() {
	r.pending.stop()
	if r.alarm != nil {
		r.alarm.Stop()
	}
}

// replyMeta returns the metadata for the client, or err if it is not nil. In both cases it records
// whether fewer owners took part than the quorum needs.
func (r *quorumRequest) replyMeta(err error) (store.Meta, error) {
	degraded := r.report.ownerCount() < r.report.need
	if err != nil {
		if missed, ok := errors.AsType[*store.QuorumError](err); ok {
			missed.Meta.Degraded = degraded
		}
		return store.Meta{}, err
	}
	meta := r.report.snapshot()
	if meta.Degraded = degraded; degraded {
		r.c.stats.degraded.Add(1)
	}
	return meta, nil
}
