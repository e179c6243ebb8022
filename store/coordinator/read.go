package coordinator

import (
	"context"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/version"
)

// Get serves a read, which any node can coordinate. After R nodes have answered, it returns all
// versions that no answer supersedes. With store.RepairBlocking it first waits until enough owners
// hold that result for every later quorum to include one of them.
func (c *Coordinator) Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult, error) {
	if err := c.admitRequest(); err != nil {
		return store.ReadResult{}, err
	}

	h, releaseLayout := c.opts.Placement.Read()
	release := func() { releaseLayout(); c.releaseRequest() }
	floor, err := c.prepareRead(key, &o, h)
	if err != nil {
		release()
		return store.ReadResult{}, err
	}
	if err := c.checkSelfIsMember(h); err != nil {
		release()
		return store.ReadResult{}, err
	}

	releaseMemory, err := c.admitSize(key, 0, o.N)
	if err != nil {
		release()
		return store.ReadResult{}, err
	}
	defer releaseMemory()

	count := c.stats.gets.Add(1)
	ctx, cancel := withOptionalTimeout(ctx, o.Timeout)
	defer cancel()

	r := newReadRequest(c, h, key, o, floor)
	r.id = store.RequestOf(ctx)
	if shortfall := r.unreachableQuorum(); shortfall.need > 0 {
		defer release()
		c.stats.failed.Add(1)
		return store.ReadResult{}, r.tooFewNodesError(shortfall)
	}

	result, err := r.run(ctx, count)
	c.runInBackground(func() {
		defer release()
		r.repairAfterReply()
	})
	if err != nil {
		c.stats.failed.Add(1)
		return store.ReadResult{}, err
	}

	c.stats.versions[min(len(result.Siblings), VersionsCounted-1)].Add(1)
	return result, nil
}

// prepareRead fills in defaults, validates the request and decodes the session floor.
func (c *Coordinator) prepareRead(
	key store.Key, o *store.ReadOptions, h transition.History,
) (floor version.Vector, err error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	if *o, err = c.defaultsFor(key, h).resolveReadOptions(*o); err != nil {
		return nil, err
	}
	token, err := version.DecodeToken(key, o.Floor)
	if err == nil && len(token.Vector) > 0 && o.Timeout == 0 {
		o.Timeout = 2 * c.opts.ReplicaTimeout // bound the retries if the caller did not
	}
	return token.Vector, err
}

// A readRequest is one get.
type readRequest struct {
	quorumRequest
	options      store.ReadOptions
	givenFloor   version.Vector    // never changed
	floor        version.Vector    // what the result must cover: givenFloor without pruned entries
	floorRetries int               // number of retries made to reach the floor
	successes    []replicaResponse // successful answers, one per request, in order of arrival
	merged       version.Set       // the result: the merge of successes at the last call of mergeResponses
	repair       readRepair

	withholdingOwner   store.NodeID // an owner that has answered that it is fenced or overloaded
	intactOwnerAnswers int
}

func newReadRequest(
	c *Coordinator, h transition.History, key store.Key, o store.ReadOptions, floor version.Vector,
) *readRequest {
	p, place, owners := placeRead(h, key, o.N)
	r := &readRequest{
		quorumRequest: newQuorumRequest(c, key, h.Stamp(), c.newReport("get", p, place, o.R), readConditions(o), o.Mode,
			""),
		options:    o,
		givenFloor: floor,
		floor:      floor,
		successes:  make([]replicaResponse, 0, place.ownerCount),
		repair:     readRepair{owners: owners},
	}
	r.kind = r

	// Nothing receives from the channel after finish returns, so it must buffer every possible
	// answer: one outstanding read per node, and for each owner one write-back before the reply
	// and one after it.
	r.responses = make(chan replicaResponse, len(place.list)+2*(len(owners.byVersion)+1)*o.N)
	return r
}

// run asks the owners and returns the reply. n is the read's sequence number on this node.
func (r *readRequest) run(caller context.Context, n uint64) (store.ReadResult, error) {
	r.markDownOwnersSkipped()
	first, deferred := r.splitOwnersForHedging(n)
	for _, o := range first {
		r.plan.planOwner(o)
	}

	r.sendPlanned()
	r.startHedgeTimer(caller, deferred)
	err := r.awaitQuorum(caller)
	if err == nil {
		err = r.awaitSessionFloor(caller)
	}

	r.stopFallbacks()
	if err == nil {
		err = r.awaitAbsenceConfirmed(caller)
	}
	if err == nil && r.options.Repair == store.RepairBlocking {
		err = r.runBlockingRepair(caller)
	}

	meta, err := r.replyMeta(err)
	if err != nil {
		return store.ReadResult{}, err
	}
	return r.result(meta), nil
}

// stopFallbacks stops replacing failed nodes. It is called once the quorum is decided.
func (r *readRequest) stopFallbacks() {
	r.plan = fallbackPlan{}
	if r.alarm != nil {
		r.alarm.Stop()
	}
}

// send reads a node's copy.
func (r *readRequest) send(req replicaRequest) (out replicaResponse) {
	ctx, cancel := r.detachedReplicaContext()
	defer cancel()

	if req.node == r.c.opts.Self {
		out.set, out.err = r.c.opts.Local.Get(ctx, r.partition, r.key)
	} else {
		out.set, out.err = r.c.opts.Peers.Get(ctx, r.stamp, req.node, r.key)
	}
	if !out.set.IsZero() {
		if err := r.c.checkSize(r.key, out.set.EstimateSizeBytes()); err != nil {
			return replicaResponse{err: err}
		}
	}
	out.pruned = r.recallPrunedEntries(ctx, req.node, out.set)
	return out
}

func (r *readRequest) handleResponse(resp replicaResponse) {
	if resp.repair {
		r.handleRepairResponse(resp)
		return
	}

	r.noteOwnerResponse(resp)
	if resp = r.markLastResort(resp); resp.err == nil {
		r.lowerFloor(resp.pruned)
		resp.uncountedNotFound = resp.set.IsZero() && r.options.NotFound != store.NotFoundCounts
		r.recordResponse(resp)
	}
	r.countResponse(resp, classifyReplica(resp.set, r.merged)) // provisional until mergeResponses has run
}

// recordResponse records an answer. A repeated answer from a node is merged with its earlier one.
func (r *readRequest) recordResponse(resp replicaResponse) {
	for i := range r.successes {
		if r.successes[i].replicaRequest == resp.replicaRequest {
			r.successes[i].set = version.Merge(r.successes[i].set, resp.set)
			return
		}
	}
	r.successes = append(r.successes, resp)
}

// mergeResponses merges the answers so far into the result, and marks the stale replicas in the
// report.
func (r *readRequest) mergeResponses() {
	r.merged = mergeStates(r.successes)
	for _, resp := range r.successes {
		r.report.setReplyState(resp.replicaRequest, classifyReplica(resp.set, r.merged), 0)
	}
}

// result builds the reply to the client.
func (r *readRequest) result(meta store.Meta) store.ReadResult {
	siblings := r.c.visibleSiblings(r.key, r.merged)
	meta.Siblings, meta.VectorEntries = len(siblings), len(r.merged.Vector)
	meta.Repairs, meta.Rounds = r.repair.succeeded, r.floorRetries
	token := version.Token{Vector: r.merged.Vector, Hint: fastestOwner(r.report.place, meta.Replies)}
	return store.ReadResult{Siblings: siblings, Context: token.Encode(r.key), Meta: meta}
}

// visibleSiblings returns the siblings that clients see at the current time: all of them, or only
// the latest in a last-write-wins bucket. The reply's context also covers the hidden ones.
func (c *Coordinator) visibleSiblings(key store.Key, s version.Set) []store.Sibling {
	s = s.At(c.opts.Clock.Now().UnixNano())
	if c.opts.Buckets.Of(key).LastWriteWins {
		return s.LastWritten()
	}
	return s.Siblings()
}

// mergeStates merges the states of all answers.
func mergeStates(found []replicaResponse) (s version.Set) {
	for _, resp := range found {
		s = version.Merge(s, resp.set)
	}
	return s
}

// classifyReplica classifies a replica's answer as not found, up to date or stale.
func classifyReplica(answer, result version.Set) store.ReplicaState {
	switch {
	case answer.IsZero():
		return store.ReplicaNotFound
	case includesState(answer, result):
		return store.ReplicaOK
	}
	return store.ReplicaStale
}
