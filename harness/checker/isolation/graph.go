package isolation

import (
	"slices"

	"gonum.org/v1/gonum/graph"
	"gonum.org/v1/gonum/graph/iterator"
	"gonum.org/v1/gonum/graph/simple"
	"gonum.org/v1/gonum/graph/topo"
)

// A digraph is a set of edges as adjacency lists. Its vertices are numbered from 0.
//
// In a split graph a transaction has two vertices, its snapshot and its commit, with an arc from
// the first to the second. An rw edge leads from a snapshot to a commit, and every other edge from
// a commit to a snapshot. The cycles of a split graph are therefore those without two adjacent rw
// edges, which are the ones that snapshot isolation forbids.
type digraph struct {
	txns              int32 // the number of transactions, which are the first nodes
	split             bool
	edges             []edge
	out               [][]arc
	node              []int32         // the node of each vertex
	firstVertexByNode map[int32]int32 // the first vertex of each node

	// State of shortestPath.
	visits       []vertexVisit
	round        int32
	arcsFollowed int // arcs followed so far
}

// An arc is an entry of an adjacency list: the adjacent vertex, and the index of the edge. The
// index is -1 for the arc from a transaction's snapshot to its commit.
type arc struct{ vertex, edge int32 }

func newDigraph(txns int32, edges []edge, split bool) *digraph {
	g := &digraph{txns: txns, split: split, edges: edges, firstVertexByNode: make(map[int32]int32)}
	for i, e := range edges {
		from, to := g.edgeVertices(e)
		g.out[from] = append(g.out[from], arc{to, int32(i)})
	}
	return g
}

// ensureVertex returns the snapshot or the commit of a node, and adds the node if it is new.
func (g *digraph) ensureVertex(node int32, commit bool) int32 {
	isSplit := g.split && node < g.txns
	v, known := g.firstVertexByNode[node]
	if !known {
		v = int32(len(g.node))
		g.firstVertexByNode[node] = v
		if isSplit {
			g.node, g.out = append(g.node, node), append(g.out, []arc{{v + 1, -1}})
		}
		g.node, g.out = append(g.node, node), append(g.out, nil)
	}

	if isSplit && commit {
		return v + 1
	}
	return v
}

func (g *digraph) edgeVertices(e edge) (from, to int32) {
	return g.ensureVertex(e.from, e.kind != rw), g.ensureVertex(e.to, e.kind == rw)
}

// cyclicComponents returns the edges of each strongly connected component that has a cycle.
func (g *digraph) cyclicComponents() (all [][]edge) {
	component := make([]int, len(g.node))
	for i, vertices := range topo.TarjanSCC(g) {
		for _, v := range vertices {
			component[v.ID()] = i
		}
	}

	numbers := make(map[int]int)
	for v, arcs := range g.out {
		for _, a := range arcs {
			if a.edge < 0 || component[v] != component[a.vertex] {
				continue
			}
			n, known := numbers[component[v]]
			if !known {
				n, all = len(all), append(all, nil)
				numbers[component[v]] = n
			}
			all[n] = append(all[n], g.edges[a.edge])
		}
	}
	return all
}

// A vertexVisit says how shortestPath reached a vertex.
type vertexVisit struct {
	round, distance int32
	by              arc // by.vertex is the previous vertex on the path
}

// shortestPath returns the edges of a path with the fewest transactions, or nil if there is none.
// If from equals to, the path is a cycle. The path enters only vertices that are allowed.
func (g *digraph) shortestPath(from, to int32, allowed func(vertex int32) bool) []edge {
	if len(g.visits) < len(g.node) {
		g.visits = make([]vertexVisit, len(g.node))
	}

	g.round++
	reached := func(distance int32) bool {
		return g.visits[to].round == g.round && g.visits[to].distance <= distance
	}
	now, next := []int32{from}, []int32(nil)
	for distance := int32(0); len(now) > 0 && !reached(distance); distance++ {
		for i := 0; i < len(now) && !reached(distance); i++ {
			v := now[i]
			g.arcsFollowed += len(g.out[v])
			for _, a := range g.out[v] {
				queue, d := &now, distance // only an edge that leaves a transaction counts
				if a.edge >= 0 && g.node[v] < g.txns {
					queue, d = &next, distance+1
				}
				seen := &g.visits[a.vertex]
				if (seen.round != g.round || d < seen.distance) && allowed(a.vertex) {
					*seen = vertexVisit{g.round, d, arc{v, a.edge}}
					*queue = append(*queue, a.vertex)
				}
			}
		}
		now, next = next, now[:0]
	}

	if g.visits[to].round != g.round {
		return nil
	}

	var path []edge
	for by := g.visits[to].by; ; by = g.visits[by.vertex].by {
		if by.edge >= 0 {
			path = append(path, g.edges[by.edge])
		}
		if by.vertex == from {
			slices.Reverse(path)
			return path
		}
	}
}

// The methods below implement graph.Directed. A simple.DirectedGraph would need several times the
// memory, and cannot hold parallel edges.

func (g *digraph) Node(id int64) graph.Node {
	if id < 0 || id >= int64(len(g.node)) {
		return nil
	}
	return simple.Node(id)
}

func (g *digraph) Nodes() graph.Nodes {
	return iterator.NewImplicitNodes(0, len(g.node), func(id int) graph.Node { return simple.Node(id) })
}

func (g *digraph) From(id int64) graph.Nodes {
	arcs := g.out[id]
	return iterator.NewImplicitNodes(0, len(arcs), func(i int) graph.Node {
		return simple.Node(arcs[i].vertex)
	})
}

func (g *digraph) To(id int64) graph.Nodes {
	var sources []graph.Node
	for v := range int64(len(g.node)) {
		if g.HasEdgeFromTo(v, id) {
			sources = append(sources, simple.Node(v))
		}
	}
	return iterator.NewOrderedNodes(sources)
}

func (g *digraph) HasEdgeFromTo(from, to int64) bool {
	return slices.ContainsFunc(g.out[from], func(a arc) bool { return int64(a.vertex) == to })
}

func (g *digraph) HasEdgeBetween(a, b int64) bool {
	return g.HasEdgeFromTo(a, b) || g.HasEdgeFromTo(b, a)
}

func (g *digraph) Edge(from, to int64) graph.Edge {
	if !g.HasEdgeFromTo(from, to) {
		return nil
	}
	return simple.Edge{F: simple.Node(from), T: simple.Node(to)}
}
