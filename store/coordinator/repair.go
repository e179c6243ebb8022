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

// resultOwners lists the owners of a key in every live layout version. Blocking repair must store
// the result on enough owners of each version. Later reads may use a newer version, and a node
// whose disk rejects writes cannot record the change and still reads from an older one.
type resultOwners struct {
	byVersion [][]store.NodeID // oldest first
	past      int              // number of versions older than the one that serves reads
	removed   []store.NodeID   // members that were removed by force: no node reads from them
}

// former reports whether a node is an owner only in layout versions that no longer serve reads.
func (o resultOwners) former(n store.NodeID) bool {
	return !slices.ContainsFunc(o.byVersion[o.past:], func(owners []store.NodeID) bool {
		return slices.Contains(owners, n)
	})
}

// A repair tracks the write-backs of one read.
type repair struct {
	owners   resultOwners
	repaired []store.NodeID // owners that were repaired, or that no longer own the key
	open     int            // write-backs in flight
	count    int            // write-backs that succeeded
}

// holdsResult reports whether an owner counts as holding the result: it returned the result, was
// repaired, or no longer serves reads.
func (r *readRequest) holdsResult(n store.NodeID) bool {
	return slices.Contains(r.repair.repaired, n) || slices.Contains(r.repair.owners.removed, n) ||
		slices.ContainsFunc(r.found, func(a answer) bool {
			return a.ask == ask{n, n} && holds(a.set, r.merged)
		})
}

// unmet returns a quorum condition that the read cannot meet with the nodes that are up.
func (r *readRequest) unmet() shortage {
	short := unmet(readConditions(r.options), r.report.place, r.options.Mode, r.c.up)
	if short.need > 0 || r.options.Repair != store.RepairBlocking {
		return short
	}
	return r.holders(func(n store.NodeID) bool { return r.holdsResult(n) || r.c.up(n) })
}

// holders returns the shortfall of the first layout version in which too few owners satisfy
// counts, or the zero shortage if every version has enough.
func (r *readRequest) holders(counts func(store.NodeID) bool) shortage {
	for _, owners := range r.repair.owners.byVersion {
		have, need := countUp(owners, counts), r.holdersNeeded(len(owners))
		if have < need {
			return shortage{"owners", have, need}
		}
	}
	return shortage{}
}

// holdersNeeded returns how many of n owners must hold a result for any R owners to include one.
func (r *readRequest) holdersNeeded(n int) int { return n - min(r.options.R, n) + 1 }

// repairFirst runs blocking read repair: it writes the result back until enough owners hold it
// that no later read can miss it.
func (r *readRequest) repairFirst(caller context.Context) error {
	for first := true; ; first = false {
		short := r.holders(r.holdsResult)
		if short.need == 0 {
			return nil
		}
		if first {
			r.writeBackToAll()
		}
		if r.repair.open == 0 {
			missed := r.report.failure(short.have)
			missed.Need = short.need
			return fmt.Errorf("result is on too few owners: %w", missed)
		}
		if r.next(caller.Done()) == callerGone {
			return r.cutShort(caller)
		}
	}
}

// writeBackToAll writes the result to all owners that are up and not known to hold it.
func (r *readRequest) writeBackToAll() {
	var owners []store.NodeID
	for _, version := range r.repair.owners.byVersion {
		owners = union(owners, version)
	}
	for _, o := range owners {
		if !r.holdsResult(o) && r.c.up(o) {
			r.writeBack(o, r.merged)
		}
	}
}

// writeBack merges a state into an owner's record, in the background.
func (r *readRequest) writeBack(owner store.NodeID, s version.Set) {
	r.repair.open++
	r.c.start(func() {
		ctx, cancel := r.replicaContext()
		defer cancel()
		began := r.c.opts.Now()
		var err error
		if owner == r.c.opts.Self {
			_, err = r.c.opts.Local.Merge(ctx, r.partition, r.key, "", s)
		} else {
			err = r.c.opts.Peers.Merge(ctx, r.stamp, owner, r.key, "", s)
		}
		r.answers <- answer{
			ask: ask{owner, owner}, err: err, rtt: r.c.opts.Now() - began, repair: true,
		}
	})
}

// repaired handles the answer to a write-back.
func (r *readRequest) repaired(a answer) {
	r.repair.open--
	switch {
	case a.err == nil:
		r.c.stats.readRepairs.Add(1)
		r.repair.count++
		r.repair.repaired = append(r.repair.repaired, a.node)
		r.report.mark(a.ask, store.ReplicaRepaired, a.rtt)
	case errors.Is(a.err, store.ErrNotOwner) && r.repair.owners.former(a.node):
		// The node has dropped the old layout versions, which it does only when no node reads from
		// them any more.
		r.repair.repaired = append(r.repair.repaired, a.node)
	default:
		r.c.log.Debug("read repair failed", "key", string(r.key), "target", a.node, "err", a.err)
	}
}

// finish runs read repair after the reply is sent. It waits briefly for late answers, writes the
// merge of all answers back to the stale owners, and waits for those writes. Reads that are still
// outstanding then run to their own deadline, so the failure detector sees their timeouts.
func (r *readRequest) finish() {
	defer r.stopTimers()
	if r.options.Repair == store.RepairNone {
		return
	}
	if r.open.any() || r.repair.open > 0 {
		r.setAlarm(r.c.opts.StragglerWait)
	}
	for r.open.any() || r.repair.open > 0 {
		if r.next(nil) == timeUp {
			break
		}
	}
	all := join(r.found)
	for _, o := range behind(r.report.place, r.found, all) {
		if !(r.holdsResult(o) && holds(r.merged, all)) {
			r.writeBack(o, all)
		}
	}
	for r.repair.open > 0 {
		r.next(nil)
	}
}

// holds reports whether the state have includes everything in want.
func holds(have, want version.Set) bool { return version.Merge(have, want).Equal(have) }

// behind returns the owners whose answers lack part of want, in order of arrival.
func behind(p placement, found []answer, want version.Set) (out []store.NodeID) {
	for _, a := range found {
		if p.isOwner(a.node) && !holds(a.set, want) {
			out = append(out, a.node)
		}
	}
	return out
}
