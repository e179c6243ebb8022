package invariant

import (
	"errors"
	"slices"
	"time"

	"cartwheel/harness/reference/sim/disk"
	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
)

// An unreadableGap is a record or a partition that a node has reported as unreadable.
type unreadableGap struct {
	since time.Duration
	from  time.Duration // only comparisons with other owners after this time count
	under transition.History
}

// trackUnreadable records new gaps, and checks those that the node considers repaired.
func (ps *processState) trackUnreadable() {
	unreadable := ps.node.Unreadable()
	if slices.Equal(unreadable, ps.unreadable) { // after a restore, it has a thousand partitions
		return
	}
	ps.unreadable = unreadable

	open := map[storage.Unreadable]unreadableGap{}
	for _, u := range unreadable {
		g, known := ps.gaps[u]
		if !known { // the latest anti-entropy round may have revealed it
			g = unreadableGap{since: ps.now, from: ps.round.began, under: ps.layouts()}
		}
		open[u] = g
	}

	for u, g := range ps.gaps {
		if _, ok := open[u]; !ok && !ps.hasEnded() {
			ps.checkGapClosed(u, g)
		}
	}
	ps.gaps = open
}

// checkGapClosed verifies that the node consulted all other owners before it closed a gap, since a
// write may be on only one of them.
func (ps *processState) checkGapClosed(u storage.Unreadable, g unreadableGap) {
	if known, now := ps.settledLayout, ps.layouts(); u.Key == "" && now.Stamp().Number < known.Stamp().Number &&
		known.Owns(ps.ID, u.Partition) && !now.Owns(ps.ID, u.Partition) && !ps.isMajorityRewound(now) {
		ps.recordViolation(damageIsRepaired, "it has forgotten that it owns partition %d, and does not refill it",
			u.Partition)
	}
	if !ps.isInStableLayout(g.under) || !g.under.Owns(ps.ID, u.Partition) {
		return
	}
	// Skip a record that an earlier process may have repaired, or that turned out to be intact.
	if c := ps.copies[u.Key][""]; u.Key != "" && (g.from == 0 || c == nil || c.batchNumber == 0 || c.since < g.since) {
		return
	}
	ps.checkOwnersConsulted(u, g)
}

// isMajorityRewound reports whether most members of a layout run on old disks. They may then
// confirm that layout to each other.
func (m *Monitor) isMajorityRewound(h transition.History) bool {
	rewound := 0
	for _, member := range h.Members() {
		if p := m.processes[member.ID]; p != nil && p.DiskCondition() >= disk.RolledBack {
			rewound++
		}
	}
	return 2*rewound > len(h.Members())
}

func (ps *processState) checkOwnersConsulted(u storage.Unreadable, g unreadableGap) {
	for _, o := range g.under.Owners(u.Partition) {
		if o != ps.ID && ps.callHistoryFor(o).treeComparedAt[u.Partition] <= g.from {
			ps.recordViolation(damageIsRepaired, "it takes damage in partition %d for repaired, and has not asked %s",
				u.Partition, o)
		}
	}
}

// checkGapsSurviveRestart verifies that a node still treats an unrepaired partition as unreadable
// after a restart.
func (ps *processState) checkGapsSurviveRestart(last *processState) {
	now := ps.node.Unreadable()
	for u, g := range last.gaps {
		if u.Key == "" && ps.DiskCondition() != disk.RolledBack && !slices.Contains(now, u) &&
			ps.isInStableLayout(g.under) && g.under.Owns(ps.ID, u.Partition) {
			last.checkOwnersConsulted(u, g)
		}
	}
}

// checkDamageAdmitted verifies that a node answers a read from incomplete data only if it says so,
// and if the caller understands that.
func (ps *processState) checkDamageAdmitted(v *servedCall, q *storepb.ReplicaGetRequest, a *storepb.ReplicaGetReply) {
	if a.GetRefill() != nil && q.GetAcceptsRefill() {
		return
	}

	key := store.Key(q.GetKey())
	if v.layoutsAtStart.Joined() {
		ps.checkUnreadableNotServed(v, v.layoutsAtStart.Newest().Layout.Partition(key), key)
	}
	ps.checkLostRecordRecovered(key, a.GetState())
}

// checkUnreadableNotServed verifies that a node does not answer from data that was unreadable
// throughout the call.
func (ps *processState) checkUnreadableNotServed(v *servedCall, p ring.Partition, key store.Key) {
	if slices.ContainsFunc([]store.Key{"", key}, func(key store.Key) bool {
		g, ok := ps.gaps[storage.Unreadable{Partition: p, Key: key}]
		return ok && g.since < v.began
	}) {
		ps.recordViolation(answersMatchDisk, "its answer to %s hides damage in partition %d", v.method, p)
	}
}

// isRefillRefusal reports whether a peer has refused a read, or qualified its answer, only because
// it is refilling the key's partition.
func (ps *processState) isRefillRefusal(c *peerCall, err error) bool {
	if errors.Is(err, errRefilling) {
		return true
	}

	q, isRead := c.req.(*storepb.ReplicaGetRequest)
	peer, h := ps.processes[c.to], ps.layouts()
	if !isRead || err == nil || peer == nil || !h.Joined() || !errors.Is(rpc.Decode(err), store.ErrCorrupt) {
		return false
	}

	p := h.Newest().Layout.Partition(store.Key(q.GetKey()))
	_, refills := peer.gaps[storage.Unreadable{Partition: p}]
	return refills && !peer.Corrupted()
}

// checkRefillAllowsSloppyRead verifies that a sloppy read has not failed for want of a node that is
// being refilled. Such a read promises no recency, so it only needs some node to have the key.
func (ps *processState) checkRefillAllowsSloppyRead(v *servedCall, m store.Meta) {
	r := v.request
	if r.write != nil || r.strict || r.requiredOwners > 0 || r.repair == store.RepairBlocking {
		return
	}

	own := ps.copies[r.key][""]
	found, answered := own.mustExist() && own.since < v.began, map[store.NodeID]bool{}
	for _, a := range m.Replies {
		if a.State < store.ReplicaFailed {
			answered[a.Node] = true
		}
	}

	refilling := store.NodeID("")
	for _, c := range r.calls {
		if a, ok := c.answer.(*storepb.ReplicaGetReply); ok && len(a.GetState()) > 0 {
			found = true
		}
		if c.refilling {
			answered[c.to], refilling = true, c.to
		}
	}

	if refilling != "" && found && len(answered) >= max(m.Need, r.requiredNodes) {
		ps.recordViolation(availableWhenReachable, "%v is sloppy, and failed because %s is being refilled", r, refilling)
	}
}
