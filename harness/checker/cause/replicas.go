package cause

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

// Replicas are the nodes that stored a key or handled certain requests for it. Nil stands for any
// node.
type Replicas []harness.NodeID

// ReplicasOf returns the given coordinators, and the nodes that were ever named as owners of a key
// or showed a copy of it. It returns nil if the owners are not known, or if members have changed.
func ReplicasOf(h []harness.Op, key string, coordinators ...harness.NodeID) Replicas {
	nodes, known := slices.Clone(coordinators), false
	for i := range h {
		switch op := &h[i]; {
		case op.Fault != nil && op.Fault.Does(harness.ChangesMembers):
			return nil
		case op.Key != key || !op.IsSample():
		case op.F == harness.Owners && len(op.Owners) > 0:
			nodes, known = append(nodes, op.Owners...), true
		case len(op.Siblings) > 0:
			nodes = append(nodes, op.Node)
		}
	}

	if !known {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(nodes)))
}

// TouchedBy reports whether a fault affected one of the replicas, or a link between them.
func (r Replicas) TouchedBy(f harness.Fault) bool {
	isInvolved := func(n harness.NodeID) bool { return n == harness.Clients || slices.Contains(r, n) }
	switch {
	case r == nil, f.Does(harness.RunsUserCode | harness.RunsTask | harness.SkewsClocks):
		return true // such effects spread to other nodes
	case len(f.Links) > 0:
		return slices.ContainsFunc(f.Links, func(l harness.Link) bool {
			return isInvolved(l.From) && isInvolved(l.To)
		})
	}
	return len(f.Nodes) == 0 || slices.ContainsFunc(f.Nodes, isInvolved)
}

// RelevantFaults returns the faults that touched the replicas.
func (r Replicas) RelevantFaults(faults []timeline.Window) []timeline.Window {
	return slices.DeleteFunc(slices.Clone(faults), func(w timeline.Window) bool {
		return !r.TouchedBy(w.Fault)
	})
}
