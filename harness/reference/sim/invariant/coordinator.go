package invariant

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storepb"
)

// checkCoordinatorReply checks a client request when its coordinator replies.
func (ps *processState) checkCoordinatorReply(v *servedCall) {
	r := v.request
	r.ended = ps.now
	if refused := errors.Is(v.err, store.ErrDraining); v.drained && v.err == nil ||
		refused && !v.drained && len(r.calls) == 0 && !r.duplicateID {
		ps.recordViolation(drainedNodesRefuse, "draining is %t, and the error of %v is %v", v.drained, r, v.err)
	}
	if most := ps.config.InFlight; most > 0 && r.concurrent >= most && v.err == nil {
		ps.recordViolation(limitsHold, "it served %v beside %d others, with a limit of %d", r, r.concurrent, most)
	}
	if !ps.isHealthy() || r.duplicateID || !v.layoutsAtStart.Joined() {
		return
	}

	ps.checkNoIdleWait(v)
	if missed, ok := errors.AsType[*store.QuorumError](v.err); ok && missed.Meta.Coordinator == ps.ID {
		ps.checkQuorumFailureCause(v, missed.Meta)
	}

	ps.checkSessionReadAsksAll(v)
	m := v.answer.(interface{ GetMeta() *storepb.Meta }).GetMeta()
	if v.err != nil {
		return
	}

	came, went := v.method == "Forward", m.GetCoordinator() != string(ps.ID)
	if came && went || m.GetForwarded() != (came || went) {
		ps.recordViolation(truthfulReplies, "%s has coordinated its %s of key %q, and forwarded is %t",
			m.GetCoordinator(), v.method, r.key, m.GetForwarded())
	}

	if went {
		if ps.isInStableLayout(v.layoutsAtStart) && ps.ownsKey(v, int(m.GetN())) {
			ps.recordViolation(responsiveOwnersAreUsed, "it forwarded %v, which it owns", r)
		}
		return
	}

	ps.checkFallbacks(v, m)
	ps.checkOldRequestsAwaited(v)
	if r.write != nil {
		ps.checkWriteReachesOwners(v, int(m.GetN()))
		ps.checkWriteReplyMeta(v, m)
	} else if ps.isInStableLayout(v.layoutsAtStart) {
		ps.checkStableLayoutRead(v, m)
	}
}

// preferredNodes returns the first n nodes of a key's preference list.
func preferredNodes(v transition.Version, key store.Key, n int) []store.NodeID {
	list := v.Layout.PreferenceList(v.Layout.Partition(key))
	return list[:min(n, len(list))]
}

// ownsKey reports whether the node is among the first n in the preference list of a request's key.
func (ps *processState) ownsKey(v *servedCall, n int) bool {
	return slices.Contains(preferredNodes(v.layoutsAtStart.Read(), v.request.key, n), ps.ID)
}

// countResponsiveOwners counts the nodes among the first n of the preference list that the
// coordinator had no reason to avoid.
func (ps *processState) countResponsiveOwners(v *servedCall, n int) (count int) {
	for _, o := range preferredNodes(v.layoutsAtStart.Read(), v.request.key, n) {
		if ps.isPeerResponsive(o, v.began) {
			count++
		}
	}
	return count
}

// checkNoIdleWait verifies that a request ends once it has no outstanding calls. A session read is
// allowed to continue, and to ask the owners again.
func (ps *processState) checkNoIdleWait(v *servedCall) {
	r, busy := v.request, v.began
	for _, c := range r.calls {
		busy = max(busy, cmp.Or(c.ended, ps.now))
	}
	idle := ps.runTimeSince(busy)
	behind, ok := errors.AsType[*store.SessionError](v.err)
	if ok { // it may pause between rounds without making calls
		idle -= time.Duration(behind.Meta.Rounds) * promptLatency / 2
	}
	if idle > promptLatency && (!r.isSessionRead || behind != nil) {
		ps.recordViolation(availableWhenReachable, "%v waited for %v with no call under way",
			r, idle.Round(time.Millisecond))
	}
}

// checkQuorumFailureCause verifies that a request missed its quorum only because too few nodes
// responded.
func (ps *processState) checkQuorumFailureCause(v *servedCall, m store.Meta) {
	r := v.request
	if v.abandoned || errors.Is(v.err, context.DeadlineExceeded) || !ps.isInStableLayout(v.layoutsAtStart) ||
		r.write != nil && !ps.ownsKey(v, m.N) {
		return
	}

	ps.checkRefillAllowsSloppyRead(v, m)
	owners, nodes := ps.countResponsiveOwners(v, m.N), ps.countResponsiveOwners(v, ring.MembersMax)
	if r.write == nil && owners == 0 && ps.anyDiskDamaged {
		return // an owner's fenced data may have the only copy
	}

	needed := r.requiredOwners
	if r.strict {
		nodes = owners
	}
	if r.repair == store.RepairBlocking {
		needed = max(needed, m.N-m.Need+1)
	}
	if owners >= needed && nodes >= max(m.Need, r.requiredNodes) {
		ps.recordViolation(availableWhenReachable, "%v failed, although %d nodes answer it: %v", r, nodes, v.err)
	}
}

// checkFallbacks verifies that fallback nodes are used only in sloppy quorums, and only for
// unresponsive owners.
func (ps *processState) checkFallbacks(v *servedCall, m *storepb.Meta) {
	r := v.request
	if r.strict && m.GetStandIns() > 0 {
		ps.recordViolation(quorumsAreMet, "%v is strict, and used a fallback node", r)
	}

	for _, a := range m.GetReplies() {
		owner := store.NodeID(a.GetForNode())
		if n := store.NodeID(a.GetNode()); r.write != nil && owner != "" && !isMember(v.layoutsAtStart, n) {
			ps.recordViolation(responsiveOwnersAreUsed, "%v offered a hint to %s, which is leaving", r, n)
		}
		if a.GetNode() != string(ps.ID) && !r.isSessionRead &&
			ps.isInStableLayout(v.layoutsAtStart) && ps.isPeerResponsive(owner, v.began) {
			ps.recordViolation(responsiveOwnersAreUsed, "%v asked %s instead of %s, which answers", r, a.GetNode(),
				owner)
		}
	}
}
