package isolation

import (
	"context"
	"slices"
)

// A cycle is a closed path of edges between transactions, without junctions.
type cycle []edge

// pathToCycle removes the junctions from a closed path that begins at a transaction. A path in a
// split graph may pass a transaction twice, first its commit and then its snapshot. The part of the
// path between those two visits is then the cycle.
func (g *digraph) pathToCycle(path []edge) (c cycle) {
	left := make(map[int32]int) // where the cycle leaves each transaction
	for _, e := range path {
		if e.from < g.txns {
			left[e.from], c = len(c), append(c, e)
		}
		c[len(c)-1].to = e.to
		if i, again := left[e.to]; again {
			c = c[i:]
			break
		}
	}

	for i, e := range c { // prefer a parallel ww or wr edge, which makes the anomaly a worse one
		for _, a := range g.out[g.ensureVertex(e.from, true)] {
			if a.edge >= 0 && g.edges[a.edge].to == e.to && g.edges[a.edge].choice == 0 &&
				g.edges[a.edge].kind < min(c[i].kind, rw) {
				c[i] = g.edges[a.edge]
			}
		}
	}
	return c
}

// anomalyKind returns the kind of anomaly that a cycle is.
func (c cycle) anomalyKind() (kind string) {
	var count [realtime + 1]int
	adjacent := false
	for i, e := range c {
		count[e.kind]++
		adjacent = adjacent || e.kind == rw && c[(i+1)%len(c)].kind == rw
	}

	switch {
	case adjacent:
		kind = G2Item
	case count[rw] > 1:
		kind = GNonadjacent
	case count[rw] == 1:
		kind = GSingle
	case count[wr] > 0:
		kind = G1c
	default:
		kind = G0
	}

	switch {
	case count[realtime] > 0:
		kind += RealtimeSuffix
	case count[process] > 0:
		kind += ProcessSuffix
	}
	return kind
}

// A cycleSearch finds the cycles of a history: in each strongly connected component, the shortest
// of each kind.
type cycleSearch struct {
	txns                int32
	compared            modelSet
	violatedModelsByTxn []modelSet // by transaction: the models that forbid a reported cycle through it
	found               []cycle
}

// findCycles returns some cycles of the graph. If the graph has a cycle that one of the compared
// models forbids, so does the result.
func (d *dependencyGraph) findCycles(ctx context.Context, compared modelSet) []cycle {
	s := cycleSearch{txns: d.txns, compared: compared, violatedModelsByTxn: make([]modelSet, d.txns)}
	s.searchUnderOrdering(ctx, realtimeOrder, d.edges)
	return s.found
}

// searchUnderOrdering finds the cycles among edges, which must be the edges that count under the
// ordering o. In each component it first finds the cycles that also exist under a weaker ordering.
func (s *cycleSearch) searchUnderOrdering(ctx context.Context, o ordering, edges []edge) {
	isProcess := func(e edge) bool { return e.kind == process }
	if o == processOrder && !slices.ContainsFunc(edges, isProcess) {
		o = anyOrder
	}
	for _, component := range s.cyclicComponents(edges, false) {
		if o > anyOrder {
			s.searchUnderOrdering(ctx, o-1, edgesUnderOrdering(o-1, component))
		}
		s.searchComponent(ctx, component, o.suffix())
	}
}

func (s *cycleSearch) cyclicComponents(edges []edge, split bool) [][]edge {
	return newDigraph(s.txns, edges, split).cyclicComponents()
}

// searchComponent looks for the worst kinds of cycles first. The cycles of each kind lie within the
// components that have cycles of the next milder kind.
func (s *cycleSearch) searchComponent(ctx context.Context, edges []edge, suffix string) {
	if ctx.Err() != nil {
		return
	}
	for _, nonadjacent := range s.cyclicComponents(edges, true) {
		for _, g1 := range s.cyclicComponents(withoutKinds(nonadjacent, rw), false) {
			for _, g0 := range s.cyclicComponents(withoutKinds(g1, wr), false) {
				s.keepShortestCycles(g0, false, G0+suffix)
			}
			s.keepShortestCycles(g1, false, G1c+suffix)
		}
		s.keepShortestCycles(nonadjacent, true, GSingle+suffix, GNonadjacent+suffix)
	}
	s.keepShortestCycles(edges, false, G2Item+suffix)
}

// The search in a component tries no further transaction once it has followed cycleArcBudgetBase
// arcs, plus cycleArcBudgetPerEdge for each edge. The limit keeps the time linear, and is enough to
// try every transaction in a component of about a hundred transactions.
const (
	cycleArcBudgetBase    = 50_000
	cycleArcBudgetPerEdge = 8
)

// keepShortestCycles finds the shortest cycle through each transaction of a component, and keeps
// the shortest of each wanted kind. It drops a cycle that shares a transaction with reported cycles
// that already violate the same models.
func (s *cycleSearch) keepShortestCycles(edges []edge, split bool, kinds ...string) {
	g := newDigraph(s.txns, edges, split)
	best := make([]cycle, len(kinds))
	violates := modelsForbidding(kinds[0]) // the same models forbid all the given kinds
	known := func(e edge) bool { return violates&s.compared&^s.violatedModelsByTxn[e.from] == 0 }
	for v, node := range g.node {
		if g.arcsFollowed > cycleArcBudgetBase+cycleArcBudgetPerEdge*len(edges) || len(best[0]) == 2 {
			break
		}
		if node >= s.txns || g.firstVertexByNode[node] != int32(v) {
			continue
		}
		path := g.shortestPath(int32(v), int32(v), func(int32) bool { return true })
		if path == nil {
			continue // only the transaction's commit vertex is in the component
		}
		c := g.pathToCycle(path)
		i := slices.Index(kinds, c.anomalyKind())
		if i >= 0 && (best[i] == nil || len(c) < len(best[i])) && !slices.ContainsFunc(c, known) {
			best[i] = c
		}
	}

	for _, c := range best {
		for _, e := range c {
			s.violatedModelsByTxn[e.from] |= violates
		}
		if c != nil {
			s.found = append(s.found, c)
		}
	}
}
