package isolation

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
	"sort"
	"time"
)

// A writeOrderSearch looks for an order of the writes that no read has ordered, such that the graph
// stays free of cycles.
//
// The search keeps a topological order of the graph (Pearce and Kelly, "A Dynamic Topological Sort
// Algorithm for Directed Acyclic Graphs", 2006), and treats that order as an execution. Where two
// writes of a key contradict that execution, the search chooses which write comes first and adds
// the edges that follow. If these edges close a cycle, the search reverses the latest choice that
// the cycle depends on.
type writeOrderSearch struct {
	*digraph
	in       [][]int32 // the predecessors of each vertex
	position []int32   // the index of each vertex in the topological order
	marked   []bool
	choices  []orderChoice

	all     []*transaction
	commits []int32 // the commit vertex of each transaction
	keys    map[*keyHistory]*unorderedKeyWrites
	pending []*unorderedKeyWrites // the keys that have changed spans
}

// unorderedKeyWrites holds the unordered writes of a key. A hot key has thousands, and a choice
// moves only a few, so the search examines only the spans of the topological order that have
// changed.
type unorderedKeyWrites struct {
	key     *keyHistory
	writes  []*version // sorted by the position of their commits, except within changed spans
	changed []indexRange
}

// An indexRange is a range of positions or indices, with both ends included.
type indexRange struct{ low, high int32 }

// An orderChoice puts one write of a key before another.
type orderChoice struct {
	key              *keyHistory
	before, after    *version
	edgeCountBefore  int             // the number of edges in the graph before the choice
	oppositeConflict *choiceConflict // why the opposite is impossible; nil if it has not been tried
}

// A choiceConflict says that some choices cannot all hold.
type choiceConflict struct {
	choices []int32 // sorted
	example cycle   // the mildest of the cycles that prove the conflict
}

// searchWriteOrder decides whether some order of writes satisfies a model. The edges must have no
// cycle that the model forbids. If there is no such order, searchWriteOrder returns a cycle that
// one of the orders produces, as an example. It gives up, with decided set to false, after
// following about limit arcs.
func (a *analysis) searchWriteOrder(
	ctx context.Context, d *dependencyGraph, m model, limit int,
) (violation cycle, decided bool) {
	keys := slices.DeleteFunc(slices.Clone(a.keys), func(k *keyHistory) bool { return len(k.unorderedWrites) < 2 })
	// Any topological order will do if the model ignores rw edges. The same holds for serializable
	// lists, whose unordered appends have no readers.
	if len(keys) == 0 || m.level <= readCommitted || !a.Registers && m.level == serializable {
		return nil, true
	}

	g := newDigraph(d.txns, edgesUnderOrdering(m.ordering, d.edges), m.level == snapshotIsolation)
	s := a.newWriteOrderSearch(g)
	for _, k := range slices.Backward(keys) {
		s.keys[k] = &unorderedKeyWrites{key: k, writes: slices.Clone(k.unorderedWrites)}
		s.markChanged(k, indexRange{0, int32(len(s.position))})
	}

	for len(s.pending) > 0 {
		k := s.pending[len(s.pending)-1]
		s.pending = s.pending[:len(s.pending)-1]
		for _, c := range s.changedPairs(k) {
			if s.agreesWith(c) || s.agreesWith(c.reverse()) {
				continue
			}
			if s.arcsFollowed > limit || ctx.Err() != nil {
				return nil, false
			}
			if completionTime(c.after.writer) < completionTime(c.before.writer) { // real time is the better guess
				c = c.reverse()
			}
			if violation = s.chooseWithBacktracking(c); violation != nil {
				return violation, true
			}
			first, second := s.commitPosition(c.before.writer), s.commitPosition(c.after.writer)
			s.markChanged(k.key, indexRange{min(first, second), max(first, second)}) // c may have been undone
		}
	}
	return nil, true
}

// markChanged notes that a span of the order may contradict the writes of a key. The search
// examines the latest such key first, so choices that depend on each other stay close together.
func (s *writeOrderSearch) markChanged(key *keyHistory, changed indexRange) {
	k := s.keys[key]
	switch {
	case k == nil:
		return
	case len(k.changed) == 0:
		s.pending = append(s.pending, k)
	case k.changed[len(k.changed)-1] == changed:
		return
	}
	k.changed = append(k.changed, changed)
}

// changedPairs sorts the writes of a key again, and returns the pairs of successive writes that
// touch a changed span. Vertices move only within a span, so all other pairs are as before.
func (s *writeOrderSearch) changedPairs(k *unorderedKeyWrites) (pairs []orderChoice) {
	slices.SortFunc(k.changed, func(a, b indexRange) int { return cmp.Compare(a.low, b.low) })
	from := func(position int32) int32 { // the index of the first write at or after a position
		return int32(sort.Search(len(k.writes), func(i int) bool {
			return s.commitPosition(k.writes[i].writer) >= position
		}))
	}

	var indices []indexRange
	for rest := k.changed; len(rest) > 0; {
		merged := rest[0]
		for ; len(rest) > 0 && rest[0].low <= merged.high; rest = rest[1:] {
			merged.high = max(merged.high, rest[0].high)
		}
		first, next := from(merged.low), from(merged.high+1)
		slices.SortFunc(k.writes[first:next], func(a, b *version) int {
			return cmp.Compare(s.commitPosition(a.writer), s.commitPosition(b.writer))
		})
		indices = append(indices, indexRange{first, min(next, int32(len(k.writes)-1))})
	}

	k.changed = k.changed[:0]
	i := int32(1)
	for _, within := range indices {
		for i = max(i, within.low); i <= within.high; i++ {
			pairs = append(pairs, orderChoice{key: k.key, before: k.writes[i-1], after: k.writes[i]})
		}
	}
	return pairs
}

// newWriteOrderSearch begins with an order that is close to real time, since that is most likely
// right.
func (a *analysis) newWriteOrderSearch(g *digraph) *writeOrderSearch {
	commits := make([]int32, len(a.txns))
	for _, t := range a.txns {
		commits[t.id] = g.ensureVertex(t.id, true) // this adds the transactions that have no edge yet
	}

	n := len(g.node)
	s := &writeOrderSearch{
		digraph: g, in: make([][]int32, n), position: make([]int32, n), marked: make([]bool, n),
		all: a.txns, commits: commits, keys: make(map[*keyHistory]*unorderedKeyWrites),
	}
	for v, arcs := range g.out {
		for _, a := range arcs {
			s.in[a.vertex] = append(s.in[a.vertex], int32(v))
		}
	}

	var next int32
	var place func(v int32)
	place = func(v int32) {
		if s.marked[v] {
			return
		}
		s.marked[v] = true
		for _, before := range s.in[v] {
			place(before)
		}
		s.position[v], next = next, next+1
	}

	for _, t := range slices.SortedStableFunc(slices.Values(a.txns), func(a, b *transaction) int {
		return cmp.Compare(completionTime(a), completionTime(b))
	}) {
		place(commits[t.id])
	}

	for v := range int32(n) {
		place(v)
	}
	clear(s.marked)
	return s
}

func completionTime(t *transaction) time.Duration {
	if t.done == nil {
		return 0
	}
	return t.done.Time
}

func (s *writeOrderSearch) commitPosition(t *transaction) int32 { return s.position[s.commits[t.id]] }

func (c orderChoice) reverse() orderChoice {
	c.before, c.after = c.after, c.before
	return c
}

// impliedEdges yields the edges that follow from a choice.
func (c orderChoice) impliedEdges(yield func(edge) bool) {
	to := c.after.writer.id
	if !yield(edge{from: c.before.writer.id, to: to, kind: ww, key: c.key}) {
		return
	}
	for _, r := range c.before.readers {
		if r.id != to && !yield(edge{from: r.id, to: to, kind: rw, key: c.key}) {
			return
		}
	}
}

// agreesWith reports whether the topological order agrees with a choice.
func (s *writeOrderSearch) agreesWith(c orderChoice) bool {
	for e := range c.impliedEdges {
		s.arcsFollowed++
		if from, to := s.edgeVertices(e); s.position[from] > s.position[to] {
			return false
		}
	}
	return true
}

// chooseWithBacktracking makes a choice, and revises it or earlier ones until the graph has no
// cycle. It returns a cycle if all alternatives have failed.
func (s *writeOrderSearch) chooseWithBacktracking(c orderChoice) cycle {
	c.edgeCountBefore = len(s.edges)
	s.choices = append(s.choices, c)
	for failed := s.applyLatestChoice(); failed != nil; {
		if len(failed.choices) == 0 {
			return failed.example
		}
		last := len(failed.choices) - 1
		s.choices, failed.choices = s.choices[:failed.choices[last]], failed.choices[:last]
		latest := &s.choices[len(s.choices)-1]
		s.truncateEdges(latest.edgeCountBefore)
		if latest.oppositeConflict != nil {
			failed = latest.oppositeConflict.merge(failed)
			continue
		}
		*latest = latest.reverse()
		latest.oppositeConflict = failed
		failed = s.applyLatestChoice()
	}
	return nil
}

func (c *choiceConflict) merge(other *choiceConflict) *choiceConflict {
	merged := choiceConflict{slices.Concat(c.choices, other.choices), c.example}
	slices.Sort(merged.choices)
	merged.choices = slices.Compact(merged.choices)
	severity := func(c cycle) int { return bits.OnesCount16(uint16(modelsForbidding(c.anomalyKind()))) }
	if severity(other.example) < severity(c.example) {
		merged.example = other.example
	}
	return &merged
}

// applyLatestChoice adds the edges of the latest choice, until one would close a cycle.
func (s *writeOrderSearch) applyLatestChoice() *choiceConflict {
	for e := range s.choices[len(s.choices)-1].impliedEdges {
		e.choice = int32(len(s.choices))
		from, to := s.edgeVertices(e)
		if s.reorder(from, to) {
			s.out[from] = append(s.out[from], arc{to, int32(len(s.edges))})
			s.in[to], s.edges = append(s.in[to], from), append(s.edges, e)
			continue
		}

		path := append([]edge{e}, s.shortestPath(to, from, func(v int32) bool {
			return s.position[v] <= s.position[from]
		})...)
		c := choiceConflict{example: s.pathToCycle(path)}
		for _, e := range path {
			if e.choice > 0 {
				c.choices = append(c.choices, e.choice)
			}
		}

		slices.Sort(c.choices)
		c.choices = slices.Compact(c.choices)
		return &c
	}
	return nil
}

// truncateEdges keeps the first n edges. The order remains a topological one.
func (s *writeOrderSearch) truncateEdges(n int) {
	for _, e := range slices.Backward(s.edges[n:]) {
		from, to := s.edgeVertices(e)
		s.out[from], s.in[to] = s.out[from][:len(s.out[from])-1], s.in[to][:len(s.in[to])-1]
	}
	s.edges = s.edges[:n]
}

// reorder changes the topological order so that the vertex "from" precedes the vertex "to". It
// returns false if that is impossible, because a path leads from "to" back to "from".
func (s *writeOrderSearch) reorder(from, to int32) bool {
	low, high := s.position[to], s.position[from]
	if high < low {
		return true
	}

	mark := func(all []int32, v int32) []int32 {
		if s.arcsFollowed++; s.marked[v] || s.position[v] < low || s.position[v] > high {
			return all
		}
		s.marked[v] = true
		return append(all, v)
	}

	after, before := mark(nil, to), []int32(nil)
	for i := 0; i < len(after) && !s.marked[from]; i++ {
		for _, a := range s.out[after[i]] {
			after = mark(after, a.vertex)
		}
	}

	acyclic := !s.marked[from]
	if acyclic {
		before = mark(nil, from)
	}

	for i := 0; i < len(before); i++ {
		for _, v := range s.in[before[i]] {
			before = mark(before, v)
		}
	}

	byPosition := func(a, b int32) int { return cmp.Compare(s.position[a], s.position[b]) }
	slices.SortFunc(before, byPosition)
	slices.SortFunc(after, byPosition)
	moved := append(before, after...)
	places := make([]int32, len(moved))
	for i, v := range moved {
		s.marked[v], places[i] = false, s.position[v]
	}

	if !acyclic {
		return false
	}

	slices.Sort(places)
	for i, v := range moved {
		if s.position[v] = places[i]; s.node[v] < s.txns {
			for _, step := range s.all[s.node[v]].steps {
				s.markChanged(step.key, indexRange{low, high})
			}
		}
	}
	return true
}
