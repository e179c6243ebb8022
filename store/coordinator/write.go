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

// operationName names a write in errors and reports.
func operationName(w store.Write) string {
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
func (c *Coordinator) Write(ctx context.Context, w store.Write) (store.WriteResult, error) {
	return c.write(ctx, w, false)
}

// Forwarded serves a write that another node has forwarded here. It is never forwarded again.
func (c *Coordinator) Forwarded(ctx context.Context, w store.Write) (store.WriteResult, error) {
	return c.write(ctx, w, true)
}

func (c *Coordinator) write(ctx context.Context, w store.Write, forwarded bool) (store.WriteResult, error) {
	if err := c.admitRequest(); err != nil {
		return store.WriteResult{}, err
	}

	h, releaseLayout := c.opts.Placement.Write()
	release := func() { releaseLayout(); c.releaseRequest() }
	requestedOptions := w.Options
	token, err := c.prepareWrite(&w, h)
	if err != nil {
		release()
		return store.WriteResult{}, err
	}
	if err := c.checkSelfIsMember(h); err != nil {
		release()
		return store.WriteResult{}, err
	}

	releaseMemory, err := c.admitSize(w.Key, len(w.Value), w.Options.N)
	if err != nil {
		release()
		return store.WriteResult{}, err
	}
	defer releaseMemory()

	ctx, cancel := withOptionalTimeout(ctx, w.Options.Timeout)
	defer cancel()

	p, place := placeWrite(h, w.Key, w.Options.N)
	rep := c.newReport(operationName(w), p, place, writeConditions(w.Options).Acks)
	rep.meta.Forwarded = forwarded
	if !forwarded {
		to := coordinatorCandidates(place, c.opts.Self, token.Hint, w.Options.Mode, c.acceptsWrites)
		if len(to) != 1 || to[0] != c.opts.Self {
			defer c.releaseRequest()
			releaseLayout() // the other node uses its own view of the layout
			if c.replicaCount(h) < c.opts.Replicas {
				w.Options = requestedOptions // its defaults may be for a larger cluster
			}
			return c.forward(ctx, w, to, rep)
		}
	} else if !place.canCoordinate(c.opts.Self, w.Options.Mode) {
		release()
		return store.WriteResult{}, fmt.Errorf("coordinate a %s %s on %s: %w",
			w.Options.Mode, operationName(w), c.opts.Self, store.ErrNotOwner)
	}
	return c.coordinateWrite(ctx, w, h.Stamp(), token, rep, release)
}

// prepareWrite fills in defaults, validates the request and decodes its context.
func (c *Coordinator) prepareWrite(w *store.Write, h transition.History) (version.Token, error) {
	if err := checkKey(w.Key); err != nil {
		return version.Token{}, err
	}

	var err error
	if w.Options, err = c.defaultsFor(w.Key, h).resolveWriteOptions(w.Options); err != nil {
		return version.Token{}, err
	}

	switch {
	case len(w.Value) > store.ValueSizeBytesMax:
		return version.Token{}, fmt.Errorf("value of %d bytes, %d at most: %w",
			len(w.Value), store.ValueSizeBytesMax, store.ErrTooLarge)
	case w.Options.TTL < 0, w.Options.TTL > store.TTLMax, w.Tombstone && w.Options.TTL > 0:
		return version.Token{}, fmt.Errorf("time to live of %v, want 0 to %v, and none for a delete: %w",
			w.Options.TTL, store.TTLMax, store.ErrInvalid)
	case w.Tombstone && len(w.Context) == 0:
		return version.Token{}, fmt.Errorf("a delete removes what its context has seen, and there is none: %w",
			store.ErrInvalid)
	}
	return version.DecodeToken(w.Key, w.Context)
}

func checkKey(key store.Key) error {
	if len(key) < 1 || len(key) > store.KeySizeBytesMax {
		return fmt.Errorf("key of %d bytes, want 1 to %d: %w", len(key), store.KeySizeBytesMax, store.ErrInvalid)
	}
	return nil
}

// coordinateWrite serves a write on this node. It calls release when the background work has ended.
func (c *Coordinator) coordinateWrite(
	ctx context.Context, w store.Write, at transition.Stamp, token version.Token, rep requestReport, release func(),
) (store.WriteResult, error) {
	c.stats.writes.Add(1)
	r := newWriteRequest(c, w, at, rep)
	r.id = store.RequestOf(ctx)
	if shortfall := firstUnmetCondition(writeConditions(w.Options), rep.place, w.Options.Mode,
		c.isUp); shortfall.need > 0 {
		defer release()
		c.stats.failed.Add(1)
		return store.WriteResult{}, r.tooFewNodesError(shortfall)
	}

	meta, err := r.run(ctx, w, token.Vector)
	c.runInBackground(func() {
		defer release()
		r.replicateAfterReply()
	})
	if err != nil {
		c.stats.failed.Add(1)
		return store.WriteResult{}, err
	}
	if rep.place.isOwner(c.opts.Self) {
		token.Hint = c.opts.Self // reusing the coordinator keeps the version vector small
	}

	siblings := c.visibleSiblings(w.Key, r.state)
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
	quorumRequest
	state        version.Set    // this node's state of the key, including the new version
	buffered     bool           // other nodes may acknowledge from memory
	durableNodes []store.NodeID // nodes that have it on disk
}

func newWriteRequest(c *Coordinator, w store.Write, at transition.Stamp, rep requestReport) *writeRequest {
	r := &writeRequest{
		quorumRequest: newQuorumRequest(c, w.Key, at, rep, writeConditions(w.Options), w.Options.Mode, c.opts.Self),
		buffered:      w.Options.Durability != store.DurabilityAll,
	}
	r.kind = r
	r.responses = make(chan replicaResponse, len(rep.place.list)) // one per node; finish drains the rest
	return r
}

// run returns when the outcome is known.
func (r *writeRequest) run(caller context.Context, w store.Write, past version.Vector) (store.Meta, error) {
	if err := r.storeLocally(caller, w, past); err != nil {
		return store.Meta{}, err
	}
	return r.replyMeta(r.awaitQuorum(caller))
}

// storeLocally creates the new version and writes it to the local disk. The other owners are
// contacted concurrently, so the latency is that of the slowest required disk and not the sum of
// two. Failed or overdue nodes are replaced only after the local write ends. An error from before
// the version is created is definite, because no other node has received it.
func (r *writeRequest) storeLocally(ctx context.Context, w store.Write, past version.Vector) error {
	c := r.c
	owner := cmp.Or(hintedOwner(r.report.place, c.opts.Self, c.isUp), c.opts.Self)
	own := replicaResponse{
		replicaRequest: replicaRequest{c.opts.Self, owner}, buffered: w.Options.Durability == store.DurabilityNone,
	}
	began := c.opts.Now()
	_, own.err = c.opts.Local.Put(ctx, r.partition, w.Key, own.hintFor(), storage.Write{
		Past:          past,
		Value:         w.Value,
		Tombstone:     w.Tombstone,
		WriteID:       w.WriteID,
		TTL:           w.Options.TTL,
		LastWriteWins: c.opts.Buckets.Of(w.Key).LastWriteWins,
		Buffered:      own.buffered,
		OnResult:      func(state version.Set) { r.replicate(own.replicaRequest, state) },
	})

	own.rtt = c.opts.Now() - began
	versionCreated := r.localWriteInProgress
	switch {
	case own.err == nil:
		r.localWriteInProgress = false
		r.handleResponse(own)
		return nil
	case versionCreated:
		r.handleResponse(own)
		r.plan.markDiskFailed()
		r.localWriteInProgress = false
		r.sendPlanned()
	case store.Definite(own.err):
		return own.err
	}
	return fmt.Errorf("%w: %w", r.report.quorumError(0), own.err)
}

// replicate sends the new state to the other owners while the local write is in progress.
func (r *writeRequest) replicate(own replicaRequest, state version.Set) {
	r.localWriteInProgress = true
	r.state = state
	r.c.opts.Memory.NoteSize(r.key, state.EstimateSizeBytes())
	r.report.sent++
	r.plan.addSentStep(own)

	for _, o := range r.report.place.owners() {
		if o == r.c.opts.Self {
			continue
		}
		if !r.c.isUp(o) {
			r.report.addSkipped(o)
			if o == own.owner {
				continue // this node's own write is the hint
			}
		}
		r.plan.planOwner(o)
	}
	r.sendPlanned()
}

// send stores the state on a node: in its own record, or in the hint for an owner.
func (r *writeRequest) send(req replicaRequest) (out replicaResponse) {
	if req.node == r.c.opts.Self {
		ctx, cancel := r.c.localWriteContext()
		defer cancel()
		_, out.err = r.c.opts.Local.Merge(ctx, r.partition, r.key, req.hintFor(), r.state)
		return out
	}

	ctx, cancel := r.detachedReplicaContext()
	defer cancel()

	merge := r.c.opts.Peers.Merge
	if out.buffered = r.buffered; r.buffered {
		merge = r.c.opts.Peers.Buffer
	}
	out.err = merge(ctx, r.stamp, req.node, r.key, req.hintFor(), r.state)
	return out
}

func (r *writeRequest) handleResponse(resp replicaResponse) {
	switch {
	case resp.err == nil:
		if !resp.buffered && !slices.Contains(r.durableNodes, resp.node) {
			r.durableNodes = append(r.durableNodes, resp.node)
			r.report.meta.Durable = len(r.durableNodes)
		}
		if resp.hintFor() != "" {
			r.report.meta.Hinted++
			r.c.stats.hinted.Add(1)
		}
	case resp.node == r.c.opts.Self && resp.hintFor() != "":
		r.c.log.Warn("hint could not be stored", "key", string(r.key), "target", resp.owner, "err", resp.err)
	}
	r.countResponse(resp, store.ReplicaOK)
}

// replicateAfterReply continues after the reply, until every owner has the state or a hint is
// stored for it.
func (r *writeRequest) replicateAfterReply() {
	defer r.stopTimers()
	for r.pending.hasAny() {
		r.awaitEvent(nil)
	}
}

// localWriteContext returns a context for local disk writes that Close does not cancel. These
// writes store the hints for replicas that were not reached.
func (c *Coordinator) localWriteContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(c.ctx), c.opts.ReplicaTimeout)
}
