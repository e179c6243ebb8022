package nemesis

import (
	"math/rand/v2"
	"slices"

	"cartwheel/harness"
	"cartwheel/nemesis/grudge"
	"cartwheel/nemesis/schedule"
)

// forLayout returns the kind for a cluster with a layout. Each fault then chooses its nodes within
// one role that supports it, and faults that no role supports are left out.
func (k Kind) forLayout(layout harness.Layout) Kind {
	if len(layout.Roles) == 0 || k.Name == PacketKind { // a packet fault may take any link
		return k
	}

	var adapted []schedule.Maker
	for _, m := range k.Faults {
		m.Kind = k.Name
		if m, possible := adaptToRoles(m, layout); possible {
			adapted = append(adapted, m)
		}
	}
	k.Faults = adapted
	return k
}

// placeholderNodes show how a fault chooses its nodes. No real node can have these names.
var placeholderNodes = []harness.NodeID{"/1", "/2", "/3", "/4", "/5"}

func adaptToRoles(m schedule.Maker, layout harness.Layout) (adapted schedule.Maker, possible bool) {
	sample := m.Make(rand.New(rand.NewPCG(0, 0)), placeholderNodes)
	sample.Kind, sample.Name = m.Kind, m.Name
	if !slices.ContainsFunc(placeholderNodes, sample.Affects) {
		return m, true // the user or the store chooses its nodes
	}

	takesAll := len(sample.Nodes) == len(placeholderNodes) && !IsSequence(m.Kind, m.Name)
	isolates := faultName{m.Kind, m.Name} == isolateOne
	isTarget := func(n harness.NodeID) bool { return canAffect(layout, n, sample) }
	var candidates []harness.NodeID
	for _, role := range layout.Roles {
		if slices.ContainsFunc(role.Nodes, isTarget) && (len(role.Nodes) >= m.Nodes || isolates) {
			candidates = append(candidates, role.Nodes...)
		}
	}

	adapted = m
	adapted.Make = func(r *rand.Rand, nodes []harness.NodeID) harness.Fault {
		if takesAll {
			return m.Make(r, candidates)
		}
		if isolates {
			return m.Make(r, nodes)
		}

		members := layout.RoleOf(candidates[r.IntN(len(candidates))]).Nodes
		f := m.Make(r, members)
		if len(f.Links) > 0 && !f.OfClients() {
			f = extendPartition(r, f, members, nodes, m.Name == halvesName)
		}
		return f
	}
	return adapted, len(candidates) > 0
}

// canAffect reports whether a fault has anything to affect on a node.
func canAffect(layout harness.Layout, n harness.NodeID, f harness.Fault) bool {
	switch {
	case f.OfClients() || f.Does(harness.RunsTask):
		return !layout.IsBackend(n)
	case f.Does(harness.ImpairsDisk|harness.DropsUnsynced) || f.Point != nil && f.Point.Call != "":
		return !layout.HoldsNoData(n)
	}
	return true
}

// extendPartition extends a partition among the members of a role to all nodes. Each other node is
// placed beside a member, and loses the same links. Unless anySide is set, that member is not one
// of those that the partition singles out.
func extendPartition(r *rand.Rand, f harness.Fault, members, nodes []harness.NodeID, anySide bool) harness.Fault {
	places := slices.DeleteFunc(slices.Clone(members), func(n harness.NodeID) bool { return !f.Affects(n) })
	others := slices.DeleteFunc(slices.Clone(places), func(n harness.NodeID) bool {
		return slices.Contains(f.Nodes, n)
	})
	if !anySide && len(others) > 0 {
		places = others
	}

	var extended harness.Fault
	beside := make(map[harness.NodeID]harness.NodeID)
	for _, n := range slices.Sorted(slices.Values(nodes)) {
		beside[n] = n
		if !slices.Contains(members, n) {
			beside[n] = places[r.IntN(len(places))]
		}
		if slices.Contains(f.Nodes, n) || anySide && slices.Contains(f.Nodes, beside[n]) {
			extended.Nodes = append(extended.Nodes, n)
		}
	}

	extended.Links = slices.DeleteFunc(grudge.All(nodes), func(l harness.Link) bool {
		return !slices.Contains(f.Links, harness.Link{From: beside[l.From], To: beside[l.To]})
	})
	return extended
}

// damageCandidates returns the nodes among which a run damages the files of count nodes. With
// roles, they are those of one role that holds data and keeps an intact majority.
func damageCandidates(r *rand.Rand, layout harness.Layout, nodes []harness.NodeID, count int) []harness.NodeID {
	large := slices.DeleteFunc(layout.DataRoles(), func(role harness.ServiceRole) bool {
		return len(role.Nodes) <= 2*count
	})
	if len(large) == 0 {
		return nodes // there are no roles, or the cluster refuses all damage
	}
	return large[r.IntN(len(large))].Nodes
}

// dropFaultsOnSoleNodes returns the faults that do not take away the only node of a role. No store
// has to serve without such a node.
func dropFaultsOnSoleNodes(faults []harness.Fault, layout harness.Layout) []harness.Fault {
	isSole := func(n harness.NodeID) bool { return len(layout.RoleOf(n).Nodes) == 1 }
	return slices.DeleteFunc(slices.Clone(faults), func(f harness.Fault) bool {
		return slices.ContainsFunc(f.Nodes, isSole)
	})
}
