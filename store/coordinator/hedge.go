package coordinator

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
	"time"

	"cartwheel/store"
)

// In the paper, a read asks all N owners and replies after R answers (section 4.5). The extra
// owners hide a slow replica and get repaired, but they add load. With store.RepairSampled most
// reads therefore defer them and hedge: the extra owners are asked only if an answer is
// late or is an error.

// With store.RepairSampled, one read in readsPerRepairSample asks all owners.
const readsPerRepairSample = 10

// isSampledForRepair reports whether the n-th read asks all owners. The choice is aperiodic, so a
// client that cycles through its keys still gets every key sampled.
func isSampledForRepair(n uint64) bool {
	// 2^64 divided by the golden ratio: its multiples are spread evenly
	const golden = 0x9e3779b97f4a7c15
	share, _ := bits.Mul64(n*golden, readsPerRepairSample)
	return share == 0
}

// splitOwnersForHedging splits the owners into those that the n-th read asks immediately and those
// that it asks only if needed. It skips no owner if "not found" does not count toward R, because
// any owner may have the key.
func (r *readRequest) splitOwnersForHedging(n uint64) (first, deferred []store.NodeID) {
	all := r.report.place.owners()
	if r.options.Repair != store.RepairSampled || isSampledForRepair(n) || r.options.NotFound != store.NotFoundCounts {
		return all, nil
	}

	// Prefer this node, which needs no network call, and then the owners that are up.
	rank := func(o store.NodeID) int {
		switch {
		case o == r.c.opts.Self:
			return 0
		case r.isUp(o):
			return 1
		}
		return 2
	}

	byRank := slices.SortedStableFunc(slices.Values(all), func(a, b store.NodeID) int {
		return cmp.Compare(rank(a), rank(b))
	})
	need := min(max(r.options.R, r.options.PR, r.options.NodeConfirms), len(byRank))
	return byRank[:need], byRank[need:]
}

// startHedgeTimer sets the timer after which the skipped owners are asked: HedgeAfter, or a quarter
// of the caller's remaining time if that is shorter.
func (r *quorumRequest) startHedgeTimer(caller context.Context, deferred []store.NodeID) {
	if len(deferred) == 0 {
		return
	}
	r.hedgeAfter = r.c.opts.HedgeAfter
	if end, ok := caller.Deadline(); ok {
		r.hedgeAfter = min(r.hedgeAfter, time.Until(end)/4)
	}
	r.plan.hedging, r.plan.deferredOwners = true, deferred
	r.setAlarm(r.hedgeAfter)
}

// widenHedgedRead widens a hedged read: first to the skipped owners, and on the next call to
// fallbacks for the owners that failed. It returns false if no stage is left, and always for a
// write.
func (r *quorumRequest) widenHedgedRead() bool {
	hedged := len(r.plan.deferredOwners) > 0
	if !r.plan.widen() {
		return false
	}
	if hedged {
		r.c.stats.hedged.Add(1)
		r.setAlarm(r.hedgeAfter)
	} else {
		r.alarm.Stop()
	}
	r.sendPlanned()
	return true
}
