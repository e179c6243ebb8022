package grudge

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"cartwheel/harness"
)

// A Cut is a network partition: a set of links to block.
type Cut struct {
	Links []harness.Link   // sorted, each once
	Side  []harness.NodeID // the nodes that the shape singles out, sorted
}

// Halves splits the nodes at random into two sides of nearly equal size that cannot communicate.
// Side is the smaller one. It needs 2 nodes.
func Halves(r *rand.Rand, nodes []harness.NodeID) Cut {
	return splitOffRandom(r, nodes, len(nodes)/2)
}

// Isolate cuts one random node off from all others, both ways. It needs 2 nodes.
func Isolate(r *rand.Rand, nodes []harness.NodeID) Cut {
	return splitOffRandom(r, nodes, 1)
}

// MinorityMajority splits the nodes into a random minority, which is Side, and the remaining
// majority. It needs 3 nodes.
func MinorityMajority(r *rand.Rand, nodes []harness.NodeID) Cut {
	return splitOffRandom(r, nodes, 1+r.IntN((len(nodes)-1)/2))
}

// MinorityThird splits off the largest random group, Side, that is less than a third of the nodes,
// so that the rest keeps a two-thirds quorum. It needs 4 nodes.
func MinorityThird(r *rand.Rand, nodes []harness.NodeID) Cut {
	return splitOffRandom(r, nodes, (len(nodes)-1)/3)
}

// splitOffRandom separates n random nodes from the rest.
func splitOffRandom(r *rand.Rand, nodes []harness.NodeID, n int) Cut {
	order := shuffledCopy(r, nodes)
	side, rest := order[:n], order[n:]
	return newCut(side, append(linksBetween(side, rest), linksBetween(rest, side)...))
}

// OneWay picks a random group of at most half of the nodes, and blocks one direction between it
// and the rest. Side holds the nodes whose outgoing packets are dropped. It needs 2 nodes.
func OneWay(r *rand.Rand, nodes []harness.NodeID) Cut {
	order := shuffledCopy(r, nodes)
	n := 1 + r.IntN(len(nodes)/2)
	mute, deaf := order[:n], order[n:]
	if r.IntN(2) == 0 {
		mute, deaf = deaf, mute
	}
	return newCut(mute, linksBetween(mute, deaf))
}

// Deaf blocks all packets from the majority to the largest random minority, which is Side. The
// minority can still send to the majority. It needs 3 nodes.
func Deaf(r *rand.Rand, nodes []harness.NodeID) Cut {
	order := shuffledCopy(r, nodes)
	n := (len(nodes) - 1) / 2
	return newCut(order[:n], linksBetween(order[n:], order[:n]))
}

// Bridge splits the nodes into two halves of nearly equal size that cannot communicate directly.
// One random node, which is Side, can still reach both. It needs 3 nodes.
func Bridge(r *rand.Rand, nodes []harness.NodeID) Cut {
	order := shuffledCopy(r, nodes)
	bridge, rest := order[:1], order[1:]
	a, b := rest[:len(rest)/2], rest[len(rest)/2:]
	return newCut(bridge, append(linksBetween(a, b), linksBetween(b, a)...))
}

// MajoritiesRing lets every node reach a majority of the nodes, itself included, but no two nodes
// the same majority. Nodes are placed on a random ring and reach their neighbours up to some
// distance. If a majority needs an odd number of other nodes, each also reaches the opposite node.
// Side is empty. It needs 3 nodes.
func MajoritiesRing(r *rand.Rand, nodes []harness.NodeID) Cut {
	ring := shuffledCopy(r, nodes)
	n := len(ring)
	others := n / 2 // peers that a node needs for a majority
	reach, across := others/2, false
	if others%2 == 1 {
		if across = n%2 == 0; !across {
			reach++ // with odd n, not all nodes can have an odd number of peers
		}
	}
	if n == 3 {
		// A ring of three is fully connected, so use a path instead.
		return newCut(nil, append(linksBetween(ring[:1], ring[2:]), linksBetween(ring[2:], ring[:1])...))
	}

	var links []harness.Link
	for i := range ring {
		for j := range ring {
			d := min((i-j+n)%n, (j-i+n)%n)
			if d > reach && !(across && d == n/2) {
				links = append(links, harness.Link{From: ring[i], To: ring[j]})
			}
		}
	}
	return newCut(nil, links)
}

// Groups lists the links between nodes of different groups, sorted. A node that is in no group
// keeps all its links.
func Groups(groups [][]harness.NodeID) []harness.Link {
	var links []harness.Link
	for i, a := range groups {
		for j, b := range groups {
			if i != j {
				links = append(links, linksBetween(a, b)...)
			}
		}
	}
	return slices.Compact(sortLinks(links))
}

// LinksAcross lists the links between side and all other nodes, in both directions, sorted.
func LinksAcross(nodes, side []harness.NodeID) []harness.Link {
	rest := slices.DeleteFunc(slices.Clone(nodes), func(n harness.NodeID) bool {
		return slices.Contains(side, n)
	})
	return Groups([][]harness.NodeID{side, rest})
}

// Flapping blocks the link between two random nodes in both directions. It needs 2 nodes.
func Flapping(r *rand.Rand, nodes []harness.NodeID) Cut {
	pair := shuffledCopy(r, nodes)[:2]
	return newCut(pair, append(linksBetween(pair[:1], pair[1:]), linksBetween(pair[1:], pair[:1])...))
}

// Clients partitions n random nodes, which are Side, from the clients in both directions. All
// nodes can still reach each other. It needs n nodes.
func Clients(r *rand.Rand, nodes []harness.NodeID, n int) Cut {
	side := shuffledCopy(r, nodes)[:n]
	return newCut(side, WithClients(side))
}

// ClientsOneWay blocks one direction between the clients and one random node, which is Side:
// either requests or responses are lost. It needs 1 node.
func ClientsOneWay(r *rand.Rand, nodes []harness.NodeID) Cut {
	side := shuffledCopy(r, nodes)[:1]
	clients := []harness.NodeID{harness.Clients}
	if r.IntN(2) == 0 {
		return newCut(side, linksBetween(clients, side))
	}
	return newCut(side, linksBetween(side, clients))
}

// WithClients lists the links between the clients and the nodes, in both directions, sorted.
func WithClients(nodes []harness.NodeID) []harness.Link {
	return Groups([][]harness.NodeID{{harness.Clients}, nodes})
}

// All lists every link between different nodes, sorted.
func All(nodes []harness.NodeID) []harness.Link {
	return sortLinks(linksBetween(nodes, nodes))
}

func linksBetween(from, to []harness.NodeID) []harness.Link {
	var links []harness.Link
	for _, f := range from {
		for _, t := range to {
			if f != t {
				links = append(links, harness.Link{From: f, To: t})
			}
		}
	}
	return links
}

func newCut(side []harness.NodeID, links []harness.Link) Cut {
	side = slices.Clone(side)
	slices.Sort(side)
	return Cut{Links: sortLinks(links), Side: side}
}

func sortLinks(links []harness.Link) []harness.Link {
	slices.SortFunc(links, func(a, b harness.Link) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return links
}

func shuffledCopy(r *rand.Rand, nodes []harness.NodeID) []harness.NodeID {
	order := slices.Clone(nodes)
	r.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	return order
}
