package history

import (
	"slices"

	"cartwheel/harness"
)

// opsPerChunk is the number of operations from which an [opList] grows in chunks.
const opsPerChunk = 4096

// An opList collects an unknown number of operations. At its peak it needs twice their size. A
// slice that grows by append leaves its earlier copies behind, and maps up to five times as much.
type opList struct {
	full [][]harness.Op
	last []harness.Op
}

// needsChunk reports whether the next operation begins a new chunk.
func (l *opList) needsChunk() bool { return len(l.last) >= opsPerChunk && len(l.last) == cap(l.last) }

func (l *opList) add(op harness.Op) {
	if l.needsChunk() {
		l.full, l.last = append(l.full, l.last), make([]harness.Op, 0, opsPerChunk)
	}
	l.last = append(l.last, op)
}

// growFirstChunk makes room for factor times the present operations, if there is only one chunk.
func (l *opList) growFirstChunk(factor float64) {
	if n := len(l.last); l.full == nil && factor > 1 {
		l.last = slices.Grow(l.last, int(float64(n)*factor)-n)
	}
}

func (l *opList) all() []harness.Op {
	if l.full == nil {
		return l.last
	}
	return slices.Concat(append(l.full, l.last)...)
}
