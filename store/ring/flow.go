package ring

import "math/bits"

// A flowNetwork is a directed graph with capacities and costs. It computes the cheapest flow from
// source to sink by shortest augmenting paths with potentials (Edmonds and Karp 1972). Costs must
// not be negative.
type flowNetwork struct {
	out       [][]int // by vertex: its arcs
	arcs      []arc   // an arc i has its reverse at i^1
	potential []int

	// State of the last search, reused because one layout takes thousands of searches.
	distance, cameFrom []int
	queue              vertexHeap
	nearest            vertexSet // queued at the current distance, as most vertices are; cheaper than queue
}

const source, sink = 0, 1

type arc struct{ to, residual, cost int }

func newFlowNetwork(vertices int) *flowNetwork {
	return &flowNetwork{
		out: make([][]int, vertices), potential: make([]int, vertices),
		distance: make([]int, vertices), cameFrom: make([]int, vertices),
		nearest: make(vertexSet, vertices/64+1),
	}
}

// addArc adds an arc and returns its index.
func (n *flowNetwork) addArc(from, to, room, cost int) int {
	at := len(n.arcs)
	n.arcs = append(n.arcs, arc{to, room, cost}, arc{from, 0, -cost})
	n.out[from], n.out[to] = append(n.out[from], at), append(n.out[to], at+1)
	return at
}

// pushUnit sends one unit along an arc. Before the first augment only arcs of cost 0 may be used:
// the flow must be the cheapest of its size.
func (n *flowNetwork) pushUnit(at int) { n.arcs[at].residual--; n.arcs[at^1].residual++ }

func (n *flowNetwork) hasFlow(at int) bool { return n.arcs[at^1].residual > 0 }

// augment sends one more unit along the cheapest path, and reports whether there was one.
func (n *flowNetwork) augment() bool {
	const far = 1 << 62
	distance, came, line := n.distance, n.cameFrom, &n.queue
	for v := range distance {
		distance[v] = far
	}

	distance[source] = 0
	*line = append((*line)[:0], vertexDistance{0, source})
	clear(n.nearest)
	for here, found := n.popNearest(0); found; here, found = n.popNearest(here.distance) {
		if here.distance > distance[here.vertex] {
			continue
		}
		if here.vertex == sink {
			break
		}

		for _, at := range n.out[here.vertex] {
			a := n.arcs[at]
			if a.residual == 0 {
				continue
			}
			d := here.distance + a.cost + n.potential[here.vertex] - n.potential[a.to]
			if d < distance[a.to] {
				distance[a.to], came[a.to] = d, at
				if d == here.distance {
					n.nearest.flip(a.to)
				} else {
					line.push(vertexDistance{d, a.to})
				}
			}
		}
	}

	if distance[sink] == far {
		return false
	}

	for v := range n.potential { // vertices behind the sink are at least as far away
		n.potential[v] += min(distance[v], distance[sink])
	}

	for v := sink; v != source; v = n.arcs[came[v]^1].to {
		n.pushUnit(came[v])
	}
	return true
}

// popNearest removes the least queued vertex. current is the distance of the one before.
func (n *flowNetwork) popNearest(current int) (vertexDistance, bool) {
	v, found := n.nearest.least()
	next := vertexDistance{current, v}
	if len(n.queue) > 0 && (!found || n.queue[0].less(next)) {
		return n.queue.pop(), true
	}
	if found {
		n.nearest.flip(v)
	}
	return next, found
}

// A vertexSet has a bit for each vertex.
type vertexSet []uint64

func (s vertexSet) flip(vertex int) { s[vertex/64] ^= 1 << (vertex % 64) }

func (s vertexSet) least() (vertex int, found bool) {
	for i, word := range s {
		if word != 0 {
			return 64*i + bits.TrailingZeros64(word), true
		}
	}
	return 0, false
}

type vertexDistance struct{ distance, vertex int }

// less breaks ties by vertex number, so that every node computes the same layout.
func (d vertexDistance) less(o vertexDistance) bool {
	return d.distance < o.distance || d.distance == o.distance && d.vertex < o.vertex
}

// A vertexHeap is a binary heap. It avoids container/heap, which would allocate for each entry.
type vertexHeap []vertexDistance

func (v *vertexHeap) push(d vertexDistance) {
	h := append(*v, d)
	for i := len(h) - 1; i > 0 && d.less(h[(i-1)/2]); i = (i - 1) / 2 {
		h[i], h[(i-1)/2] = h[(i-1)/2], d
	}
	*v = h
}

func (v *vertexHeap) pop() vertexDistance {
	h := *v
	first, last := h[0], len(h)-1
	h[0] = h[last]
	h = h[:last]
	for i, child := 0, 1; child < last; i, child = child, 2*child+1 {
		if child+1 < last && h[child+1].less(h[child]) {
			child++
		}
		if !h[child].less(h[i]) {
			break
		}
		h[i], h[child] = h[child], h[i]
	}

	*v = h
	return first
}
