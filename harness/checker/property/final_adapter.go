package property

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
)

type (
	finalState   = finalstate.Key[*operation, *operation]
	missingWrite = finalstate.MissingWrite[*operation, *operation]
)

// A realTimeAdapter orders the writes of a key by real time, for package finalstate.
type realTimeAdapter struct {
	*keyHistory
	rule FinalState
}

func (f FinalState) classify(k *keyHistory) finalState {
	return finalstate.Classify(realTimeAdapter{k, f}, k.finalRounds)
}

func (realTimeAdapter) Outcome(r *operation) finalstate.Outcome {
	return finalstate.Outcome{ID: r.inv.Index, Node: r.inv.Node, OK: r.outcome == harness.OK, End: r.end}
}

func (realTimeAdapter) AreEqual(a, b *operation) bool { return showSameValue(a, b) }

func showSameValue(a, b *operation) bool {
	return a.number == b.number && slices.Equal(a.shown, b.shown)
}

func (k realTimeAdapter) MissingWrites(reads []*operation) (all []missingWrite) {
	lacking := make(map[*operation][]*operation)
	for _, r := range reads {
		for _, w := range k.rule.writesMissingFrom(k.keyHistory, r) {
			lacking[w] = append(lacking[w], r)
		}
	}

	for _, w := range k.acked {
		if from := lacking[w]; from != nil {
			put, _ := k.findResurrectedPut(from)
			all = append(all, missingWrite{Write: w, From: from, IsUndoneDelete: put != nil})
		}
	}
	return all
}

// writesMissingFrom returns the acknowledged writes that a final read should reflect but does not.
// For registers and counters, whose reads do not list individual writes, it returns only the last
// acknowledged write.
func (f FinalState) writesMissingFrom(k *keyHistory, read *operation) []*operation {
	if len(k.acked) == 0 {
		return nil
	}

	last := k.acked[len(k.acked)-1:]
	switch {
	case f.AnyWinner && (len(read.shown) > 0 || read.number > 0 || k.mayBeDeleted()):
	case f.AnyWinner:
		return last
	case f.Type == Set || f.Type == List:
		return writesAbsentFrom(k.acked, read)
	case f.Type == Counter && k.lacksAdds(read, f.MayApplyTwice),
		f.Type == Register && k.readPredatesWrite(read, last[0]):
		return last
	}
	return nil
}

func (k *keyHistory) IsWritten() bool {
	return slices.ContainsFunc(k.ops, func(w *operation) bool { return w.isWrite() && w.outcome != harness.Fail })
}

// HasPartialWrite counts all writes under last-write-wins, where an earlier one may still win.
func (k realTimeAdapter) HasPartialWrite() bool {
	return k.hasPartialWrite(k.typ == Register && !k.rule.AnyWinner, k.rule.RecoveryTime)
}

// IsPartial is always true of a counter, whose reads do not say which add they lack.
func (k realTimeAdapter) IsPartial(w *operation) bool {
	return k.typ == Counter || finalstate.MayBePartial(w.inv.Time, w.end, k.rule.RecoveryTime, k.faults)
}

// hasPartialWrite reports whether a write of the key [finalstate.MayBePartial]. If writes replace the
// whole value, it leaves out those that ended before the last unconditional write began.
func (k *keyHistory) hasPartialWrite(writesReplace bool, recoveryTime time.Duration) bool {
	var since time.Duration
	for _, w := range k.acked {
		if writesReplace && (w.inv.F == harness.Put || w.isDelete()) {
			since = w.inv.Time
		}
	}

	return slices.ContainsFunc(k.ops, func(w *operation) bool {
		return w.isWrite() && w.outcome != harness.Fail && w.end >= since &&
			finalstate.MayBePartial(w.inv.Time, w.end, recoveryTime, k.faults)
	})
}

func (k realTimeAdapter) LateWritesExplain(reads []*operation) bool {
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
