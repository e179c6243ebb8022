package datatype

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
)

// ReturnedElement is an element that a read returns after it was removed.
const ReturnedElement = "returned-element"

// Contents checks sets with both adds and removes ([harness.Add] and [harness.Remove]). Each
// element is added once. A read must not return an element that was never added, or return one
// twice. It must return every element whose add was acknowledged before the read, unless a remove
// of it had begun.
//
// If fresh is set, an acknowledged remove must also take effect for every add that was
// acknowledged before it, so that later reads omit the element. Stores with sloppy quorums do not
// guarantee this, because the remove may miss the add.
func Contents(fresh bool) harness.Checker {
	return newContentsChecker(contentsOptions{mustOmitRemoved: fresh})
}

// ExpiringContents is [Contents] with fresh set, for elements that expire after ttl.
func ExpiringContents(ttl time.Duration) harness.Checker {
	return newContentsChecker(contentsOptions{mustOmitRemoved: true, ttl: ttl})
}

// contentsOptions configure the checks of [Contents].
type contentsOptions struct {
	mustOmitRemoved bool          // reads must omit removed elements
	ttl             time.Duration // lifetime of an element; 0 means forever
}

func newContentsChecker(o contentsOptions) harness.Checker {
	return batch.NewChecker("contents", func(ctx context.Context, h *batch.History) harness.Finding {
		return checkContents(ctx, h, o)
	})
}

func checkContents(ctx context.Context, h *batch.History, o contentsOptions) harness.Finding {
	c := finding.Collect(finding.Terms{}, LostElement, PhantomElement, FutureElement, TwiceElement, ReturnedElement)
	var keys, adds, removed, reads int
	for lines := range h.Batches() {
		collections, _, err := groupCollections(lines, harness.Add)
		if err != nil {
			return finding.Unknown("%v", err)
		}

		keys += len(collections)
		removes := possibleRemoves(lines)
		for _, k := range collections {
			if ctx.Err() != nil {
				break
			}
			k.checkPhantomAndFuture(c)
			adds, removed, reads = adds+len(k.adds), removed+len(removes[k.key]), reads+len(k.reads)
			for _, r := range k.reads {
				k.checkRead(c, r, removes[k.key], o)
			}
		}
	}

	var doubts []string
	if reads == 0 {
		doubts = append(doubts, "it needs reads")
	}

	return c.WithCases(adds).Finding(fmt.Sprintf("%s, %d of them removed again, in %s of %s",
		story.Count(adds, "add", "adds"), removed, story.Count(reads, "read", "reads"),
		story.Count(keys, "key", "keys")), doubts, map[string]float64{
		"attempted": float64(adds), "removed": float64(removed), "reads": float64(reads),
	})
}

// possibleRemoves returns the removes that may have taken effect, by key and element. Removes that
// clear the whole set are listed under "".
func possibleRemoves(h []harness.Op) map[string]map[string][]calls.Call {
	out := map[string]map[string][]calls.Call{}
	for _, r := range calls.FromHistory(h) {
		if r.Inv.F != harness.Remove || r.Done.Kind == harness.Fail {
			continue
		}
		if out[r.Inv.Key] == nil {
			out[r.Inv.Key] = map[string][]calls.Call{}
		}
		out[r.Inv.Key][r.Inv.Element] = append(out[r.Inv.Key][r.Inv.Element], r)
	}
	return out
}

// checkRead checks one read against the adds and removes of every element.
func (c *collection) checkRead(
	found *finding.Collector, r collectionRead, removes map[string][]calls.Call, o contentsOptions,
) {
	shown := map[string]int{}
	for _, e := range r.items {
		shown[e]++
	}

	for _, e := range slices.Sorted(maps.Keys(c.adds)) {
		a, removes := c.adds[e], slices.Concat(removes[e], removes[""])
		began := slices.ContainsFunc(removes, func(m calls.Call) bool {
			return m.Inv.Time <= r.Done.Time
		}) || o.ttl > 0 && a.Inv.Time+o.ttl <= r.Done.Time
		switch {
		case shown[e] == 0 && a.AckedAt() < r.Inv.Time && !began:
			found.Add(LostElement, 0, func() harness.Anomaly {
				return c.explainWrongMembership(r,
					"lacked", a, fmt.Sprintf("which %s had added, acknowledged at %s, and no client had removed",
						story.Op(*a.Inv), story.Time(a.AckedAt())))
			})
		case shown[e] > 1:
			found.Add(TwiceElement, 0, func() harness.Anomaly {
				return c.explainWrongMembership(r, "showed", a, "more often than it was added")
			})
		case shown[e] == 1 && o.ttl > 0 && a.AckedAt() < r.Inv.Time-o.ttl:
			found.Add(ReturnedElement, 0, func() harness.Anomaly {
				return c.explainWrongMembership(r, "showed", a,
					fmt.Sprintf("which %s had added for %v, acknowledged at %s",
						story.Op(*a.Inv), o.ttl, story.Time(a.AckedAt())))
			})
		case shown[e] == 1 && o.mustOmitRemoved:
			i := slices.IndexFunc(removes, func(m calls.Call) bool {
				return a.AckedAt() < m.Inv.Time && m.AckedAt() < r.Inv.Time
			})
			if i >= 0 {
				m := removes[i]
				found.Add(ReturnedElement, 0, func() harness.Anomaly {
					return c.explainWrongMembership(r, "showed", a,
						fmt.Sprintf("which %s had removed, acknowledged at %s",
							story.Op(*m.Inv), story.Time(m.AckedAt())), m.Inv.Index)
				})
			}
		}
	}
}

// explainWrongMembership explains why a read was wrong to return, or to omit, an added element.
func (c *collection) explainWrongMembership(
	r collectionRead, did string, a calls.Call, why string, more ...int,
) harness.Anomaly {
	e := a.Inv.Element
	return harness.Anomaly{
		Key:     c.key,
		Element: e,
		Ops:     append([]int{a.Inv.Index, r.Inv.Index, r.Done.Index}, more...),
		Story: []string{fmt.Sprintf("%s of key %s, called at %s, %s %s, %s.",
			story.Subject(*r.Inv), c.key, story.Time(r.Inv.Time), did, e, why)},
	}
}
