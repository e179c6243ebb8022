package property

import "cartwheel/harness"

// counterValueBounds returns the least and the greatest count that a read may show, if it includes
// every add that was acknowledged before it began. With doubles, an indeterminate add may count
// twice.
func (k *keyHistory) counterValueBounds(read *operation, doubles bool) (low, high int) {
	for _, w := range k.ops {
		amount := w.number
		if doubles && w.outcome == harness.Info {
			amount *= 2
		}
		switch {
		case !w.isWrite() || w.outcome == harness.Fail || w.inv.Time > read.end:
		case w.end < read.inv.Time, w.outcome == harness.OK && read.inv.F == harness.ReplicaRead:
			low, high = low+amount, high+amount
		default:
			low, high = low+min(amount, 0), high+max(amount, 0)
		}
	}
	return low, high
}

// lacksAdds reports whether a count lacks an add that was acknowledged before the read began. A
// count that is too high lacks a decrement, if the key has decrements; otherwise [PhantomsChecker]
// reports that count.
func (k *keyHistory) lacksAdds(read *operation, doubles bool) bool {
	low, high := k.counterValueBounds(read, doubles)
	return read.number < low || k.decremented && read.number > high
}

func sumAdds(adds []*operation) (n int) {
	for _, w := range adds {
		n += w.number
	}
	return n
}
