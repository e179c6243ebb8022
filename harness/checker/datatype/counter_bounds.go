package datatype

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness/history/timeline"
)

// pnCounter is the value of a counter that clients build on siblings. It is a PN-counter, with
// each session's total increments and decrements.
type pnCounter struct {
	Up   map[string]int `json:"up"`
	Down map[string]int `json:"down"`
}

// parsePNCounter parses the value of a counter.
func parsePNCounter(value string) (s pnCounter, ok bool) {
	ok = strings.HasPrefix(value, "{") && json.Unmarshal([]byte(value), &s) == nil
	return s, ok
}

// mergedWith returns the per-session maximum of s and o, without modifying either.
func (s pnCounter) mergedWith(o pnCounter) pnCounter {
	return pnCounter{maxPerKey(s.Up, o.Up), maxPerKey(s.Down, o.Down)}
}

func maxPerKey(a, b map[string]int) map[string]int {
	out := make(map[string]int, max(len(a), len(b)))
	for _, m := range []map[string]int{a, b} {
		for who, n := range m {
			out[who] = max(out[who], n)
		}
	}
	return out
}

// isIncludedIn reports whether o includes every increment and decrement of s.
func (s pnCounter) isIncludedIn(o pnCounter) bool {
	for who, n := range s.Up {
		if o.Up[who] < n {
			return false
		}
	}
	for who, n := range s.Down {
		if o.Down[who] < n {
			return false
		}
	}
	return true
}

func (s pnCounter) total() int {
	n := 0
	for _, up := range s.Up {
		n += up
	}
	for _, down := range s.Down {
		n -= down
	}
	return n
}

// signedAmount returns the signed amount that a write adds to a counter.
func signedAmount(action, element string) (amount int, ok bool) {
	amount, err := strconv.Atoi(element)
	switch {
	case err != nil:
		return 0, false
	case action == Increment:
		return amount, true
	case action == Decrement:
		return -amount, true
	}
	return 0, false
}

// An increment adds a positive or negative amount to a counter.
type increment struct {
	amount             int
	invokedAt, ackedAt time.Duration // acked is timeline.Forever if it was not acknowledged
	failed             bool          // it definitely failed
}

// incrementPrefixSums holds the prefix sums of increments, by invocation time and by
// acknowledgement time.
type incrementPrefixSums struct{ called, acked runningSum }

// A runningSum holds prefix sums over time, separately for positive and negative increments.
type runningSum struct {
	at       []time.Duration
	up, down []int // down holds absolute values
}

func newIncrementPrefixSums(all []increment) incrementPrefixSums {
	return incrementPrefixSums{
		called: newRunningSum(all, func(i increment) (time.Duration, bool) { return i.invokedAt, !i.failed }),
		acked: newRunningSum(all, func(i increment) (time.Duration, bool) {
			return i.ackedAt, i.ackedAt < timeline.Forever
		}),
	}
}

func newRunningSum(all []increment, when func(increment) (time.Duration, bool)) runningSum {
	selected := make([]increment, 0, len(all))
	for _, i := range all {
		if at, ok := when(i); ok {
			i.invokedAt = at
			selected = append(selected, i)
		}
	}

	slices.SortFunc(selected, func(a, b increment) int { return cmp.Compare(a.invokedAt, b.invokedAt) })
	r := runningSum{
		at: make([]time.Duration, len(selected)),
		up: make([]int, len(selected)+1), down: make([]int, len(selected)+1),
	}
	for n, i := range selected {
		r.at[n], r.up[n+1], r.down[n+1] = i.invokedAt, r.up[n]+max(i.amount, 0), r.down[n]+max(-i.amount, 0)
	}
	return r
}

// sumsBefore returns the sums of the increments before a time, including those at that time if
// inclusive is set.
func (r runningSum) sumsBefore(at time.Duration, inclusive bool) (up, down int) {
	n := sort.Search(len(r.at), func(i int) bool { return r.at[i] > at || !inclusive && r.at[i] == at })
	return r.up[n], r.down[n]
}

// counterBounds are the values that a read of a counter may return. The range is low to high if the
// read must include every increment acknowledged before it began, and least to most if it may be
// stale.
type counterBounds struct {
	least, low, high, most int
	acked                  int // sum of the acknowledged increments
}

func (t incrementPrefixSums) bounds(call, ret time.Duration) counterBounds {
	up, down := t.acked.sumsBefore(call, false)
	allUp, allDown := t.called.sumsBefore(ret, true)
	return counterBounds{least: -allDown, low: up - allDown, high: allUp - down, most: allUp, acked: up - down}
}

func (b counterBounds) String() string {
	s := fmt.Sprintf("what had been acknowledged before adds up to %d", b.acked)
	if b.low == b.high {
		return s + ", and nothing else was under way"
	}
	return s + fmt.Sprintf(", and with what was under way or indeterminate it may have been %d to %d",
		b.low, b.high)
}
