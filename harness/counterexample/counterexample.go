package counterexample

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

// triesMax limits how often the checker runs.
const triesMax = 400

// Of returns the indices of a small set of operations that reproduces anomaly a, from the finding
// f of checker c. It lists invocations and completions in history order. It returns nil if no
// subset reproduces the anomaly without adding a new kind of anomaly, or if ctx ends first.
//
// The set is minimal unless ctx or the number of tries ended the search: without any one of its
// operations, the anomaly would change or disappear. h must be valid, and is not changed.
func Of(ctx context.Context, c harness.Checker, h []harness.Op, f harness.Finding,
	a harness.Anomaly,
) []int {
	s := newSearch(h, a)
	s.found = f.Counts
	shows := func(chosen []int) bool {
		s.tries++
		return s.reproduces(c.Check(ctx, s.history(chosen)))
	}
	var left []int
	for _, first := range [][]int{s.proof, s.near, s.all} {
		if len(first) > 0 && ctx.Err() == nil && shows(first) {
			left = first
			break
		}
	}
	if left == nil {
		return nil
	}
	for size := (len(left) + 1) / 2; size > 0 && len(left) > 1; {
		smaller := false
		for from := 0; from < len(left) && s.tries < triesMax && ctx.Err() == nil; {
			rest := slices.Concat(left[:from], left[min(from+size, len(left)):])
			if len(rest) > 0 && shows(rest) {
				left, smaller = rest, true
			} else {
				from += size
			}
		}
		if s.tries >= triesMax || ctx.Err() != nil {
			break
		}
		if size == 1 && !smaller {
			break
		}
		size = max(size/2, 1)
	}
	var out []int
	for _, op := range s.history(left) {
		if !s.frame(op) {
			out = append(out, op.Index)
		}
	}
	return out
}

// A value is a value or a context, together with its key.
type value struct{ key, text string }

// A search holds the history as pairs of invocation and completion.
type search struct {
	h       []harness.Op
	anomaly harness.Anomaly
	found   map[string]int // anomalies in the whole history, by kind
	pairs   []history.Pair
	at      map[int]int     // maps an operation's index to its pair
	proof   []int           // pairs that the anomaly names
	near    []int           // pairs on the anomaly's key
	all     []int           // pairs of clients and of the final phase
	opaque  []int           // pairs of writes that no response names, such as custom functions
	wrote   map[value][]int // pairs that wrote a value
	gave    map[value]int   // the first pair that received a context
	tries   int
}

func newSearch(h []harness.Op, a harness.Anomaly) *search {
	s := &search{
		h: h, anomaly: a, pairs: history.Pairs(h), at: make(map[int]int),
		wrote: make(map[value][]int), gave: make(map[value]int),
	}
	for i, p := range s.pairs {
		s.at[h[p.Invoke].Index] = i
		if p.Completion >= 0 {
			s.at[h[p.Completion].Index] = i
		}
	}
	for i, p := range s.pairs {
		inv := h[p.Invoke]
		if inv.Process == harness.NemesisProcess || s.frame(inv) {
			continue
		}
		s.note(i)
		s.all = append(s.all, i)
		lists := inv.Page != nil && strings.HasPrefix(a.Key, inv.Page.Prefix)
		if inv.Key == a.Key || lists || slices.Contains(inv.Keys, a.Key) {
			s.near = append(s.near, i)
		}
	}
	// Without any one of its adds, a counter that is also decremented would be wrong anyway.
	adds := slices.DeleteFunc(slices.Clone(s.near), func(i int) bool {
		return h[s.pairs[i].Invoke].F != harness.Add
	})
	if slices.ContainsFunc(adds, func(i int) bool {
		return strings.HasPrefix(h[s.pairs[i].Invoke].Element, "-")
	}) {
		s.opaque = append(s.opaque, adds...)
	}
	for _, index := range a.Ops {
		if i, ok := s.at[index]; ok && slices.Contains(s.all, i) && !slices.Contains(s.proof, i) {
			s.proof = append(s.proof, i)
		}
	}
	slices.Sort(s.proof)
	return s
}

// note records what a pair wrote and which context it received.
func (s *search) note(i int) {
	p := s.pairs[i]
	inv := s.h[p.Invoke]
	written := inv.Value
	switch {
	case inv.IsOfElement():
		written = inv.Element
	case inv.F == harness.Delete:
		written = tombstone(inv.Write)
	}
	if inv.IsCustom() && inv.Changes() {
		s.opaque = append(s.opaque, i)
	} else if inv.Changes() {
		s.wrote[value{inv.Key, written}] = append(s.wrote[value{inv.Key, written}], i)
	}
	if p.Completion < 0 {
		return
	}
	if token := string(s.h[p.Completion].Token); token != "" {
		if _, known := s.gave[value{inv.Key, token}]; !known {
			s.gave[value{inv.Key, token}] = i
		}
	}
}

func tombstone(write string) string { return "\x00" + write }

// frame reports whether a line belongs to the end of the run, for example "settle". Such lines are
// passed to the checker in every attempt, but are not part of the result.
func (s *search) frame(op harness.Op) bool {
	return op.Process == harness.FinalProcess && op.F != harness.ReplicaRead &&
		op.F != harness.Audit && op.F != harness.GetLocal
}

// reproduces reports whether the finding contains the anomaly, and no kind of anomaly that the
// whole history lacks. A new kind would be an artifact of the removed operations.
func (s *search) reproduces(f harness.Finding) bool {
	for kind, n := range f.Counts {
		if n > 0 && s.found[kind] == 0 {
			return false
		}
	}
	return f.Verdict == harness.Invalid && slices.ContainsFunc(f.Anomalies,
		func(b harness.Anomaly) bool {
			a := s.anomaly
			return a.Kind == b.Kind && a.Key == b.Key && a.Element == b.Element &&
				(len(a.Ops) == 0 ||
					slices.Contains(b.Ops, a.Ops[0]))
		})
}

// history returns the chosen pairs, the pairs that explain them, and the frame.
func (s *search) history(chosen []int) []harness.Op {
	keep := make(map[int]bool, 2*len(chosen))
	for open := slices.Clone(chosen); len(open) > 0; open = open[1:] {
		if i := open[0]; !keep[i] {
			keep[i] = true
			open = append(open, s.shown(i)...)
		}
	}
	// Only the workload knows what a custom function wrote, so any such write may explain a later
	// response.
	end := -1
	for i := range keep {
		end = max(end, s.pairs[i].Completion)
	}
	for _, w := range s.opaque {
		if s.pairs[w].Invoke < end {
			keep[w], end = true, max(end, s.pairs[w].Completion)
		}
	}
	for i := range s.pairs {
		if !keep[i] {
			continue
		}
		if inv := s.h[s.pairs[i].Invoke]; inv.IsWrite() {
			if from, ok := s.gave[value{inv.Key, string(inv.Context)}]; ok && len(inv.Context) > 0 {
				keep[from] = true
			}
		}
	}
	var positions []int
	for i, p := range s.pairs {
		if keep[i] || s.frame(s.h[p.Invoke]) {
			positions = append(positions, p.Invoke)
			if p.Completion >= 0 {
				positions = append(positions, p.Completion)
			}
		}
	}
	slices.Sort(positions)
	out := make([]harness.Op, 0, len(positions))
	for _, p := range positions {
		out = append(out, s.h[p])
	}
	return out
}

// shown returns the writes of the values that a read returned. If several wrote the same value, it
// picks the last one that began before the read ended.
func (s *search) shown(i int) (out []int) {
	p := s.pairs[i]
	if s.h[p.Invoke].F == harness.CAS {
		return s.compared(p)
	}
	if p.Completion < 0 || s.h[p.Invoke].IsWrite() {
		return nil
	}
	key := s.h[p.Invoke].Key
	if w := s.last(value{key, tombstone("")}, p.Completion); w >= 0 &&
		len(s.h[p.Completion].Siblings) == 0 {
		return []int{w} // a delete may explain why the read shows nothing
	}
	for _, sibling := range s.h[p.Completion].Siblings {
		name := sibling.Value
		if sibling.Tombstone {
			name = tombstone(sibling.Write)
		}
		names := []string{name}
		if len(s.wrote[value{key, name}]) == 0 { // a list of added elements
			names = strings.FieldsFunc(name, func(r rune) bool {
				return strings.ContainsRune("[]{}(),\" ", r)
			})
		}
		for _, n := range names {
			if w := s.last(value{key, n}, p.Completion); w >= 0 {
				out = append(out, w)
			}
		}
	}
	return out
}

// compared returns the writes that explain the outcome of a compare-and-set: the write of the
// expected value and, if the comparison failed, all writes that may have replaced it.
func (s *search) compared(p history.Pair) (out []int) {
	inv, end := s.h[p.Invoke], len(s.h)
	if p.Completion >= 0 && s.h[p.Completion].Kind != harness.Info {
		end = p.Completion
	}
	expected, since := s.last(value{inv.Key, inv.Element}, end), 0
	if expected >= 0 {
		out, since = []int{expected}, s.pairs[expected].Invoke
	}
	if end == len(s.h) || s.h[end].Kind == harness.OK {
		return out
	}
	for _, w := range s.near {
		q := s.pairs[w]
		if s.h[q.Invoke].Changes() && q.Invoke < end && (q.Completion < 0 ||
			s.h[q.Completion].Kind == harness.Info ||
			s.h[q.Completion].Kind == harness.OK && q.Completion > since) {
			out = append(out, w)
		}
	}
	return out
}

// last returns the last write of a value that began before a position, or -1.
func (s *search) last(v value, before int) int {
	last := -1
	for _, w := range s.wrote[v] {
		if s.pairs[w].Invoke < before {
			last = w
		}
	}
	return last
}
