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

// An ask is a message to a node on behalf of an owner: the node itself, or one that it stands in
// for.
type ask struct{ node, owner store.NodeID }

// standsFor returns the owner that the node stands in for; nothing if it is the owner itself.
func (a ask) standsFor() store.NodeID {
	if a.node == a.owner {
		return ""
	}
	return a.owner
}

// An answer is how an ask ended.
type answer struct {
	ask
	err error
	rtt time.Duration

	buffered bool        // of a write: it may not be on disk yet
	set      version.Set // of a read: what the node knows of the key
	absent   bool        // of a read: the node knows nothing, and that is no acknowledgement
	repair   bool        // of a write-back, which counts towards no quorum
}

// A request asks nodes on behalf of a key's owners and counts their answers; doc.go draws it.
// Writes and reads embed it. One goroutine at a time owns it: the caller's until the reply, then
// one that finishes the work.
type request struct {
	kind      kind // the write or read that embeds this
	c         *Coordinator
	key       store.Key
	partition ring.Partition
	id        string           // names the client's request in logs of all nodes
	stamp     transition.Stamp // the layout that the request began with
	plan      fallbackPlan
	open      openAsks
	answers   chan answer
	votes     quorum.Group
	report    report
	alarm     *time.Timer // of a read: makes next return timeUp; nil: never set
	storing   bool        // this node's own write is under way, which locks the key
	// how long a read waits for the nodes that it has asked before it asks more
	hedgeAfter time.Duration
}

// A kind is what writes and reads do differently.
type kind interface {
	// send asks a node and returns its answer. It runs in a goroutine of its own.
	send(a ask) answer
	// take handles an answer. It passes all but those to write-backs on to count.
	take(a answer)
}

// newRequest returns a request that has asked nobody yet. self is the last resort for hints of a
// write, and empty for a read.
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

// sendPlanned sends the asks that are new in the plan. Those to this node wait while its own write
// is under way.
func (r *request) sendPlanned() {
	for i := range r.plan.steps {
		s := &r.plan.steps[i]
		if s.state == planned && !(r.storing && s.node == r.c.opts.Self) {
			s.state = sent
			r.ask(s.ask)
		}
	}
}

// ask sends an ask. Asks to this node itself take turns: a write locks the key, and if several
// goroutines waited for that lock, the scheduler would choose their order and a simulated run
// could not be repeated.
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

// replicaContext is for one call to another node. It does not end with the caller's.
func (r *request) replicaContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(store.WithRequest(r.c.ctx, r.id), r.c.opts.ReplicaTimeout)
}

// count counts an answer towards the quorum and notes it in the report. If the ask has failed, the
// next node of the plan is asked. state is that of a node that has not failed.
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

// replace asks the next node of the plan in the place of one that failed or is silent.
func (r *request) replace(a ask) {
	r.plan.replace(a)
	if len(r.plan.spared) > 0 {
		r.askMore() // an owner that was spared knows more than a fallback
	}
	r.sendPlanned()
}

// An event is what ended a wait.
type event uint8

const (
	progress   event = iota // a node has answered, or was silent for too long and is replaced
	timeUp                  // the alarm went off
	callerGone              // the caller's context is over
)

// next waits for one event. It handles answers and silence itself. Answers come first: a node
// whose answer arrived while this node was busy with its own disk was not silent.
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

// setAlarm lets next return timeUp after so long.
func (r *request) setAlarm(after time.Duration) {
	if r.alarm == nil {
		r.alarm = time.NewTimer(after)
		return
	}
	r.alarm.Reset(after)
}

// stopTimers is called when nothing is waited for any more.
func (r *request) stopTimers() {
	r.open.stop()
	if r.alarm != nil {
		r.alarm.Stop()
	}
}

// reply returns what the client is told of a request that ended with this error or with none.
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
