package ring

// A network is a directed graph with capacities and costs. It computes the cheapest flow from
// source to sink by shortest augmenting paths with potentials (Edmonds and Karp 1972). Costs must
// not be negative.
type network struct {
	out       [][]int // by vertex: its arcs
	arcs      []arc   // an arc i has its reverse at i^1
	potential []int

	// State of the last search, reused because one layout takes thousands of searches.
	distance, came []int
	line           queue
}

const source, sink = 0, 1

type arc struct{ to, room, cost int }

func newNetwork(vertices int) *network {
	return &network{
		out: make([][]int, vertices), potential: make([]int, vertices),
		distance: make([]int, vertices), came: make([]int, vertices),
	}
}

// add adds an arc and returns its index.
func (n *network) add(from, to, room, cost int) int {
	at := len(n.arcs)
	n.arcs = append(n.arcs, arc{to, room, cost}, arc{from, 0, -cost})
	n.out[from], n.out[to] = append(n.out[from], at), append(n.out[to], at+1)
	return at
}

// push sends one unit along an arc. Before the first augment only arcs of cost 0 may be used: the
// flow must be the cheapest of its size.
func (n *network) push(at int) { n.arcs[at].room--; n.arcs[at^1].room++ }

func (n *network) flows(at int) bool { return n.arcs[at^1].room > 0 }

// augment sends one more unit along the cheapest path, and reports whether there was one.
func (n *network) augment() bool {
	const far = 1 << 62
	distance, came, line := n.distance, n.came, &n.line
	for v := range distance {
		distance[v] = far
	}
	distance[source] = 0
	*line = append((*line)[:0], stop{0, source})
	for len(*line) > 0 {
		here := line.pop()
		if here.distance > distance[here.vertex] {
			continue
		}
		if here.vertex == sink {
			break
		}
		for _, at := range n.out[here.vertex] {
			a := n.arcs[at]
			if a.room == 0 {
				continue
			}
			d := here.distance + a.cost + n.potential[here.vertex] - n.potential[a.to]
			if d < distance[a.to] {
				distance[a.to], came[a.to] = d, at
				line.push(stop{d, a.to})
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
		n.push(came[v])
	}
	return true
}

type stop struct{ distance, vertex int }

// before breaks ties by vertex number, so that every node computes the same layout.
func (s stop) before(o stop) bool {
	return s.distance < o.distance || s.distance == o.distance && s.vertex < o.vertex
}

// A queue is a binary heap. It avoids container/heap, which would allocate for each stop.
type queue []stop

func (q *queue) push(s stop) {
	h := append(*q, s)
	for i := len(h) - 1; i > 0 && s.before(h[(i-1)/2]); i = (i - 1) / 2 {
		h[i], h[(i-1)/2] = h[(i-1)/2], s
	}
	*q = h
}

func (q *queue) pop() stop {
	h := *q
	first, last := h[0], len(h)-1
	h[0] = h[last]
	h = h[:last]
	for i, child := 0, 1; child < last; i, child = child, 2*child+1 {
		if child+1 < last && h[child+1].before(h[child]) {
			child++
		}
		if !h[child].before(h[i]) {
			break
		}
		h[i], h[child] = h[child], h[i]
	}
	*q = h
	return first
}
