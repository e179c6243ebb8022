package timeline

import (
	"slices"

	"cartwheel/harness"
)

// A Reach describes which nodes could reach each other while certain faults were active.
type Reach struct {
	nodes    []harness.NodeID
	down     map[harness.NodeID]bool // dead or paused
	ReadOnly map[harness.NodeID]bool // nodes that cannot write to disk, and forward writes
	cut      map[harness.Link]bool   // blocked links, including those of [harness.Clients]
	// Uncertain is set if one of the faults makes it impossible to say which requests must
	// succeed.
	Uncertain bool
}

// ReachUnder computes the connectivity of the cluster under a set of faults.
func ReachUnder(nodes []harness.NodeID, faults []harness.Fault) *Reach {
	r := &Reach{
		nodes: nodes, down: map[harness.NodeID]bool{}, ReadOnly: map[harness.NodeID]bool{},
		cut: map[harness.Link]bool{},
	}

	for _, f := range faults {
		switch {
		case f.Does(harness.BlocksLinks):
			r.applyPartition(f)
		case f.Does(harness.FreezesNodes | harness.KillsNodes):
			addToSet(r.down, f.Nodes)
		case f.Does(harness.ImpairsDisk) && f.Disk != nil && (f.Disk.Full || f.Disk.ReadOnly):
			addToSet(r.ReadOnly, f.Nodes)
		case f.Does(harness.RunsTask):
			if f.Does(harness.RefusesClients) { // a drained node still serves other nodes
				for _, n := range f.Nodes {
					r.cut[harness.Link{From: harness.Clients, To: n}] = true
				}
			}
		default: // degraded links and flaky disks fail requests unpredictably
			r.Uncertain = true
		}
	}
	return r
}

func addToSet(set map[harness.NodeID]bool, nodes []harness.NodeID) {
	for _, n := range nodes {
		set[n] = true
	}
}

// applyPartition blocks the links that a fault lists. If it lists none, it blocks all links between
// the fault's nodes and the others.
func (r *Reach) applyPartition(f harness.Fault) {
	for _, l := range f.Links {
		r.cut[l] = true
	}
	if len(f.Links) > 0 {
		return
	}
	for _, a := range f.Nodes {
		for _, b := range r.nodes {
			if !slices.Contains(f.Nodes, b) {
				r.cut[harness.Link{From: a, To: b}], r.cut[harness.Link{From: b, To: a}] = true, true
			}
		}
	}
}

// isServing reports whether the node is up and clients can reach it.
func (r *Reach) isServing(n harness.NodeID) bool {
	return !r.down[n] && r.areConnected(harness.Clients, n)
}

// CanReach reports whether node a can get responses from node b.
func (r *Reach) CanReach(a, b harness.NodeID) bool {
	return a == b || !r.down[a] && !r.down[b] && r.areConnected(a, b)
}

func (r *Reach) areConnected(a, b harness.NodeID) bool {
	return !r.cut[harness.Link{From: a, To: b}] && !r.cut[harness.Link{From: b, To: a}]
}

// ReachableFrom returns the nodes that n can get responses from, including n.
func (r *Reach) ReachableFrom(n harness.NodeID) (out []harness.NodeID) {
	for _, m := range r.nodes {
		if r.CanReach(n, m) {
			out = append(out, m)
		}
	}
	return out
}

// Isolated reports whether n and the nodes that it reaches form a fully connected group that
// reaches no other node.
func (r *Reach) Isolated(n harness.NodeID) bool {
	among := r.ReachableFrom(n)
	return !slices.ContainsFunc(among, func(m harness.NodeID) bool {
		return !slices.Equal(r.ReachableFrom(m), among)
	})
}

// writableNodes returns those of the nodes that can write to disk.
func (r *Reach) writableNodes(nodes []harness.NodeID) []harness.NodeID {
	return slices.DeleteFunc(
		slices.Clone(nodes),
		func(n harness.NodeID) bool { return r.ReadOnly[n] },
	)
}

// MustServe reports whether a sloppy-quorum request to node n must succeed. It must if every
// possible coordinator reaches at least need nodes.
func (r *Reach) MustServe(n harness.NodeID, need int, write bool) bool {
	if !r.isServing(n) {
		return false
	}
	if !write {
		return len(r.ReachableFrom(n)) >= need // a node that cannot write still serves reads
	}

	coordinators := r.writableNodes(r.ReachableFrom(n))
	return len(coordinators) > 0 && !slices.ContainsFunc(coordinators, func(d harness.NodeID) bool {
		return len(r.writableNodes(r.ReachableFrom(d))) < need
	})
}

// MostOwners returns the maximum number of a key's owners that a request to node n can have
// reached. Any node that n reaches may have coordinated the request.
func (r *Reach) MostOwners(n harness.NodeID, owners []harness.NodeID) (most int) {
	for _, d := range r.ReachableFrom(n) {
		heard := 0
		for _, o := range owners {
			if r.CanReach(d, o) {
				heard++
			}
		}
		most = max(most, heard)
	}
	return most
}

// OwnersMustServe is MustServe for strict quorums: every possible coordinator must reach at least
// need of the key's owners. It returns false if any node cannot write to disk.
func (r *Reach) OwnersMustServe(n harness.NodeID, owners []harness.NodeID, need int, write bool) bool {
	if !r.isServing(n) || len(r.ReadOnly) > 0 {
		return false
	}
	coordinators := []harness.NodeID{n}
	if write && !slices.Contains(owners, n) {
		coordinators = r.reachableAmong(owners, n)
	}
	return len(coordinators) > 0 && !slices.ContainsFunc(coordinators, func(d harness.NodeID) bool {
		return len(r.reachableAmong(owners, d)) < need
	})
}

// reachableAmong returns those of the nodes that n can reach.
func (r *Reach) reachableAmong(nodes []harness.NodeID, n harness.NodeID) []harness.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(o harness.NodeID) bool { return !r.CanReach(n, o) })
}
