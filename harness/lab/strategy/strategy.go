package strategy

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// Sizes in the membership information: a position on the 128-bit ring of MD5, and a node number.
const (
	positionSizeBytes = 16
	nodeSizeBytes     = 2
)

// ringLength is the length of the ring, in the units of Range.End.
const ringLength = float64(1<<63) * 2

// A Range is a part of the ring. It begins after the end of the range before it, and includes End.
type Range struct {
	End    uint64
	Owners []int // distinct nodes
}

// A Placement says which nodes own which ranges of the ring.
type Placement struct {
	Nodes     int
	Ranges    []Range // in the order of their ends; the first begins where the last ends
	SizeBytes int     // size of the membership information that every node needs to route requests
}

// A token is a position on the ring that belongs to a node.
type token struct {
	at   uint64
	node int
}

// drawTokens returns perNode random positions for each node, in the order of the ring. With the
// same random numbers and more nodes, the first nodes get the same positions.
func drawTokens(rnd *rand.Rand, nodes, perNode int) (out []token) {
	for n := range nodes {
		for range perNode {
			out = append(out, token{rnd.Uint64(), n})
		}
	}
	slices.SortFunc(out, func(a, b token) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.node, b.node))
	})
	return out
}

// ownersClockwise returns the owners of a range: the first distinct nodes clockwise, beginning with
// the token from.
func ownersClockwise(ring []token, from, replicas int) (owners []int) {
	for i := 0; len(owners) < replicas && i < len(ring); i++ {
		if n := ring[(from+i)%len(ring)].node; !slices.Contains(owners, n) {
			owners = append(owners, n)
		}
	}
	return owners
}

// RandomTokens is strategy 1. Each node has perNode random tokens, and the ranges end at the
// tokens. Every node must know all tokens and their nodes.
func RandomTokens(rnd *rand.Rand, nodes, replicas, perNode int) Placement {
	drawn := drawTokens(rnd, nodes, perNode)
	p := Placement{Nodes: nodes, SizeBytes: len(drawn) * (positionSizeBytes + nodeSizeBytes)}
	for i, t := range drawn {
		p.Ranges = append(p.Ranges, Range{t.at, ownersClockwise(drawn, i, replicas)})
	}
	return p
}

// TokensAndPartitions is strategy 2. The ring has equal partitions. The owners of a partition are
// the first nodes whose random tokens follow its end. Every node must know all tokens, their
// nodes, and the owners of each partition.
func TokensAndPartitions(rnd *rand.Rand, nodes, replicas, perNode, partitions int) Placement {
	drawn := drawTokens(rnd, nodes, perNode)
	p := Placement{Nodes: nodes, SizeBytes: len(drawn)*(positionSizeBytes+nodeSizeBytes) +
		partitions*replicas*nodeSizeBytes}
	for q := range partitions {
		end := partitionEnd(q, partitions)
		at, _ := slices.BinarySearchFunc(drawn, end, func(t token, end uint64) int {
			return cmp.Compare(t.at, end)
		})
		p.Ranges = append(p.Ranges, Range{end, ownersClockwise(drawn, at%len(drawn), replicas)})
	}
	return p
}

// EqualTokens is strategy 3. The ring has equal partitions, which are given to nodes at random, to
// each the same number. The next nodes on the ring have the copies. Every node must know the node
// of each partition.
func EqualTokens(rnd *rand.Rand, nodes, replicas, partitions int) Placement {
	drawn := make([]token, partitions)
	for i, q := range rnd.Perm(partitions) {
		drawn[q] = token{partitionEnd(q, partitions), i % nodes}
	}
	return placementFromTokens(drawn, nodes, replicas)
}

// placementFromTokens returns a placement in which partitions belong to the next nodes on the ring.
func placementFromTokens(drawn []token, nodes, replicas int) Placement {
	p := Placement{Nodes: nodes, SizeBytes: len(drawn) * nodeSizeBytes}
	for q := range drawn {
		p.Ranges = append(p.Ranges, Range{drawn[q].at, ownersClockwise(drawn, q, replicas)})
	}
	return p
}

// Joined returns p, which must be of strategy 3, with one more node. The new node takes random
// partitions from the nodes that have the most, until it has its share.
func Joined(rnd *rand.Rand, p Placement, replicas int) Placement {
	drawn, held := make([]token, len(p.Ranges)), make([]int, p.Nodes)
	for q, r := range p.Ranges {
		drawn[q] = token{r.End, r.Owners[0]}
		held[r.Owners[0]]++
	}

	for range len(drawn) / (p.Nodes + 1) {
		most := slices.Max(held)
		for _, q := range rnd.Perm(len(drawn)) {
			if n := drawn[q].node; n < p.Nodes && held[n] == most {
				drawn[q].node = p.Nodes
				held[n]--
				break
			}
		}
	}
	return placementFromTokens(drawn, p.Nodes+1, replicas)
}

// OwnerSets is the method of package ring: equal partitions, each with its own set of owners.
// Every node must know all sets.
func OwnerSets(nodes, replicas, partitions int) (Placement, error) {
	l, err := ring.New(ring.Options{Members: numberedMembers(nodes), Partitions: partitions, Replicas: replicas})
	if err != nil {
		return Placement{}, err
	}
	return placementFromLayout(l), nil
}

// OwnerSetsJoined returns the placement of OwnerSets, and the one after another node has joined.
func OwnerSetsJoined(nodes, replicas, partitions int) (before, after Placement, err error) {
	l, err := ring.New(ring.Options{Members: numberedMembers(nodes), Partitions: partitions, Replicas: replicas})
	if err != nil {
		return before, after, err
	}
	grown, err := l.Change(ring.DefaultRoles(numberedMembers(nodes + 1)))
	if err != nil {
		return before, after, err
	}
	return placementFromLayout(l), placementFromLayout(grown), nil
}

func placementFromLayout(l *ring.Layout) Placement {
	number := map[store.NodeID]int{}
	for i, m := range numberedMembers(len(l.Members())) {
		number[m.ID] = i
	}
	p := Placement{Nodes: len(number), SizeBytes: l.Partitions() * l.Replicas() * nodeSizeBytes}
	for q := range l.Partitions() {
		r := Range{End: partitionEnd(q, l.Partitions())}
		for _, n := range l.Owners(ring.Partition(q)) {
			r.Owners = append(r.Owners, number[n])
		}
		p.Ranges = append(p.Ranges, r)
	}
	return p
}

func numberedMembers(n int) (out []store.Member) {
	for i := range n {
		out = append(out, store.Member{
			ID:      store.NodeID(fmt.Sprintf("n%d", i)),
			Address: fmt.Sprintf("h%d:1", i),
		})
	}
	return out
}

// partitionEnd returns where a partition ends. Partitions are counted from 0.
func partitionEnd(q, partitions int) uint64 {
	if q == partitions-1 {
		return math.MaxUint64
	}
	return uint64(float64(q+1) / float64(partitions) * ringLength)
}

// rangeFraction returns the fraction of the ring that range i covers, 0 to 1.
func (p Placement) rangeFraction(i int) float64 {
	before := p.Ranges[(i+len(p.Ranges)-1)%len(p.Ranges)].End
	if len(p.Ranges) == 1 {
		return 1
	}
	// unsigned arithmetic wraps around as the ring does
	return float64(p.Ranges[i].End-before) / ringLength
}

// Loads returns the fraction of all replicas that each node holds. The sum is 1. With many keys
// and no hot ones, it is also the fraction of the requests that the node serves.
func (p Placement) Loads() []float64 {
	loads := make([]float64, p.Nodes)
	for i, r := range p.Ranges {
		for _, n := range r.Owners {
			loads[n] += p.rangeFraction(i) / float64(len(r.Owners))
		}
	}
	return loads
}

// Efficiency returns the mean load divided by the highest load, 0 to 1. It is the measure of the
// paper's figure 8.
func Efficiency(loads []float64) float64 {
	sum := 0.0
	for _, l := range loads {
		sum += l
	}
	return sum / float64(len(loads)) / slices.Max(loads)
}

// Imbalance returns the fraction of the nodes whose load differs from the mean by more than
// tolerance. In the paper's figure 6 the tolerance is 0.15.
func Imbalance(loads []float64, tolerance float64) float64 {
	mean, outOfBalance := 0.0, 0
	for _, l := range loads {
		mean += l / float64(len(loads))
	}
	for _, l := range loads {
		if math.Abs(l-mean) > tolerance*mean {
			outOfBalance++
		}
	}
	return float64(outOfBalance) / float64(len(loads))
}

// Owners returns the nodes that own a position on the ring.
func (p Placement) Owners(at uint64) []int {
	i, _ := slices.BinarySearchFunc(p.Ranges, at, func(r Range, at uint64) int {
		return cmp.Compare(r.End, at)
	})
	return p.Ranges[i%len(p.Ranges)].Owners
}

// A Step is the cost of a change from one placement to another.
type Step struct {
	Moved float64 // the fraction of all replicas that must be copied, 0 to 1
	// number of new ranges, for which nodes must scan for keys and build new hash trees
	NewRanges int
}

// Between returns the cost of a change. Both placements must have the same number of replicas.
func Between(before, after Placement) (s Step) {
	type extent struct{ begin, end uint64 }
	known := map[extent]bool{}
	for i, r := range before.Ranges {
		known[extent{before.Ranges[(i+len(before.Ranges)-1)%len(before.Ranges)].End, r.End}] = true
	}

	var ends []uint64
	for i, r := range after.Ranges {
		if !known[extent{after.Ranges[(i+len(after.Ranges)-1)%len(after.Ranges)].End, r.End}] {
			s.NewRanges++
		}
		ends = append(ends, r.End)
	}

	for _, r := range before.Ranges {
		ends = append(ends, r.End)
	}

	slices.Sort(ends)
	ends = slices.Compact(ends)
	for i, end := range ends {
		share := float64(end-ends[(i+len(ends)-1)%len(ends)]) / ringLength
		owners, had := after.Owners(end), before.Owners(end)
		for _, n := range owners {
			if !slices.Contains(had, n) {
				s.Moved += share / float64(len(owners))
			}
		}
	}
	return s
}
