package property

import "sort"

// A count does not say which adds it includes, so the copies of a counter are checked by bounds.

// addTotals describes the adds of a key at the end of a read.
type addTotals struct {
	unacknowledged int        // the sum of the adds that had begun, but were not yet acknowledged
	last           *operation // the last add that had been acknowledged
}

func (k *sampledKey) addTotalsAtRead(read *operation) addTotals {
	adds, known := k.addTotalsCache[read]
	if known {
		return adds
	}

	for _, w := range k.ops {
		if w.inv.Time > read.end {
			break
		}
		if w.end <= read.end {
			adds.last = w
		} else {
			adds.unacknowledged += w.number
		}
	}

	k.addTotalsCache[read] = adds
	return adds
}

// countWithoutUnackedAdds returns the part of a count that the store cannot roll back: the count
// minus the adds that were not acknowledged when the read ended.
func (k *sampledKey) countWithoutUnackedAdds(read *operation) int {
	return max(0, read.number-k.addTotalsAtRead(read).unacknowledged)
}

// lastAddIfCountFell detects a count that fell between the reads held and now by more than a
// rollback of unacknowledged adds explains. It then returns the last add that was acknowledged by
// the end of held, and otherwise nil.
func (k *sampledKey) lastAddIfCountFell(held, now *operation) *operation {
	if now.number < k.countWithoutUnackedAdds(held) {
		return k.addTotalsAtRead(held).last
	}
	return nil
}

// counterReadBefore returns the last read of a counter's copy before an add, on the same node as a
// later read. It returns nil if there is no such read, or if the node may have lost that count
// since.
func (s *copySamples) counterReadBefore(k *sampledKey, later, add *operation) *operation {
	if k.typ != Counter || len(k.deletes) > 0 {
		return nil
	}

	n := later.inv.Node
	reads := k.copies[n]
	i := sort.Search(len(reads), func(i int) bool { return reads[i].done.Index > add.inv.Index })
	if i == 0 {
		return nil
	}

	held := reads[i-1]
	// A count that has fallen is another anomaly, or a spare copy that was dropped.
	if later.number < held.number || !s.isUndisturbed(n, held.inv.Time, later.end) {
		return nil
	}
	return held
}

// countLacksAdd reports whether a count is too low to include an add.
func (s *copySamples) countLacksAdd(k *sampledKey, read, add *operation) bool {
	least := add.number
	if held := s.counterReadBefore(k, read, add); held != nil {
		least += k.countWithoutUnackedAdds(held)
	}
	return read.number < least
}

// countIncludesAdd reports whether a count is higher than the sum of all adds that had ended before
// the given add began. As in a register, a concurrent write may stand in for the add. Mere growth
// since the last read proves nothing, because a replica that lags behind grows by earlier adds.
func (k *sampledKey) countIncludesAdd(read, add *operation) bool {
	earlier := 0
	for _, w := range k.ops {
		if w.done.Index < add.inv.Index {
			earlier += w.number
		}
	}
	return read.number > earlier
}
