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

// An ask is one message to a replica. node receives it, and is either the owner itself or a
// substitute for that owner.
type ask struct{ node, owner store.NodeID }

// standsFor returns the owner that the node substitutes for, or "" if it is the owner itself.
func (a ask) standsFor() store.NodeID {
	if a.node == a.owner {
		return ""
	}
	return a.owner
}

// An answer is the outcome of an ask.
type answer struct {
	ask
	err error
	rtt time.Duration

	buffered bool        // writes: the data may not be on disk yet
	set      version.Set // reads: the node's state of the key
	absent   bool        // reads: "not found", in a mode where that does not count toward R
	repair   bool        // answers a read-repair write, which counts toward no quorum
}

// A request sends asks for a key's owners and counts the answers; see the diagram in doc.go.
// Writes and reads embed it. One goroutine owns it at a time: the caller's until the reply, then a
// background goroutine.
type request struct {
	kind      kind // the write or read that embeds this
	c         *Coordinator
	key       store.Key
	partition ring.Partition
	id        string           // identifies the client's request in the logs of all nodes
	stamp     transition.Stamp // the layout that the request began with
	plan      fallbackPlan
	open      openAsks
	answers   chan answer
	votes     quorum.Group
	report    report
	alarm     *time.Timer // reads: makes next return timeUp; nil until first set
	storing   bool        // the local write is in progress and holds the key's lock
	// how long a hedged read waits for answers before it asks more nodes
	hedgeAfter time.Duration
}

// A kind implements the steps in which writes and reads differ.
type kind interface {
	// send asks a node and returns its answer. It runs in a goroutine of its own.
	send(a ask) answer
	// take handles an answer. It must call count for every answer except those to read repair.
	take(a answer)
}

// newRequest returns a request that has sent nothing yet. For a write, self is the coordinator,
// which stores the hints that no fallback node accepts. For a read it is empty.
func newRequest(c *Coordinator, key store.Key, h transition.Stamp, rep report,
	want quorum.Conditions, mode store.Mode, self store.NodeID,
) request {
	return request{
		c: c, key: key, partition: ring.Partition(rep.meta.Partition), stamp: h, report: rep,
		votes: quorum.NewGroup(want, mode, rep.place.owning),
		plan: fallbackPlan{
			place: rep.place, mode: mode, self: self, up: c.up,
			steps: make([]step, 0, rep.place.count),
		},
		open: openAsks{
			now: c.opts.Now, timeout: c.opts.FallbackAfter,
			list: make([]openAsk, 0, rep.place.count),
		},
	}
}

// sendPlanned sends the plan's unsent steps. Steps addressed to this node are held back while the
// local write is in progress.
func (r *request) sendPlanned() {
	for i := range r.plan.steps {
		s := &r.plan.steps[i]
		if s.state == planned && !(r.storing && s.node == r.c.opts.Self) {
			s.state = sent
			r.ask(s.ask)
		}
	}
}

// ask sends one message. Messages to this node run one at a time, because a write locks the key.
// If several goroutines waited for that lock, the scheduler would choose their order and
// simulation would not be deterministic.
func (r *request) ask(a ask) {
	r.report.sent++
	r.votes.Asked(a.node, a.owner)
	_, busy := r.open.to(a.node)
	r.open.add(a)
	if !busy || a.node != r.c.opts.Self {
		r.launch(a)
	}
}

func (r *request) launch(a ask) {
	r.c.start(func() {
		began := r.c.opts.Now()
		answer := r.kind.send(a)
		answer.ask, answer.rtt = a, r.c.opts.Now()-began
		r.answers <- answer
	})
}

// replicaContext returns the context for one replica call. It outlives the caller's context.
func (r *request) replicaContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(store.WithRequest(r.c.ctx, r.id), r.c.opts.ReplicaTimeout)
}

// count counts an answer toward the quorum and records it in the report. After a failure it asks
// the next node of the plan. state is the replica state to record on success.
func (r *request) count(a answer, state store.ReplicaState) {
	r.open.remove(a.ask)
	if a.node == r.c.opts.Self {
		if next, waits := r.open.to(a.node); waits {
			r.launch(next)
		}
	}
	r.report.add(a, state)
	switch {
	case a.err != nil:
		r.votes.Failed(a.node, a.owner)
		r.replace(a.ask)
		return
	case a.absent:
		r.votes.Absent(a.node, a.owner)
	default:
		r.votes.Acked(a.node, a.owner)
	}
	r.plan.done(a.ask)
	r.sendPlanned()
}

// replace asks the next node of the plan in place of one that failed or did not answer in time.
func (r *request) replace(a ask) {
	r.plan.replace(a)
	if len(r.plan.spared) > 0 {
		r.askMore() // prefer a skipped owner to a fallback node
	}
	r.sendPlanned()
}

// An event is the reason why next returned.
type event uint8

const (
	progress   event = iota // a node answered, or was overdue and has been replaced
	timeUp                  // the alarm went off
	callerGone              // the caller's context ended
)

// next waits for one event, and handles answers and overdue nodes itself. Queued answers take
// priority, so that a node which answered during the local disk write is not treated as overdue.
func (r *request) next(caller <-chan struct{}) event {
	select {
	case a := <-r.answers:
		r.kind.take(a)
		return progress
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
	}
	select {
	case a := <-r.answers:
		r.kind.take(a)
	case <-r.open.silence():
		r.replace(r.open.silent())
	case <-alarm:
		return timeUp
	case <-caller:
		return callerGone
	}
	return progress
}

// setAlarm makes next return timeUp after the given duration.
func (r *request) setAlarm(after time.Duration) {
	if r.alarm == nil {
		r.alarm = time.NewTimer(after)
		return
	}
	r.alarm.Reset(after)
}

// stopTimers releases the timers of a request that has finished.
func (r *request) stopTimers() {
	r.open.stop()
	if r.alarm != nil {
		r.alarm.Stop()
	}
}

// reply returns the metadata for the client, or err if it is not nil. In both cases it records
// whether fewer owners took part than the quorum needs.
func (r *request) reply(err error) (store.Meta, error) {
	degraded := r.report.owners() < r.report.need
	if err != nil {
		var missed *store.QuorumError
		if errors.As(err, &missed) {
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
