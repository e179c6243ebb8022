package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/version"
)

// Read repair writes the result of a read back to stale owners (section 5 of the paper). It
// normally runs after the reply. With store.RepairBlocking it runs before the reply, so that no
// later read returns older data.

// layoutOwners lists the owners of a key in every live layout version. Blocking repair must store
// the result on enough owners of each version. Later reads may use a newer version, and a node
// whose disk rejects writes cannot record the change and still reads from an older one.
type layoutOwners struct {
	byVersion    [][]store.NodeID // oldest first
	pastVersions int              // number of versions older than the one that serves reads
	removed      []store.NodeID   // members that were removed by force: no node reads from them
}

// isFormerOwner reports whether a node is an owner only in layout versions that no longer serve
// reads.
func (o layoutOwners) isFormerOwner(n store.NodeID) bool {
	return !slices.ContainsFunc(o.byVersion[o.pastVersions:], func(owners []store.NodeID) bool {
		return slices.Contains(owners, n)
	})
}

// A readRepair tracks the write-backs of one read.
type readRepair struct {
	owners    layoutOwners
	repaired  []store.NodeID // owners that were repaired, or that no longer own the key
	inFlight  int            // write-backs in flight
	succeeded int            // write-backs that succeeded
}

// holdsResult reports whether an owner counts as holding the result: it returned the result, was
// repaired, or no longer serves reads.
func (r *readRequest) holdsResult(n store.NodeID) bool {
	return slices.Contains(r.repair.repaired, n) || slices.Contains(r.repair.owners.removed, n) ||
		slices.ContainsFunc(r.successes, func(resp replicaResponse) bool {
			return resp.replicaRequest == replicaRequest{n, n} && includesState(resp.set, r.merged)
		})
}

// unreachableQuorum returns a quorum condition that the read cannot meet with the nodes that are
// up.
func (r *readRequest) unreachableQuorum() quorumShortfall {
	shortfall := firstUnmetCondition(readConditions(r.options), r.report.place, r.options.Mode, r.isUp)
	if shortfall.need > 0 || r.options.Repair != store.RepairBlocking {
		return shortfall
	}
	return r.holderShortfall(func(n store.NodeID) bool { return r.holdsResult(n) || r.isUp(n) })
}

// holderShortfall returns the shortfall of the first layout version in which too few owners satisfy
// counts, or the zero shortage if every version has enough.
func (r *readRequest) holderShortfall(counts func(store.NodeID) bool) quorumShortfall {
	for _, owners := range r.repair.owners.byVersion {
		have, need := countUp(owners, counts), r.holdersNeeded(len(owners))
		if have < need {
			return quorumShortfall{"owners", have, need}
		}
	}
	return quorumShortfall{}
}

// holdersNeeded returns how many of n owners must hold a result for any R owners to include one.
func (r *readRequest) holdersNeeded(n int) int { return n - min(r.options.R, n) + 1 }

// runBlockingRepair runs blocking read repair: it writes the result back until enough owners hold
// it that no later read can miss it.
func (r *readRequest) runBlockingRepair(caller context.Context) error {
	for first := true; ; first = false {
		shortfall := r.holderShortfall(r.holdsResult)
		if shortfall.need == 0 {
			return nil
		}
		if first {
			r.writeBackToNonHolders()
		}
		if r.repair.inFlight == 0 {
			missed := r.report.quorumError(shortfall.have)
			missed.Need = shortfall.need
			return fmt.Errorf("result is on too few owners: %w", missed)
		}
		if r.awaitEvent(caller.Done()) == callerGone {
			return r.interruptedError(caller)
		}
	}
}

// writeBackToNonHolders writes the result to all owners that are up and not known to hold it.
func (r *readRequest) writeBackToNonHolders() {
	var owners []store.NodeID
	for _, version := range r.repair.owners.byVersion {
		owners = union(owners, version)
	}
	for _, o := range owners {
		if !r.holdsResult(o) && r.c.isUp(o) {
			r.writeBack(o, r.merged)
		}
	}
}

// writeBack merges a state into an owner's record, in the background.
func (r *readRequest) writeBack(owner store.NodeID, s version.Set) {
	r.repair.inFlight++
	r.c.runInBackground(func() {
		ctx, cancel := r.detachedReplicaContext()
		defer cancel()
		began := r.c.opts.Now()
		var err error
		if owner == r.c.opts.Self {
			_, err = r.c.opts.Local.Merge(ctx, r.partition, r.key, "", s)
		} else {
			err = r.c.opts.Peers.Merge(ctx, r.stamp, owner, r.key, "", s)
		}
		r.responses <- replicaResponse{
			replicaRequest: replicaRequest{owner, owner}, err: err, rtt: r.c.opts.Now() - began, repair: true,
		}
	})
}

// handleRepairResponse handles the answer to a write-back.
func (r *readRequest) handleRepairResponse(resp replicaResponse) {
	r.repair.inFlight--
	switch {
	case resp.err == nil:
		r.c.stats.readRepairs.Add(1)
		r.repair.succeeded++
		r.repair.repaired = append(r.repair.repaired, resp.node)
		r.report.setReplyState(resp.replicaRequest, store.ReplicaRepaired, resp.rtt)
	case errors.Is(resp.err, store.ErrNotOwner) && r.repair.owners.isFormerOwner(resp.node):
		// The node has dropped the old layout versions, which it does only when no node reads from
		// them any more.
		r.repair.repaired = append(r.repair.repaired, resp.node)
	default:
		r.c.log.Debug("read repair failed", "key", string(r.key), "target", resp.node, "err", resp.err)
	}
}

// repairAfterReply runs read repair after the reply is sent. It waits briefly for late answers,
// writes the merge of all answers back to the stale owners, and waits for those writes. Reads that
// are still outstanding then run to their own deadline, so the failure detector sees their
// timeouts.
func (r *readRequest) repairAfterReply() {
	defer r.stopTimers()

	if r.options.Repair == store.RepairNone {
		return
	}
	if r.pending.hasAny() || r.repair.inFlight > 0 {
		r.setAlarm(r.c.opts.StragglerWait)
	}

	for r.pending.hasAny() || r.repair.inFlight > 0 {
		if r.awaitEvent(nil) == alarmFired {
			break
		}
	}

	all := mergeStates(r.successes)
	for _, o := range staleOwners(r.report.place, r.successes, all) {
		if !(r.holdsResult(o) && includesState(r.merged, all)) {
			r.writeBack(o, all)
		}
	}

	for r.repair.inFlight > 0 {
		r.awaitEvent(nil)
	}
}

// includesState reports whether the state have includes everything in want.
func includesState(have, want version.Set) bool { return version.Merge(have, want).Equal(have) }

// staleOwners returns the owners whose answers lack part of want, in order of arrival.
func staleOwners(p placement, found []replicaResponse, want version.Set) (out []store.NodeID) {
	for _, resp := range found {
		if p.isOwner(resp.node) && !includesState(resp.set, want) {
			out = append(out, resp.node)
		}
	}
	return out
}
