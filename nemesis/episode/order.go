package episode

import (
	"fmt"
	"hash/crc32"
	"slices"

	"cartwheel/nemesis"
)

// An aspect is something that several episodes have in common, such as a pair of faults.
type aspect struct {
	id     int
	weight float64
}

// An aspectTable numbers the aspects of all episodes, by their descriptions.
type aspectTable map[string]int

// pairWeight says how much it is worth to try a first fault with a family of second faults. Most
// published bugs of Dynamo-like stores need replicas that differ, or data that moves. A second
// fault then interrupts the work that is left, or drops what was only in memory.
func pairWeight(first firstFault, family string) float64 {
	weight := 1.0
	switch first.name {
	case "partition": // both sides take writes
		weight = 3.5
	case joinName: // every node sends or drops data
		weight = 2.5
	case "kill", "pause":
		weight = 1.5
	}

	switch {
	case family == "restart", first.changesMembers() && family == "pause": // that interrupts a transfer
		return 3 * weight
	case first.separates() && (family == "returns" || family == leaveName): // hints are waiting
		return 2 * weight
	}
	return weight
}

// aspectsOf returns the aspects of a variant. Single faults weigh more than their pairs, so that
// every kind has its turn before any has a second one.
func (t aspectTable) aspectsOf(v variant) (all []aspect) {
	add := func(weight float64, description ...any) {
		name := fmt.Sprintln(description...)
		if _, isKnown := t[name]; !isKnown {
			t[name] = len(t)
		}
		all = append(all, aspect{t[name], weight * v.reach()})
	}

	first, second := v.first, v.second
	for _, kind := range v.kinds() {
		add(4, "kind", kind)
	}
	if second.name != "" {
		add(6, "family", second.family)
		add(2, "second fault", second.name)
	}

	pair := pairWeight(first, second.family)
	add(pair, "pair", first.name, second.family)
	add(pair/2, "pair", first.name, second.family, v.isAfter)
	add(1, "pair of kinds", first.kind, second.name)
	add(pairWeight(first, ""), "first fault", first.name)
	return all
}

// kinds returns the kind of a variant's first fault. Each change of members is a kind of its own. A
// change or a hook also counts if it comes second.
func (v variant) kinds() (kinds []string) {
	if v.first.changesMembers() {
		kinds = append(kinds, v.first.name)
	} else if v.first.kind != "" {
		kinds = append(kinds, v.first.kind)
	}

	if v.second.changesMembers() {
		kinds = append(kinds, v.second.name)
	} else if v.second.alsoFirst == nemesis.OperatorKind {
		kinds = append(kinds, v.second.alsoFirst)
	}
	return slices.Compact(kinds)
}

// reach estimates how much a variant can show, among those with the same faults. The best have 1.
func (v variant) reach() float64 {
	reach := 1.0
	if v.second.name != v.second.family { // a family begins with its most telling kind
		reach *= 0.95
	}
	if v.isQuiet == v.second.needsRequests { // otherwise requests may repair what the fault has done
		reach *= 0.7
	}

	// After a kill or a pause the other nodes hold the hints, and after a leave the data.
	restHoldsWork := v.first.stopsSide() || v.first.name == leaveName
	switch {
	case v.nodes == noNodes, v.nodes == allNodes:
	case v.nodes.overlapsSide() == restHoldsWork && v.first.kind != nemesis.PartitionKind:
		reach *= 0.8
	case slices.Contains(v.second.sides, allNodes):
		reach *= 0.95
	}

	// Hints are handed off as soon as a separation ends, but data that has just moved may not be
	// safe.
	if v.first.separates() && v.isAfter && v.second.follows == nil ||
		v.first.changesMembers() && v.isAfter == (v.second.family == "pause") {
		reach *= 0.9
	}
	return reach
}

// A Candidate is an episode that a hunt may run next.
type Candidate struct {
	Episode
	Runs int // so far
	Turn int // a lower turn always comes first
}

// Next returns the episode that adds most to the runs so far: among those with the lowest turn, the
// one whose aspects are the rarest. The seed chooses among equal episodes. candidates must not be
// empty.
func Next(candidates []Candidate, seed uint64) Episode {
	uses, turn := map[int]int{}, candidates[0].Turn
	for _, c := range candidates {
		if turn = min(turn, c.Turn); c.Runs == 0 {
			continue
		}
		for _, a := range c.aspects {
			uses[a.id] += c.Runs
		}
	}

	lot := func(e Episode) uint32 { return crc32.ChecksumIEEE(fmt.Append(nil, seed, e.Name, seed)) }
	best, highest := Episode{}, -1.0
	for _, c := range candidates {
		if c.Turn > turn {
			continue
		}
		novelty := 0.0
		for _, a := range c.aspects {
			novelty += a.weight / float64(1+4*uses[a.id])
		}
		if novelty > highest || novelty == highest && lot(c.Episode) > lot(best) {
			best, highest = c.Episode, novelty
		}
	}
	return best
}
