package invariant

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/membership"
	"cartwheel/store/ring"
)

// describeUnfairLayout describes a guarantee of [ring.Layout.Change] that a layout violates, or
// returns "".
func describeUnfairLayout(l *ring.Layout) string {
	roles, zones := map[store.NodeID]ring.Role{}, map[string]bool{}
	for _, r := range l.Roles() {
		roles[r.ID], zones[r.Zone] = r, true
	}

	leads := map[store.NodeID]int{}
	for p := range ring.Partition(l.Partitions()) {
		in := map[string]bool{}
		for _, o := range l.Owners(p) {
			in[roles[o].Zone] = true
		}
		leads[l.Owners(p)[0]]++
		if len(in) < min(len(zones), l.Replicas()) {
			return fmt.Sprintf("partition %d is in %d of %d zones", p, len(in), len(zones))
		}
	}

	for p := range ring.Partition(l.Partitions()) {
		for _, o := range l.Owners(p) {
			if first := l.Owners(p)[0]; (partitionShare{leads[first], roles[first].Capacity}).exceedsPerCapacity(
				partitionShare{leads[o], roles[o].Capacity}) {
				return fmt.Sprintf("%s is the first owner of %d partitions and %s of %d",
					first, leads[first], o, leads[o])
			}
		}
	}
	return describeUnevenShares(ring.Shares(l, l), l)
}

// A partitionShare is the number of partitions that a node or zone has, with its capacity.
type partitionShare struct{ partitions, capacity int }

// exceedsPerCapacity reports whether a has more per capacity than b, beyond what rounding explains.
func (a partitionShare) exceedsPerCapacity(b partitionShare) bool {
	return (a.partitions-1)*b.capacity >= (b.partitions+1)*a.capacity
}

// describeUnevenShares describes shares that are needlessly out of proportion to capacity, or
// returns "". The shares must list only members, of a layout with the same numbers of partitions
// and replicas as like.
func describeUnevenShares(shares []ring.Share, like *ring.Layout) string {
	q, zones, room := like.Partitions(), map[string]partitionShare{}, map[string]int{}
	for _, a := range shares {
		z := zones[a.Zone]
		zones[a.Zone], room[a.Zone] = partitionShare{z.partitions + a.After, z.capacity + a.Capacity}, room[a.Zone]+q
		for _, b := range shares {
			if a.Zone == b.Zone && b.After < q &&
				(partitionShare{a.After, a.Capacity}).exceedsPerCapacity(partitionShare{b.After, b.Capacity}) {
				return fmt.Sprintf("%s owns %d partitions and %s %d, with capacities of %d and %d",
					a.ID, a.After, b.ID, b.After, a.Capacity, b.Capacity)
			}
		}
	}

	least, most := 0, q // bounds per zone that spread each partition over the most zones
	if spare := like.Replicas() - len(zones); spare >= 0 {
		least, most = q, (spare+1)*q
	}

	names := slices.Sorted(maps.Keys(zones))
	for _, a := range names {
		for _, b := range names {
			x, y := zones[a], zones[b]
			if x.partitions > least && y.partitions < min(most, room[b]) && x.exceedsPerCapacity(y) {
				return fmt.Sprintf("zone %q owns %d partitions and %q %d, with capacities of %d and %d",
					a, x.partitions, b, y.partitions, x.capacity, y.capacity)
			}
		}
	}
	return ""
}

// checkPlanShares verifies that the shares in a staged plan are proportional to capacity.
func (ps *processState) checkPlanShares(v *servedCall, p admin.Plan) {
	if !ps.isInStableLayout(v.layoutsAtStart) {
		return
	}

	stays := map[store.NodeID]bool{}
	for _, w := range p.Wishes {
		stays[w.Node], stays[w.Other] = w.Kind == membership.Join || w.Kind == membership.Set, true
	}

	shares := slices.DeleteFunc(p.Shares, func(s ring.Share) bool {
		isStaying, named := stays[s.ID]
		return named && !isStaying
	})
	if problem := describeUnevenShares(shares, v.layoutsAtStart.Newest().Layout); problem != "" {
		ps.recordViolation(fairLayouts, "in its plan %s", problem)
	}
}

// describeWastefulMoves describes two partition moves that a single one could replace, or returns
// "". That is the case if a node gives a partition to another node of its zone, and receives one
// that the other could have taken directly.
func describeWastefulMoves(from, to *ring.Layout) string {
	zone, moves := map[store.NodeID]string{}, ring.Moves(from, to)
	for _, r := range to.Roles() {
		zone[r.ID] = r.Zone
	}

	for _, gets := range moves {
		for _, gives := range moves {
			if n := gets.To; from.Owns(n, gives.Partition) && !to.Owns(n, gives.Partition) &&
				zone[n] == zone[gives.To] && !to.Owns(gives.To, gets.Partition) {
				return fmt.Sprintf("%s could keep partition %d if %s took %d",
					n, gives.Partition, gives.To, gets.Partition)
			}
		}
	}
	return ""
}
