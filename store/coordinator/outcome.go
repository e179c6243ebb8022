package coordinator

import (
	"context"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/quorum"
)

// A put succeeds when its quorum is reached. It fails if
//
//   - too few nodes are up to form the quorum, in which case nothing is sent (unmet)
//   - this node cannot store it (writeRequest.storeLocally)
//   - too few answers are outstanding, or the caller's deadline passes (awaitQuorum)
//
// A failed put may still become visible if it was sent to any node; see QuorumError.Outcome. Reads
// fail for the first and the third reason.

// writeConditions returns the quorum that a write waits for. DW needs no separate condition. With
// DW > 1 every node syncs before it acknowledges (see requestDefaults.resolveWriteOptions). DW = 1
// is met by the coordinator, which always waits for its own disk.
func writeConditions(o store.WriteOptions) quorum.Conditions {
	return quorum.Conditions{Acks: max(o.W, o.DW), Owners: o.PW, Nodes: o.NodeConfirms}
}

// readConditions returns the quorum that a read waits for.
func readConditions(o store.ReadOptions) quorum.Conditions {
	c := quorum.Conditions{Acks: o.R, Owners: o.PR, Nodes: o.NodeConfirms}
	if o.NotFound == store.NotFoundBasicQuorum {
		c.AbsentEnough = o.N/2 + 1
	}
	return c
}

// A quorumShortfall describes a quorum condition that a request cannot meet.
type quorumShortfall struct {
	counted    string // what it counts: replicas, owners or nodes
	have, need int
}

// firstUnmetCondition returns the first quorum condition that would fail even if every reachable
// node answered. The result's need is 0 if all conditions can be met.
func firstUnmetCondition(
	c quorum.Conditions, p placement, mode store.Mode, up func(store.NodeID) bool,
) quorumShortfall {
	all := countUp(p.list, up)
	wanted := c
	for _, version := range p.ownersByVersion {
		c := wanted.Within(len(version))
		owners := countUp(version, up)
		if mode == store.Strict {
			all = owners
		}
		switch {
		case all < c.Acks:
			return quorumShortfall{"replicas", all, c.Acks}
		case owners < c.Owners:
			return quorumShortfall{"owners", owners, c.Owners}
		case all < c.Nodes:
			return quorumShortfall{"nodes", all, c.Nodes}
		}
	}
	return quorumShortfall{}
}

// countUp returns how many of the nodes are up.
func countUp(nodes []store.NodeID, up func(store.NodeID) bool) int {
	count := 0
	for _, n := range nodes {
		if up(n) {
			count++
		}
	}
	return count
}

// tooFewNodesError returns the error for a request that was not sent because too few nodes are up.
func (r *quorumRequest) tooFewNodesError(s quorumShortfall) error {
	r.markDownOwnersSkipped()
	missed := r.report.quorumError(0)
	missed.Counted, missed.Need = s.counted, s.need
	return fmt.Errorf("only %d of %d %s are up: %w", s.have, s.need, s.counted, missed)
}

// markDownOwnersSkipped adds the owners that are considered down to the report, as skipped.
func (r *quorumRequest) markDownOwnersSkipped() {
	for _, o := range r.report.place.owners() {
		if !r.isUp(o) {
			r.report.addSkipped(o)
		}
	}
}

// awaitQuorum waits until the quorum is reached. It fails when the outstanding answers cannot
// complete the quorum and no other node can be asked, or when the caller's context ends.
func (r *quorumRequest) awaitQuorum(caller context.Context) error {
	for {
		switch r.votes.Verdict() {
		case quorum.Reached:
			return nil
		case quorum.Lost:
			if r.widenHedgedRead() {
				continue
			}
			return r.report.quorumErrorFromVotes(r.votes)
		}
		switch r.awaitEvent(caller.Done()) {
		case alarmFired:
			r.widenHedgedRead()
		case callerGone:
			return r.interruptedError(caller)
		}
	}
}

// interruptedError returns the error for a request whose context ended before it reached its
// quorum.
func (r *quorumRequest) interruptedError(caller context.Context) error {
	return fmt.Errorf("%w: %w", r.report.quorumErrorFromVotes(r.votes), caller.Err())
}
