package isolation

import (
	"cmp"
	"context"
	"math/bits"
	"slices"
	"time"
)

// An orderSearch looks for an order of the writes that no read has ordered, such that the graph
// stays free of cycles.
//
// It keeps a topological order of the graph (Pearce and Kelly, "A Dynamic Topological Sort
// Algorithm for Directed Acyclic Graphs", 2006), and reads it as an execution. Where two writes of
// a key contradict that execution, it chooses which comes first and adds the edges that follow. If
// these close a cycle, it reverses the latest choice that the cycle depends on.
type orderSearch struct {
	*digraph
	in       [][]int32 // the predecessors of each vertex
	position []int32   // of each vertex in the topological order
	marked   []bool
	choices  []choice

	all       []*transaction
	pending   []*key // to examine
	isPending map[*key]bool
}

// A choice puts one write of a key before another.
type choice struct {
	key           *key
	before, after *version
	edges         int       // in the graph before it
	reversed      *conflict // why the opposite is impossible; nil if it has not been tried
}

// A conflict says that some choices cannot all hold.
type conflict struct {
	choices []int32 // sorted
	example cycle   // one of the cycles that prove it, of the mildest kind
}

// search decides whether some order of writes satisfies a model. The edges must have no cycle that
// the model forbids. If there is no such order, it returns a cycle of one order as an example. It
// gives up after following about limit arcs.
func (a *analysis) search(ctx context.Context, d *dependencies, m model, limit int) (
	violation cycle, decided bool,
) {
	keys := slices.DeleteFunc(slices.Clone(a.keys), func(k *key) bool { return len(k.open) < 2 })
	// Any topological order will do if the model ignores rw edges. It also will for serializable
	// lists, whose unordered appends have no readers.
	if len(keys) == 0 || m.level <= readCommitted || !a.Registers && m.level == serializable {
		return nil, true
	}
	g := newDigraph(d.txns, under(m.ordering, d.edges), m.level == snapshotIsolation)
	s := a.newOrderSearch(g)
	for _, k := range slices.Backward(keys) {
		s.revisit(k)
	}
	for len(s.pending) > 0 {
		k := s.pending[len(s.pending)-1]
		s.pending, s.isPending[k] = s.pending[:len(s.pending)-1], false
		writes := slices.SortedFunc(slices.Values(k.open), func(a, b *version) int {
			return cmp.Compare(s.commit(a.writer), s.commit(b.writer))
		})
		for i, after := range writes[1:] {
			c := choice{key: k, before: writes[i], after: after}
			if s.holds(c) || s.holds(c.reverse()) {
				continue
			}
			if s.work > limit || ctx.Err() != nil {
				return nil, false
			}
			if end(after.writer) < end(c.before.writer) { // real time is the better guess
				c = c.reverse()
			}
			if violation = s.choose(c); violation != nil {
				return violation, true
			}
			s.revisit(k)
		}
	}
	return nil, true
}

// revisit notes that the order may contradict the writes of a key. The latest such key comes first,
// so choices that depend on each other stay close together.
func (s *orderSearch) revisit(k *key) {
	if len(k.open) > 1 && !s.isPending[k] {
		s.pending, s.isPending[k] = append(s.pending, k), true
	}
}

// newOrderSearch begins with an order that is close to real time, since that is most likely right.
func (a *analysis) newOrderSearch(g *digraph) *orderSearch {
	for _, t := range a.txns {
		g.vertex(t.id, false) // some have no edge yet
	}
	n := len(g.node)
	s := &orderSearch{
		digraph: g, in: make([][]int32, n), position: make([]int32, n), marked: make([]bool, n),
		all: a.txns, isPending: make(map[*key]bool),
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
		return cmp.Compare(end(a), end(b))
	}) {
		place(g.vertex(t.id, true))
	}
	for v := range int32(n) {
		place(v)
	}
	clear(s.marked)
	return s
}

func end(t *transaction) time.Duration {
	if t.done == nil {
		return 0
	}
	return t.done.Time
}

func (s *orderSearch) commit(t *transaction) int32 { return s.position[s.vertex(t.id, true)] }

func (c choice) reverse() choice {
	c.before, c.after = c.after, c.before
	return c
}

// implied yields the edges that follow from a choice.
func (c choice) implied(yield func(edge) bool) {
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

// holds reports whether the topological order agrees with a choice.
func (s *orderSearch) holds(c choice) bool {
	for e := range c.implied {
		s.work++
		if from, to := s.ends(e); s.position[from] > s.position[to] {
			return false
		}
	}
	return true
}

// choose makes a choice, and revises it or earlier ones until the graph has no cycle. It returns a
// cycle if all alternatives have failed.
func (s *orderSearch) choose(c choice) cycle {
	c.edges = len(s.edges)
	s.choices = append(s.choices, c)
	for failed := s.apply(); failed != nil; {
		if len(failed.choices) == 0 {
			return failed.example
		}
		last := len(failed.choices) - 1
		s.choices, failed.choices = s.choices[:failed.choices[last]], failed.choices[:last]
		latest := &s.choices[len(s.choices)-1]
		s.removeEdges(latest.edges)
		if latest.reversed != nil {
			failed = latest.reversed.merge(failed)
			continue
		}
		*latest = latest.reverse()
		latest.reversed = failed
		failed = s.apply()
	}
	return nil
}

func (c *conflict) merge(other *conflict) *conflict {
	merged := conflict{slices.Concat(c.choices, other.choices), c.example}
	slices.Sort(merged.choices)
	merged.choices = slices.Compact(merged.choices)
	severity := func(c cycle) int { return bits.OnesCount16(uint16(forbidding(c.kind()))) }
	if severity(other.example) < severity(c.example) {
		merged.example = other.example
	}
	return &merged
}

// apply adds the edges of the latest choice, until one would close a cycle.
func (s *orderSearch) apply() *conflict {
	for e := range s.choices[len(s.choices)-1].implied {
		e.choice = int32(len(s.choices))
		from, to := s.ends(e)
		if s.reorder(from, to) {
			s.out[from] = append(s.out[from], arc{to, int32(len(s.edges))})
			s.in[to], s.edges = append(s.in[to], from), append(s.edges, e)
			continue
		}
		path := append([]edge{e}, s.shortestPath(to, from, func(v int32) bool {
			return s.position[v] <= s.position[from]
		})...)
		c := conflict{example: s.cycleOf(path)}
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

// removeEdges keeps the first n edges. The order remains a topological one.
func (s *orderSearch) removeEdges(n int) {
	for _, e := range slices.Backward(s.edges[n:]) {
		from, to := s.ends(e)
		s.out[from], s.in[to] = s.out[from][:len(s.out[from])-1], s.in[to][:len(s.in[to])-1]
	}
	s.edges = s.edges[:n]
}

// reorder moves vertices so that from precedes to. It fails if there is a path from to to from.
func (s *orderSearch) reorder(from, to int32) bool {
	low, high := s.position[to], s.position[from]
	if high < low {
		return true
	}
	mark := func(all []int32, v int32) []int32 {
		if s.work++; s.marked[v] || s.position[v] < low || s.position[v] > high {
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
				s.revisit(step.key)
			}
		}
	}
	return true
}
