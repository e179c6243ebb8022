package property

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// ConflictingOwners is a key for which two nodes name different owners after the time to settle.
const ConflictingOwners = "conflicting-owners"

// finalOwnerListsByNode returns each node's last answer that names the owners, among the answers
// that were given after the load and until a time. The answers are sorted by node.
func (k *sampledKey) finalOwnerListsByNode(until time.Duration) (views []*operation) {
	last := make(map[harness.NodeID]*operation)
	for _, v := range k.ownerLists {
		if v.inv.Phase == harness.Final && v.end <= until {
			last[v.inv.Node] = v
		}
	}
	for _, n := range slices.Sorted(maps.Keys(last)) {
		views = append(views, last[n])
	}
	return views
}

// conflictingOwnerLists returns the last answers of two nodes that conflict: the first answer names
// an owner that the second does not list at all, not even as a fallback node. It returns nil if no
// answers conflict, which none can without a claim of N.
func (s *copySamples) conflictingOwnerLists(k *sampledKey) []*operation {
	views := k.finalOwnerListsByNode(timeline.Forever)
	for _, a := range views {
		owners := a.done.Owners[:min(len(a.done.Owners), s.terms.Replication.N)]
		for _, b := range views {
			unnamed := func(n harness.NodeID) bool { return !slices.Contains(b.done.Owners, n) }
			if slices.ContainsFunc(owners, unnamed) {
				return []*operation{a, b}
			}
		}
	}
	return nil
}

// exemptionForOwnerConflict returns why the nodes of a correct store may name different owners, or "".
func (s *copySamples) exemptionForOwnerConflict() exemption.ID {
	switch {
	case s.moves.Overlap(timeline.Forever, timeline.Forever):
		return exemption.ChangedMembers
	case slices.ContainsFunc(s.nodes, s.states.IsDamaged):
		return exemption.LostDisk
	}
	return ""
}

func (s *copySamples) hasOwnerConflict(k *sampledKey) bool {
	return s.conflictingOwnerLists(k) != nil && s.exemptionForOwnerConflict() == ""
}

// checkOwnerAgreement checks that all nodes name the same owners of a key. Nodes that disagree send
// their requests to different replicas, so that quorums need not overlap.
func (c *replicasCheck) checkOwnerAgreement(k *sampledKey, settled bool) {
	views, conflict := k.finalOwnerListsByNode(timeline.Forever), c.conflictingOwnerLists(k)
	switch n := c.terms.Replication.N; {
	case n == 0 || len(c.nodes) <= n || len(views) < 2: // no two answers can conflict
	case conflict == nil:
		c.agreed.Pass()
	case c.exemptionForOwnerConflict() != "":
		c.agreed.Exempt(c.exemptionForOwnerConflict())
	case !settled || slices.ContainsFunc(conflict, k.isOwnerListOutdated):
		c.agreed.Exempt(exemption.Unconverged)
	default:
		c.agreed.Violate()
		c.report(k, ConflictingOwners, -len(views), func() harness.Anomaly { return k.explainOwnerConflict(views) })
	}
}

// isOwnerListOutdated reports whether a node's last answer about the owners is from an earlier
// round than the node's last read of its copy. The node may have changed its view since.
func (k *sampledKey) isOwnerListOutdated(view *operation) bool {
	read := k.readsAfterLoad[view.inv.Node]
	return read != nil && read.inv.Index > view.inv.Index
}

func (k *sampledKey) explainOwnerConflict(views []*operation) harness.Anomaly {
	a := harness.Anomaly{Key: k.name, Ops: lineIndices(views...), Story: []string{fmt.Sprintf(
		"At %s the nodes still named different owners of key %s, although no members were changing.",
		story.Time(views[0].end), k.name)}}
	a.Story = append(a.Story, "Note: if the nodes need longer to agree, raise --settle.")
	return a
}
