package register

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness/checker/index"
)

// isTwoAtomic reports whether the register is 2-atomic: whether some order that respects real time
// lets every read return the latest or the second-latest write. It builds the order backwards, by
// the limited backtracking of Golab, Hurwitz and Li (SSS 2013). A read that began after the last
// write ended must have returned that write or its predecessor, which determines the predecessor.
// If no read does so, each write that could come last is tried in turn. A failed attempt is
// undone. An attempt that satisfies all its constraints is final.
func (v *versionedRegister) isTwoAtomic() bool {
	b := newTwoAtomicSearch(v)
	for b.remaining > 0 {
		if !slices.ContainsFunc(b.possibleLastWrites(), b.placeChain) {
			return false
		}
	}
	return true
}

// twoAtomicSearch holds the writes and reads that isTwoAtomic has not placed yet.
type twoAtomicSearch struct {
	v                   *versionedRegister
	remaining           int
	byCall, byEnd       *dancingLinksList // the writes, sorted by invocation and by completion
	reads               *dancingLinksList // sorted by invocation
	readsByWrite        [][]int32
	placedNow, takenNow []int32
}

func newTwoAtomicSearch(v *versionedRegister) *twoAtomicSearch {
	b := &twoAtomicSearch{v: v, remaining: len(v.writes), readsByWrite: make([][]int32, len(v.writes))}
	b.byCall = newDancingLinksList(len(v.writes), func(i int32) time.Duration { return v.writes[i].call })
	b.byEnd = newDancingLinksList(
		len(v.writes),
		func(i int32) time.Duration { return v.writes[i].ret },
	)

	b.reads = newDancingLinksList(
		len(v.reads),
		func(i int32) time.Duration { return v.reads[i].call },
	)

	for i, r := range v.reads {
		b.readsByWrite[r.write] = append(b.readsByWrite[r.write], int32(i))
	}
	return b
}

// possibleLastWrites returns the remaining writes that could come last, because no other remaining
// write began after they ended.
func (b *twoAtomicSearch) possibleLastWrites() []int32 {
	var out []int32
	last := b.byCall.last()
	if last == index.None {
		return nil
	}
	for w := b.byEnd.last(); w != index.None && b.v.writes[w].ret >= b.v.writes[last].call; w = b.byEnd.predecessor(w) {
		out = append(out, w)
	}
	return out
}

// placeChain places write w last, followed by the chain of predecessors that this forces. On
// failure it undoes all of these.
func (b *twoAtomicSearch) placeChain(w int32) bool {
	b.placedNow, b.takenNow = b.placedNow[:0], b.takenNow[:0]
	for w != index.None {
		before, ok := b.placeWrite(w)
		if !ok {
			b.undo()
			return false
		}
		w = before
	}
	return true
}

// placeWrite puts write w last among the remaining writes. It returns the write that must directly
// precede w, or index.None if there is no such constraint.
func (b *twoAtomicSearch) placeWrite(w int32) (before int32, ok bool) {
	end := b.v.writes[w].ret
	if last := b.byCall.last(); b.v.writes[last].call > end {
		return index.None, false
	}

	b.byCall.remove(w)
	b.byEnd.remove(w)
	b.placedNow = append(b.placedNow, w)
	b.remaining--

	before = index.None
	for r := b.reads.last(); r != index.None && b.v.reads[r].call > end; r = b.reads.last() {
		if write := b.v.reads[r].write; write != w {
			if before != index.None && before != write {
				return index.None, false
			}
			before = write
		}
		b.takeRead(r)
	}

	for _, r := range b.readsByWrite[w] {
		if !b.reads.removed[r] {
			b.takeRead(r)
		}
	}
	return before, true
}

func (b *twoAtomicSearch) takeRead(r int32) {
	b.reads.remove(r)
	b.takenNow = append(b.takenNow, r)
}

func (b *twoAtomicSearch) undo() {
	for _, r := range slices.Backward(b.takenNow) {
		b.reads.restore(r)
	}
	for _, w := range slices.Backward(b.placedNow) {
		b.byEnd.restore(w)
		b.byCall.restore(w)
		b.remaining++
	}
}

// A dancingLinksList is a sorted, doubly linked list of the numbers 0 to n-1. Removed entries keep
// their links, so they can be restored in reverse order (dancing links).
type dancingLinksList struct {
	prev, next []int32 // entry n is the sentinel
	removed    []bool
}

func newDancingLinksList(n int, key func(int32) time.Duration) *dancingLinksList {
	order := make([]int32, n)
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(key(a), key(b)) })
	l := &dancingLinksList{make([]int32, n+1), make([]int32, n+1), make([]bool, n)}
	at := int32(n)
	for _, i := range append(order, int32(n)) {
		l.next[at], l.prev[i] = i, at
		at = i
	}
	return l
}

// last returns the last remaining entry, or index.None.
func (l *dancingLinksList) last() int32 { return l.predecessor(int32(len(l.removed))) }

// predecessor returns the remaining entry before i, or index.None.
func (l *dancingLinksList) predecessor(i int32) int32 {
	if p := l.prev[i]; int(p) < len(l.removed) {
		return p
	}
	return index.None
}

func (l *dancingLinksList) remove(i int32) {
	l.next[l.prev[i]], l.prev[l.next[i]] = l.next[i], l.prev[i]
	l.removed[i] = true
}

func (l *dancingLinksList) restore(i int32) {
	l.next[l.prev[i]], l.prev[l.next[i]] = i, i
	l.removed[i] = false
}
