package register

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness/checker/index"
)

// twoAtomic reports whether the register is 2-atomic: whether some order that respects real time
// lets every read return the latest or the second-latest write. It builds the order backwards, by
// the limited backtracking of Golab, Hurwitz and Li (SSS 2013). A read that began after the last
// write ended must have returned that write or its predecessor, which determines the predecessor.
// If no read does so, each write that could come last is tried in turn. A failed attempt is
// undone. An attempt that satisfies all its constraints is final.
func (v *versioned) twoAtomic() bool {
	b := newOrderFromEnd(v)
	for b.left > 0 {
		if !slices.ContainsFunc(b.candidates(), b.epoch) {
			return false
		}
	}
	return true
}

// orderFromEnd holds the writes and reads that twoAtomic has not placed yet.
type orderFromEnd struct {
	v                   *versioned
	left                int
	byCall, byEnd       *removableOrder // the writes, sorted by invocation and by completion
	reads               *removableOrder // sorted by invocation
	of                  [][]int32
	placedNow, takenNow []int32
}

func newOrderFromEnd(v *versioned) *orderFromEnd {
	b := &orderFromEnd{v: v, left: len(v.writes), of: make([][]int32, len(v.writes))}
	b.byCall = newRemovableOrder(len(v.writes), func(i int32) time.Duration {
		return v.writes[i].call
	})
	b.byEnd = newRemovableOrder(
		len(v.writes),
		func(i int32) time.Duration { return v.writes[i].ret },
	)
	b.reads = newRemovableOrder(
		len(v.reads),
		func(i int32) time.Duration { return v.reads[i].call },
	)
	for i, r := range v.reads {
		b.of[r.of] = append(b.of[r.of], int32(i))
	}
	return b
}

// candidates returns the remaining writes that could come last, because no other remaining write
// began after they ended.
func (b *orderFromEnd) candidates() []int32 {
	var out []int32
	last := b.byCall.last()
	if last == index.None {
		return nil
	}
	for w := b.byEnd.last(); w != index.None &&
		b.v.writes[w].ret >= b.v.writes[last].call; w = b.byEnd.before(w) {
		out = append(out, w)
	}
	return out
}

// epoch places write w last, followed by the chain of predecessors that this forces. On failure it
// undoes all of these.
func (b *orderFromEnd) epoch(w int32) bool {
	b.placedNow, b.takenNow = b.placedNow[:0], b.takenNow[:0]
	for w != index.None {
		before, ok := b.place(w)
		if !ok {
			b.undo()
			return false
		}
		w = before
	}
	return true
}

// place puts write w last among the remaining writes. It returns the write that must directly
// precede w, or index.None if there is no such constraint.
func (b *orderFromEnd) place(w int32) (before int32, ok bool) {
	end := b.v.writes[w].ret
	if last := b.byCall.last(); b.v.writes[last].call > end {
		return index.None, false
	}
	b.byCall.remove(w)
	b.byEnd.remove(w)
	b.placedNow = append(b.placedNow, w)
	b.left--
	before = index.None
	for r := b.reads.last(); r != index.None && b.v.reads[r].call > end; r = b.reads.last() {
		if of := b.v.reads[r].of; of != w {
			if before != index.None && before != of {
				return index.None, false
			}
			before = of
		}
		b.take(r)
	}
	for _, r := range b.of[w] {
		if !b.reads.out[r] {
			b.take(r)
		}
	}
	return before, true
}

func (b *orderFromEnd) take(r int32) {
	b.reads.remove(r)
	b.takenNow = append(b.takenNow, r)
}

func (b *orderFromEnd) undo() {
	for _, r := range slices.Backward(b.takenNow) {
		b.reads.restore(r)
	}
	for _, w := range slices.Backward(b.placedNow) {
		b.byEnd.restore(w)
		b.byCall.restore(w)
		b.left++
	}
}

// A removableOrder is a sorted, doubly linked list of the numbers 0 to n-1. Removed entries keep
// their links, so they can be restored in reverse order (dancing links).
type removableOrder struct {
	prev, next []int32 // entry n is the sentinel
	out        []bool
}

func newRemovableOrder(n int, key func(int32) time.Duration) *removableOrder {
	order := make([]int32, n)
	for i := range order {
		order[i] = int32(i)
	}
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(key(a), key(b)) })
	l := &removableOrder{make([]int32, n+1), make([]int32, n+1), make([]bool, n)}
	at := int32(n)
	for _, i := range append(order, int32(n)) {
		l.next[at], l.prev[i] = i, at
		at = i
	}
	return l
}

// last returns the last remaining entry, or index.None.
func (l *removableOrder) last() int32 { return l.before(int32(len(l.out))) }

// before returns the remaining entry before i, or index.None.
func (l *removableOrder) before(i int32) int32 {
	if p := l.prev[i]; int(p) < len(l.out) {
		return p
	}
	return index.None
}

func (l *removableOrder) remove(i int32) {
	l.next[l.prev[i]], l.prev[l.next[i]] = l.next[i], l.prev[i]
	l.out[i] = true
}

func (l *removableOrder) restore(i int32) {
	l.next[l.prev[i]], l.prev[l.next[i]] = i, i
	l.out[i] = false
}
