package episode

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

// NodesMin is the fewest nodes with data that an episode needs, so that there is a minority.
const NodesMin = 3

// A group selects the nodes of a fault by their places in a list.
type group int

const (
	noNodes   group = iota
	oneNode         // the first in the list
	minority        // the first in the list, as many as are fewer than half
	side            // the nodes of the first fault: oneNode or minority
	nextSide        // as many as that, and next in the list
	rest            // all but the side
	otherNode       // the last in the list
	allNodes
)

// of returns the nodes of the group, sorted. firstSide is the group of the first fault.
func (g group) of(nodes []harness.NodeID, firstSide group) []harness.NodeID {
	switch g {
	case noNodes:
		nodes = nil
	case oneNode:
		nodes = nodes[:1]
	case minority:
		nodes = nodes[:minoritySize(len(nodes))]
	case nextSide:
		size := len(firstSide.of(nodes, firstSide))
		nodes = nodes[size : 2*size]
	case rest:
		nodes = nodes[len(firstSide.of(nodes, firstSide)):]
	case otherNode:
		nodes = nodes[len(nodes)-1:]
	}
	return slices.Sorted(slices.Values(nodes))
}

func minoritySize(nodes int) int { return (nodes - 1) / 2 }

// faultName returns the name that --nemesis has for a fault of the group.
func (g group) faultName(kind string, firstSide group) string {
	switch {
	case g == nextSide:
		return firstSide.faultName(kind, firstSide)
	case g == minority:
		return "minority"
	case g == rest:
		return "majority"
	case g == allNodes:
		return "all"
	case kind == nemesis.PartitionKind:
		return "isolate"
	}
	return "one"
}

// sideName returns the word for a group in the name of a second fault.
func (g group) sideName() string {
	return map[group]string{oneNode: "side", side: "side", rest: "rest", otherNode: "other", allNodes: "all"}[g]
}

func (g group) overlapsSide() bool { return g == oneNode || g == side || g == allNodes }

// DataNodes returns the nodes among which an episode chooses: all that may hold data.
func DataNodes(nodes []harness.NodeID, layout harness.Layout) []harness.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), layout.HoldsNoData)
}

// orderNodes returns the list from which groups select. The side of the first fault should lack all
// owners of some keys. So the list begins with the nodes that are no owners of one key, and keeps
// nodes together whose names follow each other, as they may on a ring.
func orderNodes(nodes []harness.NodeID, seed uint64, owners []harness.NodeID) []harness.NodeID {
	first := seed % uint64(len(nodes))

	var fallbacks, others []harness.NodeID
	for _, n := range slices.Concat(nodes[first:], nodes[:first]) {
		if slices.Contains(owners, n) {
			others = append(others, n)
		} else {
			fallbacks = append(fallbacks, n)
		}
	}
	return append(fallbacks, others...)
}
