package coordinator

import (
	"context"
	"slices"

	"cartwheel/store"
	"cartwheel/store/internal/pruned"
	"cartwheel/store/version"
)

// A read in a session must include everything the session has seen, which is called its floor
// (Terry et al., Session Guarantees for Weakly Consistent Replicated Data, 1994). A quorum can
// consist of stale replicas. The read then retries on every node that may hold a copy, until its
// result covers the floor or its deadline passes.

// retriesPerFallbackDelay is the number of retry rounds per Options.FallbackAfter.
const retriesPerFallbackDelay = 4

// awaitSessionFloor joins the answers of a quorum, and asks again until the result covers the
// floor.
func (r *readRequest) awaitSessionFloor(caller context.Context) error {
	for first := true; ; first = false {
		if r.mergeResponses(); r.merged.Vector.Includes(r.floor) {
			return nil
		}
		if first {
			for r.widenHedgedRead() { // a skipped owner may have newer data
			}
			r.stopFallbacks()
			r.setAlarm(r.c.opts.FallbackAfter / retriesPerFallbackDelay)
		}

		switch r.awaitEvent(caller.Done()) {
		case alarmFired:
			r.rereadReplicas()
			r.setAlarm(r.c.opts.FallbackAfter / retriesPerFallbackDelay)
		case callerGone:
			r.c.stats.unsatisfied.Add(1)
			meta := r.report.snapshot()
			meta.Rounds = r.floorRetries
			return &store.SessionError{Meta: meta}
		}
	}
}

// recallPrunedEntries returns the entries that a node has pruned from its answer, if the floor may
// have some of them. They stay out of the result, whose context would otherwise grow without bound.
func (r *readRequest) recallPrunedEntries(ctx context.Context, node store.NodeID, answer version.Set) version.Vector {
	if answer.IsZero() || answer.Vector.Includes(r.givenFloor) {
		return nil
	}

	var all version.Set
	var err error
	if node == r.c.opts.Self {
		all, err = r.c.opts.Local.Recall(ctx, r.partition, r.key)
	} else {
		all, err = r.c.opts.Peers.Recall(ctx, r.stamp, node, r.key)
	}

	if err != nil || !all.Equal(version.Set{Vector: all.Vector, Versions: answer.Versions}) {
		return nil // the record may have changed, so the next round asks again
	}
	return slices.DeleteFunc(slices.Clone(all.Vector), answer.Vector.Covers)
}

// lowerFloor removes pruned entries from the floor. The answer that they came with supersedes them.
func (r *readRequest) lowerFloor(entries version.Vector) {
	for _, d := range r.floor {
		if pruned.Covers(entries, d) {
			r.floor = r.floor.Without(d.Actor)
		}
	}
}

// rereadReplicas re-reads from every reachable node that may hold a copy and has no read
// outstanding.
func (r *readRequest) rereadReplicas() {
	r.floorRetries++
	for _, req := range requestsToAllHolders(r.report.place, r.options.Mode, r.successes) {
		if _, open := r.pending.findByNode(req.node); !open && r.isUp(req.node) {
			r.dispatch(req)
		}
	}
}

// requestsToAllHolders returns a request for each node that may hold a copy. A node that has
// already answered is asked on behalf of the same owner as before.
func requestsToAllHolders(p placement, mode store.Mode, found []replicaResponse) []replicaRequest {
	nodes := p.list
	if mode == store.Strict {
		nodes = p.owners()
	}

	out := make([]replicaRequest, len(nodes))
	for i, n := range nodes {
		// A fallback node that has not answered yet is assigned an arbitrary owner.
		out[i] = replicaRequest{n, p.list[i%p.ownerCount]}
		if p.isOwner(n) {
			out[i].owner = n
		}
		for _, resp := range found {
			if resp.node == n {
				out[i] = resp.replicaRequest
			}
		}
	}
	return out
}
