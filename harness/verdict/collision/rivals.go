package collision

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
)

// A scope says which writes of a key raise the same counter.
type scope int

const (
	perNode scope = iota // the node that a client calls coordinates its write
	perKey               // one node coordinates all writes of a key, or a version is a single number
)

// A dot is the entry that a write raises in its clock.
type dot struct {
	coordinator harness.NodeID
	counter     int
}

// A clockedKey is a key with the dots that its writes get if a clock is the context plus one.
type clockedKey struct {
	*index.Key
	dots   []dot // by write
	writes map[dot][]*index.Write
}

// givesBlindPutsDistinctClocks reports whether two puts without a context went through one node,
// and were each read alone with another clock. If one has replaced the other, it was no collision.
func givesBlindPutsDistinctClocks(k *index.Key) bool {
	if len(k.Deletes) > 0 { // a store may continue the clock of a tombstone
		return false
	}

	firstRead := map[harness.NodeID]*index.Answer{}
	for i := range k.Answers {
		a := &k.Answers[i]
		shown := k.ObservedWrites(a)
		if a.Write != index.None || a.Token == 0 || len(shown) != 1 || shown[0] < 0 {
			continue
		}

		put := k.Lines[k.Writes[shown[0]].Inv]
		switch first := firstRead[put.Node]; {
		case len(put.Context) > 0:
		case first == nil:
			firstRead[put.Node] = a
		case first.Set != a.Set && first.Token != a.Token:
			return true
		}
	}
	return false
}

// assignDots makes no rivals of puts without a context if blindPutsDiffer is set.
func assignDots(k *index.Key, s scope, blindPutsDiffer bool) clockedKey {
	c := clockedKey{Key: k, dots: make([]dot, len(k.Writes)), writes: map[dot][]*index.Write{}}
	clocks := make([]map[harness.NodeID]int, len(k.Writes))
	for i := range k.Writes {
		w := &k.Writes[i]
		clocks[i] = map[harness.NodeID]int{}
		for _, seen := range c.seenBy(w) {
			for node, counter := range clocks[seen] {
				clocks[i][node] = max(clocks[i][node], counter)
			}
		}

		var coordinator harness.NodeID
		if s == perNode {
			coordinator = c.nodeOf(w)
		}
		clocks[i][coordinator]++

		c.dots[i] = dot{coordinator, clocks[i][coordinator]}
		if w.Effective() && (w.From != index.None || !blindPutsDiffer) {
			c.writes[c.dots[i]] = append(c.writes[c.dots[i]], w)
		}
	}
	return c
}

// seenBy returns the writes in the answer that gave a write its context. A tombstone without a name
// stands for all earlier deletes.
func (k clockedKey) seenBy(w *index.Write) (seen []int32) {
	if w.From == index.None {
		return nil
	}

	read := &k.Answers[w.From]
	for _, d := range k.Deletes {
		if read.SiblingCount > read.Live && k.Writes[d].Effective() && k.Writes[d].Inv < read.Inv {
			seen = append(seen, d)
		}
	}
	return slices.DeleteFunc(append(seen, k.ObservedWrites(read)...), func(s int32) bool { return s < 0 })
}

func (k clockedKey) nodeOf(w *index.Write) harness.NodeID { return k.Lines[w.Inv].Node }

// rivalsOf returns the other writes with the dot of write i. It leaves out those whose context was
// read after that write had vanished, because they are a result of the loss and not its cause.
func (k clockedKey) rivalsOf(i int) []*index.Write {
	w, sameDot := &k.Writes[i], k.writes[k.dots[i]]
	if len(sameDot) < 2 {
		return nil
	}

	lastSeen := w.Done
	for j := len(k.Answers) - 1; j >= 0 && k.Answers[j].Done > lastSeen; j-- {
		if k.Answers[j].Holds(w) {
			lastSeen = k.Answers[j].Done
		}
	}
	missed := k.firstReadWithout(w, lastSeen)

	return slices.DeleteFunc(slices.Clone(sameDot), func(other *index.Write) bool {
		if k.restartsClockAfter(w, other) {
			return true
		}
		if other.From == index.None {
			return other == w || missed != nil && other.Inv > missed.Done
		}
		return other == w || k.Answers[other.From].Inv > lastSeen
	})
}

// restartsClockAfter reports whether w has an empty context and follows a delete that follows the
// other write. The loss of such a write is a buried write: the two were not concurrent.
func (k clockedKey) restartsClockAfter(w, other *index.Write) bool {
	return len(k.seenBy(w)) == 0 && slices.ContainsFunc(k.Deletes, func(d int32) bool {
		return k.Writes[d].Effective() && other.Inv < k.Writes[d].Inv && k.Writes[d].Inv < w.Inv
	})
}

// firstReadWithout returns the first read that began after a line and certainly lacks w, or nil.
func (k clockedKey) firstReadWithout(w *index.Write, after int32) *index.Answer {
	for i := range k.Answers {
		if a := &k.Answers[i]; a.Write == index.None && a.Inv > after && !k.mayHold(a, w) {
			return a
		}
	}
	return nil
}

func (k clockedKey) mayHold(a *index.Answer, w *index.Write) bool {
	return a.Holds(w) || k.MayHold(a, false)(w)
}

// survives reports whether all final reads may hold a write or a successor.
func (k clockedKey) survives(w *index.Write) bool {
	return !slices.ContainsFunc(k.FinalReads(), func(r index.CopyRead) bool {
		return r.Answer != index.None && !k.mayHold(&k.Answers[r.Answer], w)
	})
}

// wasReadWith reports whether an answer certainly held both writes, or their successors.
func (k clockedKey) wasReadWith(w, other *index.Write) bool {
	return slices.ContainsFunc(k.Answers, func(a index.Answer) bool { return a.Holds(w) && a.Holds(other) })
}

// findOverwrite returns the first read that has a rival in place of write i, and that rival. The
// read is nil if there is none.
func (k clockedKey) findOverwrite(i int) (*index.Answer, *index.Write) {
	w, rivals := &k.Writes[i], k.rivalsOf(i)
	for j := 0; j < len(k.Answers) && len(rivals) > 0; j++ {
		read := &k.Answers[j]
		if read.Write != index.None || read.Inv < w.Done || k.mayHold(read, w) {
			continue
		}
		for _, rival := range rivals {
			if k.mayHold(read, rival) {
				return read, rival
			}
		}
	}
	return nil, nil
}
