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
func (c *Coordinator) Get(ctx context.Context, key store.Key,
	o store.ReadOptions,
) (store.ReadResult, error) {
	if err := c.enter(); err != nil {
		return store.ReadResult{}, err
	}
	h, end := c.opts.Placement.Read()
	leave := func() { end(); c.leave() }
	floor, err := c.checkRead(key, &o, h)
	if err != nil {
		leave()
		return store.ReadResult{}, err
	}
	if err := c.mayCoordinate(h); err != nil {
		leave()
		return store.ReadResult{}, err
	}
	count := c.stats.gets.Add(1)
	ctx, cancel := within(ctx, o.Timeout)
	defer cancel()
	r := newReadRequest(c, h, key, o, floor)
	r.id = store.RequestOf(ctx)
	if short := r.unmet(); short.need > 0 {
		defer leave()
		c.stats.failed.Add(1)
		return store.ReadResult{}, r.tooFew(short)
	}
	result, err := r.run(ctx, count)
	c.start(func() {
		defer leave()
		r.finish()
	})
	if err != nil {
		c.stats.failed.Add(1)
		return store.ReadResult{}, err
	}
	c.stats.versions[min(len(result.Siblings), VersionsCounted-1)].Add(1)
	return result, nil
}

// checkRead fills in defaults, validates the request and decodes the session floor.
func (c *Coordinator) checkRead(key store.Key, o *store.ReadOptions, h transition.History) (
	floor version.Vector, err error,
) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	if *o, err = c.defaults(key, h).read(*o); err != nil {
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
	request
	options store.ReadOptions
	floor   version.Vector // what the result must cover, see session.go
	rounds  int            // number of retries made to reach the floor
	found   []answer       // successful answers, one per ask, in order of arrival
	merged  version.Set    // the result: the merge of found at the last call of conclude
	repair  repair
}

func newReadRequest(c *Coordinator, h transition.History, key store.Key, o store.ReadOptions,
	floor version.Vector,
) *readRequest {
	p, place, owners := placeRead(h, key, o.N)
	r := &readRequest{
		request: newRequest(c, key, h.Stamp(), c.newReport("get", p, place, o.R), readConditions(o),
			o.Mode, ""),
		options: o, floor: floor, found: make([]answer, 0, place.count),
		repair: repair{owners: owners},
	}
	r.kind = r
	// Nothing receives from the channel after finish returns, so it must buffer every possible
	// answer: one outstanding read per node, and for each owner one write-back before the reply
	// and one after it.
	r.answers = make(chan answer, len(place.list)+2*(len(owners.byVersion)+1)*o.N)
	return r
}

// run asks the owners and returns the reply. n is the read's sequence number on this node.
func (r *readRequest) run(caller context.Context, n uint64) (store.ReadResult, error) {
	r.noteDown()
	first, spared := r.spare(n)
	for _, o := range first {
		r.plan.begin(o)
	}
	r.sendPlanned()
	r.hedge(caller, spared)
	err := r.reachQuorum(caller)
	if err == nil {
		err = r.reachFloor(caller)
	}
	r.stopAsking()
	if err == nil && r.options.Repair == store.RepairBlocking {
		err = r.repairFirst(caller)
	}
	meta, err := r.reply(err)
	if err != nil {
		return store.ReadResult{}, err
	}
	return r.result(meta), nil
}

// stopAsking stops replacing failed nodes. It is called once the quorum is decided.
func (r *readRequest) stopAsking() {
	r.plan = fallbackPlan{}
	if r.alarm != nil {
		r.alarm.Stop()
	}
}

// send reads a node's copy.
func (r *readRequest) send(a ask) (out answer) {
	ctx, cancel := r.replicaContext()
	defer cancel()
	local, remote := r.c.opts.Local.Get, r.c.opts.Peers.Get
	if len(r.floor) > 0 {
		local, remote = r.c.opts.Local.Recall, r.c.opts.Peers.Recall
	}
	if a.node == r.c.opts.Self {
		out.set, out.err = local(ctx, r.partition, r.key)
	} else {
		out.set, out.err = remote(ctx, r.stamp, a.node, r.key)
	}
	return out
}

func (r *readRequest) take(a answer) {
	if a.repair {
		r.repaired(a)
		return
	}
	if a.err == nil {
		a.absent = a.set.IsZero() && r.options.NotFound != store.NotFoundCounts
		r.keep(a)
	}
	r.count(a, readState(a.set, r.merged)) // provisional until conclude has run
}

// keep records an answer. A repeated answer from a node is merged with its earlier one.
func (r *readRequest) keep(a answer) {
	for i := range r.found {
		if r.found[i].ask == a.ask {
			r.found[i].set = version.Merge(r.found[i].set, a.set)
			return
		}
	}
	r.found = append(r.found, a)
}

// conclude merges the answers so far into the result, and marks the stale replicas in the report.
func (r *readRequest) conclude() {
	r.merged = join(r.found)
	for _, a := range r.found {
		r.report.mark(a.ask, readState(a.set, r.merged), 0)
	}
}

// result builds the reply to the client.
func (r *readRequest) result(meta store.Meta) store.ReadResult {
	siblings := r.c.visible(r.key, r.merged)
	meta.Siblings, meta.VectorEntries = len(siblings), len(r.merged.Vector)
	meta.Repairs, meta.Rounds = r.repair.count, r.rounds
	token := version.Token{Vector: r.merged.Vector, Hint: fastest(r.report.place, meta.Replies)}
	return store.ReadResult{Siblings: siblings, Context: token.Encode(r.key), Meta: meta}
}

// visible returns the siblings that clients see at the current time: all of them, or only the
// latest in a last-write-wins bucket. The reply's context also covers the hidden ones.
func (c *Coordinator) visible(key store.Key, s version.Set) []store.Sibling {
	s = s.At(c.opts.Clock.Now().UnixNano())
	if c.opts.Buckets.Of(key).LastWriteWins {
		return s.LastWritten()
	}
	return s.Siblings()
}

// join merges the states of all answers.
func join(found []answer) (s version.Set) {
	for _, a := range found {
		s = version.Merge(s, a.set)
	}
	return s
}

// readState classifies a replica's answer as not found, up to date or stale.
func readState(answer, result version.Set) store.ReplicaState {
	switch {
	case answer.IsZero():
		return store.ReplicaNotFound
	case holds(answer, result):
		return store.ReplicaOK
	}
	return store.ReplicaStale
}
