package coordinator

import (
	"context"

	"cartwheel/store"
)

// A read in a session must include everything the session has seen, which is called its floor
// (Terry et al., Session Guarantees for Weakly Consistent Replicated Data, 1994). A quorum can
// consist of stale replicas. The read then retries on every node that may hold a copy, until its
// result covers the floor or its deadline passes.

// retriesPerFallback is the number of retry rounds per Options.FallbackAfter.
const retriesPerFallback = 4

// reachFloor joins the answers of a quorum, and asks again until the result covers the floor.
func (r *readRequest) reachFloor(caller context.Context) error {
	for first := true; ; first = false {
		if r.conclude(); r.merged.Vector.Includes(r.floor) {
			return nil
		}
		if first {
			for r.askMore() { // a skipped owner may have newer data
			}
			r.stopAsking()
			r.setAlarm(r.c.opts.FallbackAfter / retriesPerFallback)
		}
		switch r.next(caller.Done()) {
		case timeUp:
			r.askAgain()
			r.setAlarm(r.c.opts.FallbackAfter / retriesPerFallback)
		case callerGone:
			r.c.stats.unsatisfied.Add(1)
			meta := r.report.snapshot()
			meta.Rounds = r.rounds
			return &store.SessionError{Meta: meta}
		}
	}
}

// askAgain re-reads from every reachable node that may hold a copy and has no read outstanding.
func (r *readRequest) askAgain() {
	r.rounds++
	for _, a := range widest(r.report.place, r.options.Mode, r.found) {
		if _, open := r.open.to(a.node); !open && r.c.up(a.node) {
			r.ask(a)
		}
	}
}

// widest returns an ask for each node that may hold a copy. A node that has already answered is
// asked on behalf of the same owner as before.
func widest(p placement, mode store.Mode, found []answer) []ask {
	nodes := p.list
	if mode == store.Strict {
		nodes = p.owners()
	}
	out := make([]ask, len(nodes))
	for i, n := range nodes {
		// A fallback node that has not answered yet is assigned an arbitrary owner.
		out[i] = ask{n, p.list[i%p.count]}
		if p.isOwner(n) {
			out[i].owner = n
		}
		for _, a := range found {
			if a.node == n {
				out[i] = a.ask
			}
		}
	}
	return out
}
