package isolation

import (
	"cmp"
	"slices"

	"cartwheel/harness"
)

// A dependency is the reason why one transaction must precede another.
type dependency uint8

const (
	ww       dependency = iota // the second replaced a write of the first
	wr                         // the second read a write of the first
	rw                         // the second replaced what the first read: an anti-dependency
	process                    // the same client ran the first and then the second
	realtime                   // the first completed before the second began
)

func (d dependency) String() string {
	return [...]string{"ww", "wr", "rw", "process", "realtime"}[d]
}

// An edge connects two nodes. The first nodes are the transactions. The others are junctions, which
// stand for edges from many transactions to many others and keep the graph linear in size. All
// edges of a junction are of one kind.
type edge struct {
	from, to int32
	key      *key // nil in process and real-time edges
	kind     dependency
	choice   int32 // which choice of the search added the edge; 0: the history shows the edge
}

// dependencies are all edges that a history shows.
type dependencies struct {
	txns, nodes int32
	edges       []edge
}

func (d *dependencies) add(from, to int32, kind dependency, k *key) {
	if from != to {
		d.edges = append(d.edges, edge{from: from, to: to, kind: kind, key: k})
	}
}

func (d *dependencies) junction() int32 {
	d.nodes++
	return d.nodes - 1
}

// dependencies returns the edges of a history. As in Elle, only a session model gets process edges:
// for the other models, real-time edges already connect the transactions of a client.
func (a *analysis) dependencies(wanted model) *dependencies {
	d := &dependencies{txns: int32(len(a.txns)), nodes: int32(len(a.txns))}
	for _, k := range a.keys {
		if k.ambiguous {
			continue
		}
		for i, v := range k.order {
			if v.position = i; k.broken && i > 0 {
				d.add(k.order[i-1].writer.id, v.writer.id, ww, k)
			}
		}
		if k.broken {
			continue
		}
		for _, v := range k.written {
			if v.writer.committed && !v.replaced && v.position == unordered {
				k.open = append(k.open, v)
			}
			for _, r := range v.readers {
				d.add(v.writer.id, r.id, wr, k)
			}
		}
		last := &k.initial
		for _, v := range k.order {
			d.replaces(k, last, []*transaction{v.writer})
			last = v
		}
		later := make([]*transaction, len(k.open))
		for i, v := range k.open {
			later[i] = v.writer
		}
		d.replaces(k, last, later)
		for _, v := range k.open { // only in registers can an unordered version have updaters
			d.replaces(k, v, v.updaters)
		}
	}
	if wanted.ordering == processOrder {
		d.addProcessOrder(a.txns)
	}
	d.addRealtime(a.txns)
	return d
}

// replaces adds the edges that follow if some transactions wrote a key after a version. The
// writers must be sorted by id.
func (d *dependencies) replaces(k *key, v *version, writers []*transaction) {
	if v.writer != nil {
		for _, w := range writers {
			d.add(v.writer.id, w.id, ww, k)
		}
	}
	if min(len(v.readers), len(writers)) <= 2 {
		for _, r := range v.readers {
			for _, w := range writers {
				d.add(r.id, w.id, rw, k)
			}
		}
		return
	}
	// Connect the readers to the writers through junctions, to keep the number of edges linear. A
	// single junction would give a reader that is also a writer a path to itself. So there are two
	// chains of junctions: upTo[i] leads to writers[:i+1], and from[i] to writers[i:].
	upTo, from := make([]int32, len(writers)), make([]int32, len(writers))
	for i, w := range writers {
		upTo[i], from[i] = d.junction(), d.junction()
		d.add(upTo[i], w.id, rw, k)
		d.add(from[i], w.id, rw, k)
		if i > 0 {
			d.add(upTo[i], upTo[i-1], rw, k)
			d.add(from[i-1], from[i], rw, k)
		}
	}
	for _, r := range v.readers {
		i, writes := slices.BinarySearchFunc(writers, r, func(a, b *transaction) int {
			return cmp.Compare(a.id, b.id)
		})
		if i > 0 {
			d.add(r.id, upTo[i-1], rw, k)
		}
		if writes {
			i++
		}
		if i < len(writers) {
			d.add(r.id, from[i], rw, k)
		}
	}
}

// addProcessOrder connects each committed transaction of a client to the client's next one.
func (d *dependencies) addProcessOrder(txns []*transaction) {
	last := make(map[int]*transaction)
	for _, t := range txns {
		if !t.committed || t.inv == nil || t.inv.Process < 0 {
			continue
		}
		if before := last[t.inv.Process]; before != nil {
			d.add(before.id, t.id, process, nil)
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
func (d *dependencies) addRealtime(txns []*transaction) {
	var begun, ended []*transaction
	for _, t := range txns {
		if t.committed && t.inv != nil {
			begun = append(begun, t)
		}
		if t.outcome == harness.OK {
			ended = append(ended, t)
		}
	}
	slices.SortStableFunc(begun, func(a, b *transaction) int {
		return cmp.Compare(a.inv.Time, b.inv.Time)
	})
	slices.SortStableFunc(ended, func(a, b *transaction) int {
		return cmp.Compare(a.done.Time, b.done.Time)
	})
	moment := int32(-1)
	for _, t := range begun {
		if len(ended) > 0 && ended[0].done.Time < t.inv.Time {
			before := moment
			if moment = d.junction(); before >= 0 {
				d.add(before, moment, realtime, nil)
			}
		}
		for ; len(ended) > 0 && ended[0].done.Time < t.inv.Time; ended = ended[1:] {
			d.add(ended[0].id, moment, realtime, nil)
		}
		if moment >= 0 {
			d.add(moment, t.id, realtime, nil)
		}
	}
}

// without returns a copy of the edges without those of some kinds.
func without(edges []edge, kinds ...dependency) []edge {
	return slices.DeleteFunc(slices.Clone(edges), func(e edge) bool {
		return slices.Contains(kinds, e.kind)
	})
}

// under returns a copy of the edges that count under an ordering.
func under(o ordering, edges []edge) []edge {
	return without(edges, []dependency{process, realtime}[o:]...)
}
