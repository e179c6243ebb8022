package isolation

import (
	"cmp"
	"slices"

	"cartwheel/harness"
)

// A dependencyKind is the reason why one transaction must precede another.
type dependencyKind uint8

const (
	ww       dependencyKind = iota // the second replaced a write of the first
	wr                             // the second read a write of the first
	rw                             // the second replaced what the first read: an anti-dependency
	process                        // the same client ran the first and then the second
	realtime                       // the first completed before the second began
)

func (d dependencyKind) String() string {
	return [...]string{"ww", "wr", "rw", "process", "realtime"}[d]
}

// An edge connects two nodes. The first nodes are the transactions. The others are junctions, which
// stand for edges from many transactions to many others and keep the graph linear in size. All
// edges of a junction are of one kind.
type edge struct {
	from, to int32
	key      *keyHistory // nil in process and real-time edges
	kind     dependencyKind
	choice   int32 // which choice of the search added the edge; 0: the history shows the edge
}

// dependencyGraph are all edges that a history shows.
type dependencyGraph struct {
	txns, nodes int32
	edges       []edge
}

func (d *dependencyGraph) addEdge(from, to int32, kind dependencyKind, k *keyHistory) {
	if from != to {
		d.edges = append(d.edges, edge{from: from, to: to, kind: kind, key: k})
	}
}

func (d *dependencyGraph) addJunction() int32 {
	d.nodes++
	return d.nodes - 1
}

// buildGraph returns the edges of a history. As in Elle, only a session model gets process edges:
// for the other models, real-time edges already connect the transactions of a client.
func (a *analysis) buildGraph(wanted model) *dependencyGraph {
	d := &dependencyGraph{txns: int32(len(a.txns)), nodes: int32(len(a.txns))}
	for _, k := range a.keys {
		if k.ambiguous {
			continue
		}

		for i, v := range k.order {
			if v.position = i; k.hasAnomalousReads && i > 0 {
				d.addEdge(k.order[i-1].writer.id, v.writer.id, ww, k)
			}
		}
		if k.hasAnomalousReads {
			continue
		}

		for _, v := range k.written {
			if v.writer.committed && !v.isIntermediate && v.position == unordered {
				k.unorderedWrites = append(k.unorderedWrites, v)
			}
			for _, r := range v.readers {
				d.addEdge(v.writer.id, r.id, wr, k)
			}
		}

		last := &k.initial
		for _, v := range k.order {
			d.addOverwriteEdges(k, last, []*transaction{v.writer})
			last = v
		}

		later := make([]*transaction, len(k.unorderedWrites))
		for i, v := range k.unorderedWrites {
			later[i] = v.writer
		}

		d.addOverwriteEdges(k, last, later)
		for _, v := range k.unorderedWrites { // only in registers can an unordered version have updaters
			d.addOverwriteEdges(k, v, v.updaters)
		}
	}

	if wanted.ordering == processOrder {
		d.addProcessOrder(a.txns)
	}
	d.addRealtime(a.txns)
	return d
}

// addOverwriteEdges adds the edges that follow if some transactions wrote a key after a version.
// The writers must be sorted by id.
func (d *dependencyGraph) addOverwriteEdges(k *keyHistory, v *version, writers []*transaction) {
	if v.writer != nil {
		for _, w := range writers {
			d.addEdge(v.writer.id, w.id, ww, k)
		}
	}

	if min(len(v.readers), len(writers)) <= 2 {
		for _, r := range v.readers {
			for _, w := range writers {
				d.addEdge(r.id, w.id, rw, k)
			}
		}
		return
	}

	// Connect the readers to the writers through junctions, to keep the number of edges linear. A
	// single junction would give a reader that is also a writer a path to itself. So there are two
	// chains of junctions: upTo[i] leads to writers[:i+1], and from[i] to writers[i:].
	upTo, from := make([]int32, len(writers)), make([]int32, len(writers))
	for i, w := range writers {
		upTo[i], from[i] = d.addJunction(), d.addJunction()
		d.addEdge(upTo[i], w.id, rw, k)
		d.addEdge(from[i], w.id, rw, k)
		if i > 0 {
			d.addEdge(upTo[i], upTo[i-1], rw, k)
			d.addEdge(from[i-1], from[i], rw, k)
		}
	}

	for _, r := range v.readers {
		i, writes := slices.BinarySearchFunc(writers, r, func(a, b *transaction) int {
			return cmp.Compare(a.id, b.id)
		})
		if i > 0 {
			d.addEdge(r.id, upTo[i-1], rw, k)
		}
		if writes {
			i++
		}
		if i < len(writers) {
			d.addEdge(r.id, from[i], rw, k)
		}
	}
}

// addProcessOrder connects each committed transaction of a client to the client's next one.
func (d *dependencyGraph) addProcessOrder(txns []*transaction) {
	last := make(map[int]*transaction)
	for _, t := range txns {
		if !t.committed || t.inv == nil || t.inv.Process < 0 {
			continue
		}
		if before := last[t.inv.Process]; before != nil {
			d.addEdge(before.id, t.id, process, nil)
		}
		if t.outcome == harness.OK {
			// An indeterminate transaction is left out, because it may commit after the client's
			// next transaction.
			last[t.inv.Process] = t
		}
	}
}

// addRealtime connects each transaction to those that began after it completed. The edges pass
// through a chain of junctions, each of which stands for a moment.
func (d *dependencyGraph) addRealtime(txns []*transaction) {
	var begun, ended []*transaction
	for _, t := range txns {
		if t.committed && t.inv != nil {
			begun = append(begun, t)
		}
		if t.outcome == harness.OK {
			ended = append(ended, t)
		}
	}

	slices.SortStableFunc(begun, func(a, b *transaction) int { return cmp.Compare(a.inv.Time, b.inv.Time) })
	slices.SortStableFunc(ended, func(a, b *transaction) int { return cmp.Compare(a.done.Time, b.done.Time) })
	moment := int32(-1)
	for _, t := range begun {
		if len(ended) > 0 && ended[0].done.Time < t.inv.Time {
			before := moment
			if moment = d.addJunction(); before >= 0 {
				d.addEdge(before, moment, realtime, nil)
			}
		}
		for ; len(ended) > 0 && ended[0].done.Time < t.inv.Time; ended = ended[1:] {
			d.addEdge(ended[0].id, moment, realtime, nil)
		}
		if moment >= 0 {
			d.addEdge(moment, t.id, realtime, nil)
		}
	}
}

// withoutKinds returns a copy of the edges without those of some kinds.
func withoutKinds(edges []edge, kinds ...dependencyKind) []edge {
	return slices.DeleteFunc(slices.Clone(edges), func(e edge) bool { return slices.Contains(kinds, e.kind) })
}

// edgesUnderOrdering returns a copy of the edges that count under an ordering.
func edgesUnderOrdering(o ordering, edges []edge) []edge {
	return withoutKinds(edges, []dependencyKind{process, realtime}[o:]...)
}
