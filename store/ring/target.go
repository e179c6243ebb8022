package ring

import (
	"cmp"
	"maps"
	"slices"

	"cartwheel/store"
)

// A shareClaim is what one zone or node asks for when replicas are shared out.
type shareClaim struct {
	name   string
	weight int // above 0
	lo, hi int // least and most that it may get
	// current amount; on equal remainders, the claim that would lose more is rounded up
	current int
}

// apportion divides total among the claims by weight (largest remainders). Each claim gets its
// exact share, rounded up or down, unless that is outside its bounds. The bounds must leave room
// for total. Only integers are used, so every machine gets the same result.
func apportion(total int, claims []shareClaim) map[string]int {
	got := map[string]int{}
	open := slices.Clone(claims)
	for len(open) > 0 {
		weights := 0
		for _, c := range open {
			weights += c.weight
		}

		// The exact share is total*weight/weights. Each round fixes the claims that violate their
		// lower bound, or those that violate their upper bound, whichever weigh more. The next
		// round divides the rest.
		excess := 0
		for _, c := range open {
			excess += min(max(total*c.weight, c.lo*weights), c.hi*weights) - total*c.weight
		}

		before, fixed := len(open), 0
		open = slices.DeleteFunc(open, func(c shareClaim) bool {
			switch share := total * c.weight; {
			case excess >= 0 && share < c.lo*weights:
				got[c.name] = c.lo
			case excess <= 0 && share > c.hi*weights:
				got[c.name] = c.hi
			default:
				return false
			}
			fixed += got[c.name]
			return true
		})
		if len(open) == before {
			roundByLargestRemainder(total, weights, open, got)
			return got
		}
		total -= fixed
	}
	return got
}

// roundByLargestRemainder gives each claim the integer part of its share, and the rest to the
// largest remainders.
func roundByLargestRemainder(total, weights int, open []shareClaim, got map[string]int) {
	left := total
	for _, c := range open {
		got[c.name] = total * c.weight / weights
		left -= got[c.name]
	}

	slices.SortFunc(open, func(a, b shareClaim) int {
		return cmp.Or(
			cmp.Compare(total*b.weight%weights, total*a.weight%weights),
			cmp.Compare(b.current-got[b.name], a.current-got[a.name]), cmp.Compare(a.name, b.name),
		)
	})

	for _, c := range open[:left] {
		got[c.name]++
	}
}

// targetPartitionCounts computes how many partitions each node should hold. It first divides all
// replicas among the zones by capacity, then those of each zone among its nodes. A partition needs
// replicas in as many zones as possible and at most one on each node. These rules give the bounds,
// within which a layout always exists.
func targetPartitionCounts(roles []Role, partitions, replicas int, holds map[store.NodeID]int) map[store.NodeID]int {
	zones := map[string][]Role{}
	for _, r := range roles {
		zones[r.Zone] = append(zones[r.Zone], r)
	}

	names := slices.Sorted(maps.Keys(zones))
	var claims []shareClaim
	for _, z := range names {
		c := shareClaim{name: z}
		for _, r := range zones[z] {
			c.weight += r.Capacity
			c.current += holds[r.ID]
		}
		most := 1 // most replicas of one partition in this zone
		if replicas > len(zones) {
			most += replicas - len(zones)
		}
		if replicas >= len(zones) {
			c.lo = partitions
		}
		c.hi = partitions * min(most, len(zones[z]))
		claims = append(claims, c)
	}

	out := map[store.NodeID]int{}
	for z, total := range apportion(partitions*replicas, claims) {
		var claims []shareClaim
		for _, r := range zones[z] {
			claims = append(claims, shareClaim{
				name: string(r.ID), weight: r.Capacity, hi: partitions,
				current: holds[r.ID],
			})
		}
		for n, count := range apportion(total, claims) {
			out[store.NodeID(n)] = count
		}
	}
	return out
}
