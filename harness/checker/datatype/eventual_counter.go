package datatype

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

// EventualCounter checks counters that only have to converge. The operations are those of
// [StoreCounter], but only final reads count. Each must show the sum of the acknowledged adds and
// of any subset of the adds with an unknown outcome, as in Maelstrom's pn-counter workload.
//
// Final reads are the gets in phase [harness.Final]. If a counter has none, they are the gets that
// are the last operation of their process on it and began after its last add.
func EventualCounter() harness.Checker {
	return batch.NewWholeChecker("eventual-counter", checkEventualCounters)
}

func checkEventualCounters(ctx context.Context, h []harness.Op) harness.Finding {
	keys, err := storeCountersByKey(h)
	if err != nil {
		return finding.Unknown("%v", err)
	}

	found := finding.Collect(finding.Terms{}, ImpossibleCount, LostCount)
	finals := finalReadIndices(h)
	adds, reads, unread, unsettled := 0, 0, 0, 0
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if ctx.Err() != nil {
			break
		}
		t := keys[key]
		final := slices.DeleteFunc(t.reads, func(r storeCounterRead) bool { return !finals[r.Inv.Index] })
		adds, reads = adds+len(t.increments), reads+len(final)
		if len(final) == 0 {
			unread++
			continue
		}
		unsettled += t.checkFinal(key, final, found)
	}

	var doubts []string
	if unread > 0 || reads == 0 {
		doubts = append(doubts, "every counter needs a successful read after its last add")
	}
	if unsettled > 0 {
		doubts = append(doubts, fmt.Sprintf("in %s the count was wrong, and right in a later read "+
			"by another process; mark the final reads with :final? true or \"phase\":\"final\"",
			story.Count(unsettled, "last read of a process", "last reads of processes")))
	}

	return found.WithCases(adds).Finding(fmt.Sprintf("%s and %s of %s", story.Count(adds, "add", "adds"),
		story.Count(reads, "final read", "final reads"), story.Count(len(keys), "key", "keys")),
		doubts, map[string]float64{"attempted": float64(adds), "reads": float64(reads)})
}

// finalReadIndices returns the indices of the invocations of final reads. If one process has read a
// node several times in the final phase, only the last of those reads counts.
func finalReadIndices(h []harness.Op) map[int]bool {
	type reader struct {
		key     string
		node    harness.NodeID
		process int
	}

	marked, added := map[string]bool{}, map[string]bool{}
	for _, op := range h {
		if op.Process >= 0 && op.F == harness.Get && op.Phase == harness.Final {
			marked[op.Key] = true
		}
	}

	finals, seen := map[int]bool{}, map[reader]bool{}
	for _, op := range slices.Backward(h) {
		added[op.Key] = added[op.Key] || op.F == harness.Add
		if op.Kind != harness.Invoke || op.F != harness.Get {
			continue
		}
		r := reader{key: op.Key, process: op.Process}
		if marked[op.Key] {
			r.node = op.Node
			finals[op.Index] = op.Phase == harness.Final && (op.Node == "" || !seen[r])
		} else {
			finals[op.Index] = !added[op.Key] && !seen[r]
		}
		seen[r] = true
	}
	return finals
}

// checkFinal checks final reads, given in invocation order. It returns the number of wrong reads
// that may just have been too early: they were not marked as final, and a later read was correct.
func (t *storeCounterHistory) checkFinal(
	key string, final []storeCounterRead, found *finding.Collector,
) (unsettled int) {
	possible := possibleSums(t.increments, final[0].Inv.Time)
	all, lastRight, lost := newIncrementPrefixSums(t.increments), time.Duration(-1), false
	for _, r := range slices.Backward(final) {
		b := all.bounds(r.Inv.Time, r.Done.Time)
		within := b.low <= r.count && r.count <= b.high
		kind := ImpossibleCount
		switch {
		case within && possible.has(r.count):
			lastRight = max(lastRight, r.Inv.Time)
			continue
		case within, r.count < b.least, r.count > b.most:
		case r.Inv.Phase != harness.Final && r.Done.Time < lastRight:
			unsettled++
			continue
		case lost: // a counter is reported once
			continue
		default:
			kind, lost = LostCount, true
		}

		found.Add(kind, r.Inv.Index, func() harness.Anomaly {
			a := t.explain(key, r, b)
			if within {
				a.Story = append(a.Story, "No choice among the indeterminate adds gives this count.")
			}
			return a
		})
	}
	return unsettled
}

// rangeSet is a set of whole numbers, as sorted ranges that do not touch.
type rangeSet []intRange

type intRange struct{ low, high int }

// rangesMax limits the ranges of possible sums, whose number can double with each add. Beyond it
// every count between the least and the greatest sum is accepted.
const rangesMax = 1 << 12

// possibleSums returns the counts that a read may show from an instant on.
func possibleSums(increments []increment, from time.Duration) rangeSet {
	sum := 0
	var optional []int
	for _, i := range increments {
		if i.ackedAt < from {
			sum += i.amount
		} else if !i.failed {
			optional = append(optional, i.amount)
		}
	}

	s := rangeSet{{sum, sum}}
	for _, amount := range optional {
		if s = s.unionShifted(amount); len(s) > rangesMax {
			s = rangeSet{{s[0].low, s[len(s)-1].high}}
		}
	}
	return s
}

// unionShifted returns the union of s and of s with amount added to each number.
func (s rangeSet) unionShifted(amount int) rangeSet {
	union := slices.Clone(s)
	for _, r := range s {
		union = append(union, intRange{r.low + amount, r.high + amount})
	}

	slices.SortFunc(union, func(a, b intRange) int { return cmp.Compare(a.low, b.low) })
	out := union[:1]
	for _, r := range union[1:] {
		if last := &out[len(out)-1]; r.low <= last.high+1 {
			last.high = max(last.high, r.high)
		} else {
			out = append(out, r)
		}
	}
	return out
}

func (s rangeSet) has(n int) bool {
	return slices.ContainsFunc(s, func(r intRange) bool { return r.low <= n && n <= r.high })
}
