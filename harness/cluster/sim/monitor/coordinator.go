package monitor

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

// coordinated checks a client request when its coordinator replies.
func (l *life) coordinated(v *servedCall) {
	r := v.request
	r.ended = l.now
	if refused := errors.Is(v.err, store.ErrDraining); v.drained && v.err == nil ||
		refused && !v.drained && len(r.calls) == 0 && !r.twice {
		l.violates(drainedNodesRefuse, "draining is %t, and the error of %v is %v",
			v.drained, r, v.err)
	}
	if most := l.config.InFlight; most > 0 && r.beside >= most && v.err == nil {
		l.violates(limitsHold, "it served %v beside %d others, with a limit of %d", r, r.beside,
			most)
	}
	if !l.well() || r.twice || !v.knew.Joined() {
		return
	}
	l.checkWait(v)
	var missed *store.QuorumError
	if errors.As(v.err, &missed) && missed.Meta.Coordinator == l.ID {
		l.checkFailure(v, missed.Meta)
	}
	l.checkSearch(v)
	m := v.answer.(interface{ GetMeta() *storepb.Meta }).GetMeta()
	if v.err != nil {
		return
	}
	came, went := v.method == "Forward", m.GetCoordinator() != string(l.ID)
	if came && went || m.GetForwarded() != (came || went) {
		l.violates(truthfulReplies, "%s has coordinated its %s of key %q, and forwarded is %t",
			m.GetCoordinator(), v.method, r.key, m.GetForwarded())
	}
	if went {
		if l.steady(v.knew) && l.owns(v, int(m.GetN())) {
			l.violates(noDetours, "it forwarded %v, which it owns", r)
		}
		return
	}
	l.checkFallbacks(v, m)
	l.checkAwaited(v)
	if r.write != nil {
		l.checkWrite(v, int(m.GetN()))
		l.checkReply(v, m)
	} else if l.steady(v.knew) {
		l.checkRead(v, m)
	}
}

// preferred returns the first n nodes of a key's preference list.
func preferred(v transition.Version, key store.Key, n int) []store.NodeID {
	list := v.Layout.PreferenceList(v.Layout.Partition(key))
	return list[:min(n, len(list))]
}

// owns reports whether the node is among the first n in the preference list of a request's key.
func (l *life) owns(v *servedCall, n int) bool {
	return slices.Contains(preferred(v.knew.Read(), v.request.key, n), l.ID)
}

// trusted counts the nodes among the first n of the preference list that the coordinator had no
// reason to avoid.
func (l *life) trusted(v *servedCall, n int) (count int) {
	for _, o := range preferred(v.knew.Read(), v.request.key, n) {
		if l.trusts(o, v.began) {
			count++
		}
	}
	return count
}

// checkWait verifies that a request ends once it has no outstanding calls. A session read is
// allowed to continue, and to ask the owners again.
func (l *life) checkWait(v *servedCall) {
	r, busy := v.request, v.began
	for _, c := range r.calls {
		busy = max(busy, cmp.Or(c.ended, l.now))
	}
	idle := l.now - busy
	var behind *store.SessionError
	if errors.As(v.err, &behind) { // it may pause between rounds without making calls
		idle -= time.Duration(behind.Meta.Rounds) * prompt / 2
	}
	if idle > prompt && (!r.floor || behind != nil) {
		l.violates(availableWhenReachable, "%v waited for %v with no call under way", r,
			idle.Round(time.Millisecond))
	}
}

// checkFailure verifies that a request missed its quorum only because too few nodes responded.
func (l *life) checkFailure(v *servedCall, m store.Meta) {
	r := v.request
	if v.late || errors.Is(v.err, context.DeadlineExceeded) || !l.steady(v.knew) ||
		r.write != nil && !l.owns(v, m.N) {
		return
	}
	owners, nodes, needed := l.trusted(v, m.N), l.trusted(v, ring.MembersMax), r.owners
	if r.strict {
		nodes = owners
	}
	if r.repair == store.RepairBlocking {
		needed = max(needed, m.N-m.Need+1)
	}
	if owners >= needed && nodes >= max(m.Need, r.nodes) {
		l.violates(availableWhenReachable, "%v failed, although %d nodes answer it: %v", r, nodes, v.err)
	}
}

// checkFallbacks verifies that fallback nodes are used only in sloppy quorums, and only for
// unresponsive owners.
func (l *life) checkFallbacks(v *servedCall, m *storepb.Meta) {
	r := v.request
	if r.strict && m.GetStandIns() > 0 {
		l.violates(quorumsAreMet, "%v is strict, and used a fallback node", r)
	}
	for _, a := range m.GetReplies() {
		owner := store.NodeID(a.GetForNode())
		if n := store.NodeID(a.GetNode()); r.write != nil && owner != "" && !member(v.knew, n) {
			l.violates(noDetours, "%v offered a hint to %s, which is leaving", r, n)
		}
		if a.GetNode() != string(l.ID) && !r.floor && l.steady(v.knew) && l.trusts(owner, v.began) {
			l.violates(noDetours, "%v asked %s instead of %s, which answers",
				r, a.GetNode(), owner)
		}
	}
}
