package property

import (
	"slices"

	"cartwheel/harness"
)

// lateWritesExplainChanges reports whether indeterminate writes that took effect late explain all
// differences in the last two rounds of final reads. They do if the reads, taken in order, could
// all come from a single copy. Nodes that really differ fail this test, because the second round
// goes back to an answer from the first round.
func (k *keyHistory) lateWritesExplainChanges() bool {
	rounds := k.finalReadRounds()
	reads := slices.DeleteFunc(slices.Concat(rounds[max(0, len(rounds)-2):]...),
		func(r *operation) bool { return r.outcome != harness.OK })
	pending := make(map[string]int) // indeterminate writes, by value
	amount := 0                     // how far the indeterminate writes can move a counter
	for _, w := range k.ops {
		if w.isWrite() && w.outcome == harness.Info {
			pending[w.value]++
			amount += max(w.number, -w.number)
		}
	}

	for i := 1; i < len(reads); i++ {
		before, after := reads[i-1], reads[i]
		if showSameValue(before, after) {
			continue
		}
		written, possible := k.impliedWritesBetween(before, after)
		amount -= max(after.number-before.number, before.number-after.number)
		if !possible || amount < 0 {
			return false
		}
		for _, value := range written {
			pending[value]--
			if pending[value] < 0 {
				return false
			}
		}
	}
	return true
}

// impliedWritesBetween returns the values that must have been written to turn one read's answer
// into the next. possible is false if no writes can do that. For a counter, values is always nil.
func (k *keyHistory) impliedWritesBetween(before, after *operation) (values []string, possible bool) {
	switch {
	case k.typ == Counter:
		return nil, after.number > before.number || k.decremented
	case k.typ == Register && len(after.shown) == 0:
		return []string{""}, true
	case k.typ == Register:
		return after.shown, len(after.shown) == 1
	case k.typ == List:
		n := min(len(before.shown), len(after.shown))
		return after.shown[n:], slices.Equal(before.shown, after.shown[:n])
	}

	had := setOf(before.shown)
	values = slices.DeleteFunc(slices.Clone(after.shown), func(v string) bool { return had[v] })
	return values, len(after.shown)-len(values) == len(before.shown)
}
