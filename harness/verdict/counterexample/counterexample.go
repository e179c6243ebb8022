package counterexample

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/internal/ddmin"
)

// checkerRunsMax limits how often the checker runs.
const checkerRunsMax = 400

// Of returns the indices of a small set of operations that reproduces anomaly a, from the finding
// f of checker c. It lists invocations and completions in history order. It returns nil if no
// subset reproduces the anomaly without adding a new kind of anomaly, or if ctx ends first.
//
// The set is minimal unless ctx or the number of tries ended the search: without any one of its
// operations, the anomaly would change or disappear. h must be valid, and is not changed.
func Of(ctx context.Context, c harness.Checker, h []harness.Op, f harness.Finding, a harness.Anomaly) []int {
	m := newMinimizer(h, a)
	m.anomalyCountByKind = f.Counts
	shows := func(chosen []int) bool {
		m.tries++
		return m.reproduces(c.Check(ctx, m.subHistoryWithCauses(chosen)))
	}

	var left []int
	for _, first := range [][]int{m.evidencePairs, m.sameKeyPairs, m.candidatePairs} {
		if len(first) > 0 && ctx.Err() == nil && shows(first) {
			left = first
			break
		}
	}
	if left == nil {
		return nil
	}

	ddmin.Input{
		Len:        func() int { return len(left) },
		ShouldStop: func() bool { return m.tries >= checkerRunsMax || ctx.Err() != nil },
		TryRemove: func(from, to int) bool {
			rest := slices.Concat(left[:from], left[to:])
			if len(rest) == 0 || !shows(rest) {
				return false
			}
			left = rest
			return true
		},
	}.Minimize((len(left) + 1) / 2)

	var out []int
	for _, op := range m.subHistoryWithCauses(left) {
		if !m.isEndOfRunMarker(op) {
			out = append(out, op.Index)
		}
	}
	return out
}

// A keyedValueOrContext is a value or a context, together with its key.
type keyedValueOrContext struct{ key, text string }

// A minimizer holds the history as pairs of invocation and completion.
type minimizer struct {
	h                  []harness.Op
	anomaly            harness.Anomaly
	anomalyCountByKind map[string]int // anomalies in the whole history, by kind
	pairs              []history.Pair
	pairByOp           map[int]int                   // maps an operation's index to its pair
	evidencePairs      []int                         // pairs that the anomaly names
	sameKeyPairs       []int                         // pairs on the anomaly's key
	candidatePairs     []int                         // pairs of clients and of the final phase
	opaqueWritePairs   []int                         // pairs of writes that no response names, such as custom functions
	markerPairs        []int                         // pairs that mark the end of the run
	writersByValue     map[keyedValueOrContext][]int // pairs that wrote a value
	pairByContext      map[keyedValueOrContext]int   // the first pair that received a context
	tries              int
}

func newMinimizer(h []harness.Op, a harness.Anomaly) *minimizer {
	m := &minimizer{
		h: h, anomaly: a, pairs: history.Pairs(h), pairByOp: make(map[int]int),
		writersByValue: make(map[keyedValueOrContext][]int), pairByContext: make(map[keyedValueOrContext]int),
	}
	for i, p := range m.pairs {
		m.pairByOp[h[p.Invoke].Index] = i
		if p.Completion >= 0 {
			m.pairByOp[h[p.Completion].Index] = i
		}
	}

	for i, p := range m.pairs {
		inv := h[p.Invoke]
		if m.isEndOfRunMarker(inv) {
			m.markerPairs = append(m.markerPairs, i)
			continue
		}
		if inv.Process == harness.NemesisProcess {
			continue
		}
		m.indexPair(i)
		m.candidatePairs = append(m.candidatePairs, i)
		lists := inv.Page != nil && strings.HasPrefix(a.Key, inv.Page.Prefix)
		if inv.Key == a.Key || lists || slices.Contains(inv.Keys, a.Key) {
			m.sameKeyPairs = append(m.sameKeyPairs, i)
		}
	}

	// Without any one of its adds, a counter that is also decremented would be wrong anyway.
	adds := slices.DeleteFunc(slices.Clone(m.sameKeyPairs), func(i int) bool {
		return h[m.pairs[i].Invoke].F != harness.Add
	})
	if slices.ContainsFunc(adds, func(i int) bool {
		return strings.HasPrefix(h[m.pairs[i].Invoke].Element, "-")
	}) {
		m.opaqueWritePairs = append(m.opaqueWritePairs, adds...)
	}

	for _, index := range a.Ops {
		i, ok := m.pairByOp[index]
		if ok && slices.Contains(m.candidatePairs, i) && !slices.Contains(m.evidencePairs, i) {
			m.evidencePairs = append(m.evidencePairs, i)
		}
	}

	slices.Sort(m.evidencePairs)
	return m
}

// indexPair records what a pair wrote and which context it received.
func (m *minimizer) indexPair(i int) {
	p := m.pairs[i]
	inv := m.h[p.Invoke]
	written := inv.Value
	switch {
	case inv.IsOfElement():
		written = inv.Element
	case inv.F == harness.Delete:
		written = tombstoneValue(inv.Write)
	}

	if inv.IsCustom() && inv.Changes() {
		m.opaqueWritePairs = append(m.opaqueWritePairs, i)
	} else if inv.Changes() {
		value := keyedValueOrContext{inv.Key, written}
		m.writersByValue[value] = append(m.writersByValue[value], i)
	}
	if p.Completion < 0 {
		return
	}
	if token := string(m.h[p.Completion].Token); token != "" {
		if _, known := m.pairByContext[keyedValueOrContext{inv.Key, token}]; !known {
			m.pairByContext[keyedValueOrContext{inv.Key, token}] = i
		}
	}
}

func tombstoneValue(write string) string { return "\x00" + write }

// isEndOfRunMarker reports whether a line belongs to the end of the run, for example "settle". Such
// lines are passed to the checker in every attempt, but are not part of the result.
func (m *minimizer) isEndOfRunMarker(op harness.Op) bool {
	return op.Process == harness.FinalProcess && op.F != harness.ReplicaRead &&
		op.F != harness.Audit && op.F != harness.GetLocal
}

// reproduces reports whether the finding contains the anomaly, and no kind of anomaly that the
// whole history lacks. A new kind would be an artifact of the removed operations.
func (m *minimizer) reproduces(f harness.Finding) bool {
	for kind, n := range f.Counts {
		if n > 0 && m.anomalyCountByKind[kind] == 0 {
			return false
		}
	}
	return f.Verdict == harness.Invalid && slices.ContainsFunc(f.Anomalies, func(b harness.Anomaly) bool {
		a := m.anomaly
		return a.Kind == b.Kind && a.Key == b.Key && a.Element == b.Element &&
			(len(a.Ops) == 0 || slices.Contains(b.Ops, a.Ops[0]))
	})
}

// subHistoryWithCauses returns the chosen pairs, the pairs that explain them, and the frame.
func (m *minimizer) subHistoryWithCauses(chosen []int) []harness.Op {
	keep, end := make([]bool, len(m.pairs)), -1
	for open := slices.Clone(chosen); len(open) > 0; open = open[1:] {
		if i := open[0]; !keep[i] {
			keep[i], end = true, max(end, m.pairs[i].Completion)
			open = append(open, m.writesSeenBy(i)...)
		}
	}

	// Only the workload knows what a custom function wrote, so any such write may explain a later
	// response.
	for _, w := range m.opaqueWritePairs {
		if m.pairs[w].Invoke < end {
			keep[w], end = true, max(end, m.pairs[w].Completion)
		}
	}

	for i := range m.pairs {
		if !keep[i] {
			continue
		}
		if inv := &m.h[m.pairs[i].Invoke]; inv.IsWrite() {
			from, ok := m.pairByContext[keyedValueOrContext{inv.Key, string(inv.Context)}]
			if ok && len(inv.Context) > 0 {
				keep[from] = true
			}
		}
	}

	for _, i := range m.markerPairs {
		keep[i] = true
	}

	var positions []int
	for i, p := range m.pairs {
		if keep[i] {
			positions = append(positions, p.Invoke)
			if p.Completion >= 0 {
				positions = append(positions, p.Completion)
			}
		}
	}

	slices.Sort(positions)
	out := make([]harness.Op, 0, len(positions))
	for _, p := range positions {
		out = append(out, m.h[p])
	}
	return out
}

// writesSeenBy returns the writes of the values that a read returned. If several wrote the same
// value, it picks the last one that began before the read ended.
func (m *minimizer) writesSeenBy(i int) (out []int) {
	p := m.pairs[i]
	if m.h[p.Invoke].F == harness.CAS {
		return m.writesExplainingCAS(p)
	}
	if p.Completion < 0 || m.h[p.Invoke].IsWrite() {
		return nil
	}

	key := m.h[p.Invoke].Key
	if w := m.lastWriteBefore(keyedValueOrContext{key, tombstoneValue("")}, p.Completion); w >= 0 &&
		len(m.h[p.Completion].Siblings) == 0 {
		return []int{w} // a delete may explain why the read shows nothing
	}

	for _, sibling := range m.h[p.Completion].Siblings {
		name := sibling.Value
		if sibling.Tombstone {
			name = tombstoneValue(sibling.Write)
		}
		names := []string{name}
		if len(m.writersByValue[keyedValueOrContext{key, name}]) == 0 { // a list of added elements
			names = strings.FieldsFunc(name, func(r rune) bool {
				return strings.ContainsRune("[]{}(),\" ", r)
			})
		}
		for _, n := range names {
			if w := m.lastWriteBefore(keyedValueOrContext{key, n}, p.Completion); w >= 0 {
				out = append(out, w)
			}
		}
	}
	return out
}

// writesExplainingCAS returns the writes that explain the outcome of a compare-and-set: the write
// of the expected value and, if the comparison failed, all writes that may have replaced it.
func (m *minimizer) writesExplainingCAS(p history.Pair) (out []int) {
	inv, end := m.h[p.Invoke], len(m.h)
	if p.Completion >= 0 && m.h[p.Completion].Kind != harness.Info {
		end = p.Completion
	}

	expected, since := m.lastWriteBefore(keyedValueOrContext{inv.Key, inv.Element}, end), 0
	if expected >= 0 {
		out, since = []int{expected}, m.pairs[expected].Invoke
	}
	if end == len(m.h) || m.h[end].Kind == harness.OK {
		return out
	}

	for _, w := range m.sameKeyPairs {
		q := m.pairs[w]
		if m.h[q.Invoke].Changes() && q.Invoke < end && (q.Completion < 0 || m.h[q.Completion].Kind == harness.Info ||
			m.h[q.Completion].Kind == harness.OK && q.Completion > since) {
			out = append(out, w)
		}
	}
	return out
}

// lastWriteBefore returns the last write of a value that began before a position, or -1.
func (m *minimizer) lastWriteBefore(v keyedValueOrContext, before int) int {
	last := -1
	for _, w := range m.writersByValue[v] {
		if m.pairs[w].Invoke < before {
			last = w
		}
	}
	return last
}
