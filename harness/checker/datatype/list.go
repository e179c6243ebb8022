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
	"cartwheel/harness/history/timeline"
)

// List checks keys that are lists, which clients append to ([harness.Append]) and read whole. All
// reads of a key must be prefixes of one order. Each read must contain the elements that were
// acknowledged, or returned by another read, before it began. With unique elements this is
// equivalent to linearizability.
func List() harness.Checker { return batch.NewChecker("list-append", checkLists) }

func checkLists(ctx context.Context, h *batch.History) harness.Finding {
	found := finding.Collect(
		finding.Terms{},
		TwoOrders,
		StaleList,
		PhantomElement,
		FutureElement,
		TwiceElement,
	)

	appends, reads := 0, 0
	keys, others, err := forEachCollection(ctx, h, harness.Append, func(c *collection) {
		appends, reads = appends+len(c.adds), reads+len(c.reads)
		c.checkPhantomAndFuture(found)
		c.checkOrder(found)
	})
	if err != nil {
		return finding.Unknown("%v", err)
	}

	var doubts []string
	if reads == 0 {
		doubts = append(doubts, "it needs reads")
	}
	if others > 0 {
		doubts = append(
			doubts,
			story.Count(others, "write", "writes")+" did something other than append",
		)
	}

	return found.WithCases(appends).Finding(fmt.Sprintf("%s and %s of %s", story.Count(appends, "append", "appends"),
		story.Count(reads, "read", "reads"), story.Count(keys, "key", "keys")),
		doubts, map[string]float64{"appends": float64(appends), "reads": float64(reads)})
}

// checkOrder checks that one order explains all reads, and that the list only grows in real time.
// The longest read defines the order. Every other read must be a prefix of it, so only its length
// matters. An element that no read returned can be placed last, unless it was acknowledged before
// a read began.
func (c *collection) checkOrder(found *finding.Collector) {
	if len(c.reads) == 0 {
		return
	}

	longest := slices.MaxFunc(c.reads, func(a, b collectionRead) int {
		return cmp.Compare(len(a.items), len(b.items))
	})
	whole := true
	for _, r := range c.reads {
		if at, ok := firstDifference(r.items, longest.items); !ok {
			whole = false
			found.Add(TwoOrders, len(r.items), func() harness.Anomaly {
				return c.explainConflictingOrders(r, longest, at)
			})
		}
		if e, ok := firstDuplicate(r.items); ok {
			whole = false
			found.Add(TwiceElement, len(r.items), func() harness.Anomaly {
				return c.explainUnexpectedElement(r, e, "twice")
			})
		}
	}

	if whole {
		c.checkStaleReads(found, longest.items)
	}
}

// A minLengthSince is the minimum length of the list from a given time on, with the reason.
type minLengthSince struct {
	from   time.Duration
	length int
	why    string
	ops    []int
}

// checkStaleReads reports reads that lack an element which was acknowledged or returned before they
// began.
func (c *collection) checkStaleReads(found *finding.Collector, order []string) {
	place := make(map[string]int, len(order))
	for i, e := range order {
		place[e] = i + 1
	}

	var bounds []minLengthSince
	for _, e := range slices.Sorted(maps.Keys(c.adds)) {
		a := c.adds[e]
		if a.AckedAt() == timeline.Forever {
			continue
		}
		length, ok := place[e]
		if !ok {
			length = len(order) + 1 // after all elements that reads returned
		}
		bounds = append(bounds, minLengthSince{a.AckedAt(), length, fmt.Sprintf("%s was acknowledged at %s",
			story.Op(*a.Inv), story.Time(a.AckedAt())), []int{a.Inv.Index, a.Done.Index}})
	}

	for _, r := range c.reads {
		bounds = append(bounds, minLengthSince{
			r.Done.Time, len(r.items), fmt.Sprintf("%s had shown %s by %s",
				story.Op(*r.Inv), story.Count(len(r.items), "element", "elements"), story.Time(r.Done.Time)),
			[]int{r.Inv.Index, r.Done.Index},
		})
	}

	slices.SortStableFunc(bounds, func(a, b minLengthSince) int { return cmp.Compare(a.from, b.from) })
	reads := slices.Clone(c.reads)
	slices.SortStableFunc(reads, func(a, b collectionRead) int { return cmp.Compare(a.Inv.Time, b.Inv.Time) })
	most, next := minLengthSince{}, 0
	for _, r := range reads {
		for ; next < len(bounds) && bounds[next].from < r.Inv.Time; next++ {
			if bounds[next].length > most.length {
				most = bounds[next]
			}
		}
		if len(r.items) < most.length {
			why := most
			found.Add(StaleList, len(r.items), func() harness.Anomaly {
				return harness.Anomaly{
					Key: c.key,
					Ops: append([]int{r.Inv.Index, r.Done.Index}, why.ops...),
					Story: []string{
						fmt.Sprintf(
							"%s%s, called at %s, showed %s only.",
							story.Subject(*r.Inv),
							story.With(" of key ", c.key),
							story.Time(r.Inv.Time),
							story.Count(len(r.items), "element", "elements"),
						),
						fmt.Sprintf("Before that %s, so it had to show %d at least.", why.why, why.length),
					},
				}
			})
		}
	}
	c.checkRealTimeAppendOrder(found, order)
}

// checkRealTimeAppendOrder reports an append that ended before another began, but follows it in the
// list. Acknowledged elements that no read returned are placed last.
func (c *collection) checkRealTimeAppendOrder(found *finding.Collector, order []string) {
	shown := len(order)
	seen := make(map[string]bool, shown)
	for _, e := range order {
		seen[e] = true
	}

	order = slices.Clone(order)
	for _, e := range slices.Sorted(maps.Keys(c.adds)) {
		if c.adds[e].AckedAt() < timeline.Forever && !seen[e] {
			order = append(order, e)
		}
	}

	latest := -1 // the element so far whose append began last
	for i := range order {
		a, ok := c.adds[order[i]]
		if !ok {
			continue
		}

		if latest >= 0 && a.AckedAt() < c.adds[order[latest]].Inv.Time {
			b, how := c.adds[order[latest]], "after "
			if i >= shown {
				how = "nowhere, but "
			}

			found.Add(TwoOrders, 0, func() harness.Anomaly {
				return harness.Anomaly{
					Key: c.key,
					Ops: []int{a.Inv.Index, a.Done.Index, b.Inv.Index},
					Story: []string{fmt.Sprintf(
						"Lists%s show %s %s%s; yet %s was acknowledged at %s and %s began only at %s.",
						story.With(" of key ", c.key),
						story.Value(a.Inv.Element),
						how,
						story.Value(b.Inv.Element),
						story.Op(*a.Inv),
						story.Time(a.AckedAt()),
						story.Op(*b.Inv),
						story.Time(b.Inv.Time),
					)},
				}
			})
		}

		if i >= shown {
			continue // unread elements can be in any order among themselves
		}
		if latest < 0 || a.Inv.Time > c.adds[order[latest]].Inv.Time {
			latest = i
		}
	}
}

// firstDifference reports whether list is a prefix of longer, and if not, the first position where
// they differ.
func firstDifference(list, longer []string) (at int, prefix bool) {
	for i, e := range list {
		if i >= len(longer) || e != longer[i] {
			return i, false
		}
	}
	return len(list), true
}

func firstDuplicate(list []string) (string, bool) {
	seen := make(map[string]bool, len(list))
	for _, e := range list {
		if seen[e] {
			return e, true
		}
		seen[e] = true
	}
	return "", false
}

func (c *collection) explainConflictingOrders(a, b collectionRead, at int) harness.Anomaly {
	part := func(r collectionRead) string {
		if at >= len(r.items) {
			return "nothing more"
		}
		return story.Value(r.items[at])
	}
	return harness.Anomaly{
		Key: c.key,
		Ops: []int{a.Inv.Index, a.Done.Index, b.Inv.Index, b.Done.Index},
		Story: []string{
			fmt.Sprintf("%s and %s%s show lists that no one order explains.",
				story.Subject(*a.Inv), story.Op(*b.Inv), story.With(" of key ", c.key)),
			fmt.Sprintf(
				"They agree on the first %d elements; then the one shows %s and the other %s.",
				at,
				part(a),
				part(b),
			),
		},
	}
}
