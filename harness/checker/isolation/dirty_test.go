package isolation

import (
	"slices"

	"cartwheel/harness"
)

// A dirtyRead is a read of a committed transaction, without the values of failed transactions.
type dirtyRead struct {
	key    int
	values []int
}

func (b bruteForce) writerOf(key, value int) *testTxn {
	for _, t := range b.txns {
		if slices.Contains(expectedRead(t.steps, key, nil, false), value) {
			return t
		}
	}
	return nil
}

func (b bruteForce) dirtyReads() (all []dirtyRead) {
	for _, t := range b.txns {
		for _, s := range t.steps {
			if t.outcome != harness.OK || s.write > 0 {
				continue
			}
			r := dirtyRead{key: s.key}
			for i, value := range s.read {
				w := b.writerOf(s.key, value)
				if w == nil || w.outcome != harness.Fail || slices.Contains(s.read[:i], value) {
					r.values = append(r.values, value)
				}
			}
			all = append(all, r)
		}
	}
	return all
}

func writesOf(order []*testTxn, key int) (values []int) {
	for _, t := range order {
		values = expectedRead(t.steps, key, values, false)
	}
	return values
}

// fitsDirty is fits for read uncommitted, where a read may show any state that its key ever has.
func (b bruteForce) fitsDirty(order []*testTxn, t *testTxn) bool {
	if !b.registers {
		return !slices.ContainsFunc(b.dirty, func(r dirtyRead) bool {
			list := expectedRead(t.steps, r.key, writesOf(order, r.key), false)
			n := min(len(list), len(r.values))
			return !slices.Equal(list[:n], r.values[:n])
		})
	}

	// A transaction that reads another's final value of a register and then writes it comes later.
	replaced, written := make(map[int]*testTxn), make(map[int]bool)
	for _, s := range t.steps {
		switch {
		case t.outcome != harness.OK || written[s.key]:
		case s.write > 0:
			if written[s.key] = true; replaced[s.key] != nil && !slices.Contains(order, replaced[s.key]) {
				return false
			}
		case len(s.read) == 0:
			replaced[s.key] = nil
		default:
			w := b.writerOf(s.key, s.read[0])
			if w == nil || w == t || w.outcome == harness.Fail {
				continue
			}
			if replaced[s.key] = w; !slices.Equal(expectedRead(w.steps, s.key, nil, true), s.read) {
				replaced[s.key] = nil
			}
		}
	}
	return true
}

// explainsDirtyReads reports whether a complete order has all writes that were read.
func (b bruteForce) explainsDirtyReads(order []*testTxn) bool {
	return !slices.ContainsFunc(b.dirty, func(r dirtyRead) bool {
		all := writesOf(order, r.key)
		return len(r.values) > len(all) ||
			slices.ContainsFunc(r.values, func(v int) bool { return !slices.Contains(all, v) })
	})
}
