package datatype

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
)

// StoreCounter checks a store's native counters. [harness.Add] adds its Element, an integer. A get
// returns the count as its only value, or no value for 0. As for [SiblingCounter], a read must
// count at least the increments acknowledged before it began, and at most those attempted before
// it ended. These are the bounds of Jepsen's counter checker.
func StoreCounter() harness.Checker { return batch.NewChecker("tally", checkStoreCounters) }

// A storeCounterHistory holds the increments and reads of one key.
type storeCounterHistory struct {
	increments  []increment
	invocations []*harness.Op // the invocation of each increment
	reads       []storeCounterRead
}

type storeCounterRead struct {
	calls.Call
	count int
}

func checkStoreCounters(ctx context.Context, h *batch.History) harness.Finding {
	found := finding.Collect(finding.Terms{}, ImpossibleCount, CountBehind)
	var keys, adds, reads int
	for lines := range h.Batches() {
		counters, err := storeCountersByKey(lines)
		if err != nil {
			return finding.Unknown("%v", err)
		}

		for _, key := range slices.Sorted(maps.Keys(counters)) {
			if ctx.Err() != nil {
				break
			}
			t := counters[key]
			keys, adds, reads = keys+1, adds+len(t.increments), reads+len(t.reads)
			t.checkReads(key, found)
		}
	}

	var doubts []string
	if reads == 0 {
		doubts = append(doubts, "it needs reads")
	}

	return found.WithCases(adds).Finding(fmt.Sprintf("%s and %s of %s", story.Count(adds, "add", "adds"),
		story.Count(reads, "read", "reads"), story.Count(keys, "key", "keys")),
		doubts, map[string]float64{"attempted": float64(adds), "reads": float64(reads)})
}

func (t *storeCounterHistory) checkReads(key string, found *finding.Collector) {
	all := newIncrementPrefixSums(t.increments)
	for _, r := range t.reads {
		b := all.bounds(r.Inv.Time, r.Done.Time)
		switch {
		case r.count < b.least || r.count > b.most:
			found.Add(ImpossibleCount, 0, func() harness.Anomaly { return t.explain(key, r, b) })
		case r.count < b.low || r.count > b.high:
			found.Add(CountBehind, max(b.low-r.count, r.count-b.high), func() harness.Anomaly {
				return t.explain(key, r, b)
			})
		}
	}
}

// storeCountersByKey groups a history by key. It fails if an amount or a count is not an integer.
func storeCountersByKey(h []harness.Op) (map[string]*storeCounterHistory, error) {
	keys := make(map[string]*storeCounterHistory)
	added, subtracted := make(map[string]int), make(map[string]int) // by key; neither is negative
	for _, c := range calls.OfClients(h) {
		inv, done := c.Inv, c.Done
		t := keys[inv.Key]
		if t == nil {
			t = new(storeCounterHistory)
			keys[inv.Key] = t
		}

		switch {
		case inv.F == harness.Add:
			amount, err := strconv.Atoi(inv.Element)
			if err != nil {
				return nil, fmt.Errorf("op %d adds %q, which is not an integer", inv.Index, inv.Element)
			}
			i := increment{amount: amount, invokedAt: inv.Time, ackedAt: c.AckedAt(), failed: done.Kind == harness.Fail}
			if !i.failed {
				if amount > math.MaxInt-added[inv.Key] || amount < subtracted[inv.Key]-math.MaxInt {
					return nil, fmt.Errorf("with op %d, the sum of the adds may overflow a 64-bit integer", inv.Index)
				}
				added[inv.Key] += max(amount, 0)
				subtracted[inv.Key] -= min(amount, 0)
			}
			t.increments, t.invocations = append(t.increments, i), append(t.invocations, inv)
		case inv.F != harness.Get:
			return nil, fmt.Errorf("op %d is a %s: a counter supports only add and get", inv.Index, inv.F)
		case done.Kind == harness.OK:
			r := storeCounterRead{Call: c}
			if shown := index.Live(done.Siblings); len(shown) > 0 {
				n, err := strconv.Atoi(shown[0].Value)
				if err != nil || len(shown) > 1 {
					return nil, fmt.Errorf("op %d shows %s, which is not an integer",
						done.Index, story.Siblings(done.Siblings))
				}
				r.count = n
			}
			t.reads = append(t.reads, r)
		}
	}
	return keys, nil
}

// explain describes a read that is out of bounds. It names the last increment acknowledged before
// the read began or, for an impossible count, the last one attempted before it ended.
func (t *storeCounterHistory) explain(key string, r storeCounterRead, b counterBounds) harness.Anomaly {
	out := harness.Anomaly{Key: key, Element: strconv.Itoa(r.count), Ops: []int{r.Inv.Index, r.Done.Index}}
	out.Story = []string{fmt.Sprintf("%s%s, called at %s, showed %d at %s; %s.", story.Subject(*r.Inv),
		story.With(" of counter ", key), story.Time(r.Inv.Time), r.count, story.Time(r.Done.Time), b)}

	acked, called := index.None, index.None
	for i, inc := range t.increments {
		if inc.ackedAt < r.Inv.Time && (acked == index.None || inc.ackedAt >= t.increments[acked].ackedAt) {
			acked = i
		}
		if inc.invokedAt <= r.Done.Time && !inc.failed {
			called = i
		}
	}

	last := acked // the last increment before the read
	if r.count < b.least || r.count > b.most {
		last = called
	}
	if last != index.None {
		out.Ops = append(out.Ops, t.invocations[last].Index)
	}
	return out
}
