package ring

import (
	"slices"

	"cartwheel/store"
)

// A Move is one replica that a change of layout copies to a node.
type Move struct {
	Partition Partition
	To        store.NodeID
	// the previous owners; the new one needs the data of all of them
	From []store.NodeID
}

// Moves returns the replicas to copy for a change from one layout to another, by partition and
// then in the order of owners. Both layouts must have the same number of partitions.
func Moves(from, to *Layout) (out []Move) {
	for p := range Partition(to.Partitions()) {
		for _, n := range to.Owners(p) {
			if !from.Owns(n, p) {
				out = append(out, Move{Partition: p, To: n, From: slices.Clone(from.Owners(p))})
			}
		}
	}
	return out
}

// A Share says what a change of layout means for one node. All numbers are partitions.
type Share struct {
	Role
	Before, After int // held
	Gains, Drops  int // copied to this node, and removed from it
}

// Shares returns the shares of all nodes of both layouts, sorted by id.
func Shares(from, to *Layout) (out []Share) {
	roles := slices.Clone(to.roles)
	for _, r := range from.roles {
		if _, stays := to.Member(r.ID); !stays {
			roles = append(roles, r)
		}
	}

	sortRoles(roles)
	for _, r := range roles {
		s := Share{Role: r}
		for p := range Partition(to.Partitions()) {
			before, after := from.Owns(r.ID, p), to.Owns(r.ID, p)
			s.Before += boolToInt(before)
			s.After += boolToInt(after)
			s.Gains += boolToInt(after && !before)
			s.Drops += boolToInt(before && !after)
		}
		out = append(out, s)
	}
	return out
}

func boolToInt(yes bool) int {
	if yes {
		return 1
	}
	return 0
}
