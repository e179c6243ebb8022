package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A Write is a put or a delete as a client asked for it.
type Write = store.Write

// opOf names a write in errors and reports.
func opOf(w Write) string {
	if w.Tombstone {
		return "delete"
	}
	return "put"
}

// Write serves a put or delete from a client, either on this node or by forwarding it to an
// eligible coordinator. It replies when W nodes have the write, on disk unless the options ask for
// lower durability. The reply lists all versions that the coordinator then holds, with a context
// that supersedes exactly those.
//
// After an error the write may still become visible, unless store.Definite returns true.
func (c *Coordinator) Write(ctx context.Context, w Write) (store.WriteResult, error) {
	return c.write(ctx, w, false)
}

// Forwarded serves a write that another node has forwarded here. It is never forwarded again.
func (c *Coordinator) Forwarded(ctx context.Context, w Write) (store.WriteResult, error) {
	return c.write(ctx, w, true)
}

func (c *Coordinator) write(ctx context.Context, w Write, forwarded bool) (store.WriteResult,
	error,
) {
	if err := c.enter(); err != nil {
		return store.WriteResult{}, err
	}
	h, end := c.opts.Placement.Write()
	leave := func() { end(); c.leave() }
	asked := w.Options
	token, err := c.checkWrite(&w, h)
	if err != nil {
		leave()
		return store.WriteResult{}, err
	}
	if err := c.mayCoordinate(h); err != nil {
		leave()
		return store.WriteResult{}, err
	}
	ctx, cancel := within(ctx, w.Options.Timeout)
	defer cancel()
	p, place := placeWrite(h, w.Key, w.Options.N)
	rep := c.newReport(opOf(w), p, place, writeConditions(w.Options).Acks)
	rep.meta.Forwarded = forwarded
	if !forwarded {
		to := coordinators(place, c.opts.Self, token.Hint, w.Options.Mode, c.writable)
		if len(to) != 1 || to[0] != c.opts.Self {
			defer c.leave()
			end() // the other node uses its own view of the layout
			if c.replicas(h) < c.opts.Replicas {
				w.Options = asked // its defaults may be for a larger cluster
			}
			return c.forward(ctx, w, to, rep)
		}
	} else if !place.canCoordinate(c.opts.Self, w.Options.Mode) {
		leave()
		return store.WriteResult{}, fmt.Errorf("coordinate a %s %s on %s: %w", w.Options.Mode,
			opOf(w), c.opts.Self, store.ErrNotOwner)
	}
	return c.coordinate(ctx, w, h.Stamp(), token, rep, leave)
}

// checkWrite fills in defaults, validates the request and decodes its context.
func (c *Coordinator) checkWrite(w *Write, h transition.History) (version.Token, error) {
	if err := checkKey(w.Key); err != nil {
		return version.Token{}, err
	}
	var err error
	if w.Options, err = c.defaults(w.Key, h).write(w.Options); err != nil {
		return version.Token{}, err
	}
	switch {
	case len(w.Value) > store.ValueSizeBytesMax:
		return version.Token{}, fmt.Errorf("value of %d bytes, %d at most: %w", len(w.Value),
			store.ValueSizeBytesMax, store.ErrTooLarge)
	case w.Options.TTL < 0, w.Options.TTL > store.TTLMax, w.Tombstone && w.Options.TTL > 0:
		return version.Token{}, fmt.Errorf(
			"time to live of %v, want 0 to %v, and none for a delete: %w", w.Options.TTL,
			store.TTLMax, store.ErrInvalid)
	case w.Tombstone && len(w.Context) == 0:
		return version.Token{},
			fmt.Errorf("a delete removes what its context has seen, and there is none: %w",
				store.ErrInvalid)
	}
	return version.DecodeToken(w.Key, w.Context)
}

func checkKey(key store.Key) error {
	if len(key) < 1 || len(key) > store.KeySizeBytesMax {
		return fmt.Errorf("key of %d bytes, want 1 to %d: %w", len(key), store.KeySizeBytesMax,
			store.ErrInvalid)
	}
	return nil
}

// coordinate serves a write on this node. It calls leave when the background work has ended.
func (c *Coordinator) coordinate(ctx context.Context, w Write, at transition.Stamp,
	token version.Token, rep report, leave func(),
) (store.WriteResult, error) {
	c.stats.writes.Add(1)
	r := newWriteRequest(c, w, at, rep)
	r.id = store.RequestOf(ctx)
	if short := unmet(writeConditions(w.Options), rep.place, w.Options.Mode,
		c.up); short.need > 0 {
		defer leave()
		c.stats.failed.Add(1)
		return store.WriteResult{}, r.tooFew(short)
	}
	meta, err := r.run(ctx, w, token.Vector)
	c.start(func() {
		defer leave()
		r.finish()
	})
	if err != nil {
		c.stats.failed.Add(1)
		return store.WriteResult{}, err
	}
	if rep.place.isOwner(c.opts.Self) {
		token.Hint = c.opts.Self // reusing the coordinator keeps the version vector small
	}
	siblings := c.visible(w.Key, r.state)
	meta.Siblings, meta.VectorEntries = len(siblings), len(r.state.Vector)
	return store.WriteResult{
		Siblings: siblings,
		Context:  version.Token{Vector: r.state.Vector, Hint: token.Hint}.Encode(w.Key),
		Meta:     meta,
	}, nil
}

// A writeRequest is one put or delete. It stores a new version locally and sends the key's whole
// state to the other owners, or as hints to their substitutes.
type writeRequest struct {
	request
	state    version.Set    // this node's state of the key, including the new version
	buffered bool           // other nodes may acknowledge from memory
	durable  []store.NodeID // nodes that have it on disk
}

func newWriteRequest(c *Coordinator, w Write, at transition.Stamp, rep report) *writeRequest {
	r := &writeRequest{
		request: newRequest(c, w.Key, at, rep, writeConditions(w.Options), w.Options.Mode,
			c.opts.Self),
		buffered: w.Options.Durability != store.DurabilityAll,
	}
	r.kind = r
	r.answers = make(chan answer, len(rep.place.list)) // one per node; finish drains the rest
	return r
}

// run returns when the outcome is known.
func (r *writeRequest) run(caller context.Context, w Write, past version.Vector) (store.Meta,
	error,
) {
	if err := r.store(caller, w, past); err != nil {
		return store.Meta{}, err
	}
	return r.reply(r.reachQuorum(caller))
}

// store creates the new version and writes it to the local disk. The other owners are contacted
// concurrently, so the latency is that of the slowest required disk and not the sum of two. Failed
// or overdue nodes are replaced only after the local write ends. An error from before the version
// is created is definite, because no other node has received it.
func (r *writeRequest) store(ctx context.Context, w Write, past version.Vector) error {
	c := r.c
	owner := cmp.Or(standsInFor(r.report.place, c.opts.Self, c.up), c.opts.Self)
	own := answer{
		ask: ask{c.opts.Self, owner}, buffered: w.Options.Durability == store.DurabilityNone,
	}
	began := c.opts.Now()
	_, own.err = c.opts.Local.Put(ctx, r.partition, w.Key, own.standsFor(), storage.Write{
		Past: past, Value: w.Value, Tombstone: w.Tombstone, WriteID: w.WriteID,
		TTL:           w.Options.TTL,
		LastWriteWins: c.opts.Buckets.Of(w.Key).LastWriteWins, Buffered: own.buffered,
		Made: func(state version.Set) { r.replicate(own.ask, state) },
	})
	own.rtt = c.opts.Now() - began
	made := r.storing
	switch {
	case own.err == nil:
		r.storing = false
		r.take(own)
		return nil
	case made:
		r.take(own)
		r.plan.loseDisk()
		r.storing = false
		r.sendPlanned()
	case store.Definite(own.err):
		return own.err
	}
	return fmt.Errorf("%w: %w", r.report.failure(0), own.err)
}

// replicate sends the new state to the other owners while the local write is in progress.
func (r *writeRequest) replicate(own ask, state version.Set) {
	r.storing = true
	r.state = state
	r.report.sent++
	r.plan.begun(own)
	for _, o := range r.report.place.owners() {
		if o == r.c.opts.Self {
			continue
		}
		if !r.c.up(o) {
			r.report.skipped(o)
			if o == own.owner {
				continue // this node's own write is the hint
			}
		}
		r.plan.begin(o)
	}
	r.sendPlanned()
}

// send stores the state on a node: in its own record, or in the hint for an owner.
func (r *writeRequest) send(a ask) (out answer) {
	if a.node == r.c.opts.Self {
		ctx, cancel := r.c.localContext()
		defer cancel()
		_, out.err = r.c.opts.Local.Merge(ctx, r.partition, r.key, a.standsFor(), r.state)
		return out
	}
	ctx, cancel := r.replicaContext()
	defer cancel()
	merge := r.c.opts.Peers.Merge
	if out.buffered = r.buffered; r.buffered {
		merge = r.c.opts.Peers.Buffer
	}
	out.err = merge(ctx, r.stamp, a.node, r.key, a.standsFor(), r.state)
	return out
}

func (r *writeRequest) take(a answer) {
	switch {
	case a.err == nil:
		if !a.buffered && !slices.Contains(r.durable, a.node) {
			r.durable = append(r.durable, a.node)
			r.report.meta.Durable = len(r.durable)
		}
		if a.standsFor() != "" {
			r.report.meta.Hinted++
			r.c.stats.hinted.Add(1)
		}
	case a.node == r.c.opts.Self && a.standsFor() != "":
		r.c.log.Warn("hint could not be stored", "key", string(r.key), "target", a.owner, "err",
			a.err)
	}
	r.count(a, store.ReplicaOK)
}

// finish continues after the reply, until every owner has the state or a hint is stored for it.
func (r *writeRequest) finish() {
	defer r.stopTimers()
	for r.open.any() {
		r.next(nil)
	}
}

// localContext returns a context for local disk writes that Close does not cancel. These writes
// store the hints for replicas that were not reached.
func (c *Coordinator) localContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(c.ctx), c.opts.ReplicaTimeout)
}
