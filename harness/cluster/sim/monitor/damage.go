package monitor

import (
	"slices"
	"time"

	"cartwheel/harness/cluster/sim/disk"
	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// An unreadableGap is a record or a partition that a node has reported as unreadable.
type unreadableGap struct {
	since time.Duration
	from  time.Duration // only comparisons with other owners after this time count
	under transition.History
}

// trackUnreadable records new gaps, and checks those that the node considers repaired.
func (ps *processState) trackUnreadable() {
	open := map[storage.Unreadable]unreadableGap{}
	for _, u := range ps.node.Unreadable() {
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
	if !ps.isInStableLayout(g.under) || !g.under.Owns(ps.ID, u.Partition) {
		return
	}
	// Skip a record that an earlier process may have repaired, or that turned out to be intact.
	if c := ps.copies[u.Key][""]; u.Key != "" && (g.from == 0 || c == nil || c.batchNumber == 0 || c.since < g.since) {
		return
	}
	ps.checkOwnersConsulted(u, g)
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
		if u.Key == "" && ps.Harm() != disk.Rewound && !slices.Contains(now, u) &&
			ps.isInStableLayout(g.under) && g.under.Owns(ps.ID, u.Partition) {
			last.checkOwnersConsulted(u, g)
		}
	}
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
