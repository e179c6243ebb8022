package quorum

import (
	"slices"

	"cartwheel/store"
)

// A Group tracks a request that needs a quorum in each of several layouts, as a write does during
// a layout change. Every node is asked on behalf of an owner: itself, or one that it substitutes
// for. Its answer counts in the layouts that contain that owner.
type Group []*Tracker

// NewGroup returns the trackers of one request, given the owners in each layout. In a layout with
// fewer owners than the quorum, all owners are needed. It panics as [New] does.
func NewGroup(want Conditions, mode store.Mode, owners [][]store.NodeID) Group {
	g := make(Group, len(owners))
	for i, o := range owners {
		g[i] = New(want.Within(len(o)), mode, o)
	}
	return g
}

// forEachTracker calls f with the trackers that an answer on behalf of the owner counts for.
func (g Group) forEachTracker(owner store.NodeID, f func(*Tracker)) {
	for _, t := range g {
		if len(g) == 1 || slices.Contains(t.owners, owner) {
			f(t)
		}
	}
}

// Asked notes that a request on behalf of an owner went out to the node.
func (g Group) Asked(n, owner store.NodeID) { g.forEachTracker(owner, func(t *Tracker) { t.Asked(n) }) }

// Acked records the node's acknowledgement on behalf of the owner.
func (g Group) Acked(n, owner store.NodeID) { g.forEachTracker(owner, func(t *Tracker) { t.Acked(n) }) }

// Absent records a "not found" answer that does not count as an acknowledgement.
func (g Group) Absent(n, owner store.NodeID) {
	g.forEachTracker(owner, func(t *Tracker) { t.Absent(n) })
}

// Failed records that the node returned an error or was given up on.
func (g Group) Failed(n, owner store.NodeID) {
	g.forEachTracker(owner, func(t *Tracker) { t.Failed(n) })
}

// Verdict returns Reached if every layout has its quorum, Lost if any cannot reach it, and
// otherwise Pending.
func (g Group) Verdict() Verdict {
	out := Reached
	for _, t := range g {
		switch t.Verdict() {
		case Lost:
			return Lost
		case Pending:
			out = Pending
		}
	}
	return out
}

// Shortfall returns [Tracker.Shortfall] of the first layout that has not reached its quorum.
func (g Group) Shortfall() (counted string, have, need int) {
	for _, t := range g {
		if t.Verdict() != Reached {
			return t.Shortfall()
		}
	}
	return g[0].Shortfall()
}
