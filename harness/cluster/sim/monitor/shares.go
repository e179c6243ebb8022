package monitor

import (
	"fmt"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// unfair returns which promise of [ring.Layout.Change] a layout breaks, or "".
func unfair(l *ring.Layout) string {
	roles, zones := map[store.NodeID]ring.Role{}, map[string]bool{}
	for _, r := range l.Roles() {
		roles[r.ID], zones[r.Zone] = r, true
	}
	owns, leads := map[store.NodeID]int{}, map[store.NodeID]int{}
	for p := range ring.Partition(l.Partitions()) {
		in := map[string]bool{}
		for _, o := range l.Owners(p) {
			owns[o]++
			in[roles[o].Zone] = true
		}
		leads[l.Owners(p)[0]]++
		if len(in) < min(len(zones), l.Replicas()) {
			return fmt.Sprintf("partition %d is in %d of %d zones", p, len(in), len(zones))
		}
	}
	// exceeds allows for shares that were rounded.
	exceeds := func(count map[store.NodeID]int, a, b store.NodeID) bool {
		return (count[a]-1)*roles[b].Capacity >= (count[b]+1)*roles[a].Capacity
	}
	for _, a := range l.Roles() {
		for _, b := range l.Roles() {
			if a.Zone == b.Zone && owns[b.ID] < l.Partitions() && exceeds(owns, a.ID, b.ID) {
				return fmt.Sprintf("%s owns %d partitions and %s %d, with capacities of %d and %d",
					a.ID, owns[a.ID], b.ID, owns[b.ID], a.Capacity, b.Capacity)
			}
		}
	}
	for p := range ring.Partition(l.Partitions()) {
		for _, o := range l.Owners(p) {
			if first := l.Owners(p)[0]; exceeds(leads, first, o) {
				return fmt.Sprintf("%s is the first owner of %d partitions and %s of %d",
					first, leads[first], o, leads[o])
			}
		}
	}
	return ""
}

// wasteful returns two moves of a change that one could replace, or "": a node gives a partition
// to another of its zone, and gets one that the other could have taken instead.
func wasteful(from, to *ring.Layout) string {
	zone, moves := map[store.NodeID]string{}, ring.Moves(from, to)
	for _, r := range to.Roles() {
		zone[r.ID] = r.Zone
	}
	for _, gets := range moves {
		for _, gives := range moves {
			if n := gets.To; from.Owns(n, gives.Partition) && !to.Owns(n, gives.Partition) &&
				zone[n] == zone[gives.To] && !to.Owns(gives.To, gets.Partition) {
				return fmt.Sprintf("%s could keep partition %d if %s took %d", n, gives.Partition,
					gives.To, gets.Partition)
			}
		}
	}
	return ""
}
