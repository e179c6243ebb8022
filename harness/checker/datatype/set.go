package datatype

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies that the checkers of sets and lists find, in addition to [LostElement].
const (
	// PhantomElement is an element that a read returned, but that was never added, or only by an
	// add that definitely failed.
	PhantomElement = "phantom-element"
	FutureElement  = "future-element" // returned before its add began
	TwiceElement   = "twice-element"  // returned twice by one read
	TwoOrders      = "two-orders"     // two lists, neither a prefix of the other
	// StaleSet is a read of a set that lacks an element acknowledged or returned before it began.
	StaleSet = "stale-set"
	// StaleList is a read of a list that lacks an element acknowledged or returned before it
	// began.
	StaleList = "stale-list"
)

// FreshSet checks sets (see [setOptions]) of stores that guarantee linearizable sets: a stale read
// is a violation too.
func FreshSet() harness.Checker { return batch.NewChecker("set", setOptions{fresh: true}.check) }

// ConvergentSet checks sets whose convergence no other checker verifies. An acknowledged
// element is also lost if a node's last read in phase [harness.Final] lacks it.
func ConvergentSet() harness.Checker {
	return batch.NewChecker("set", setOptions{convergent: true}.check)
}

// setOptions check keys that are sets, which clients add to ([harness.Add], or a put whose Action
// is "add") and read whole. An element is known once its add is acknowledged or a read has returned
// it. It is lost if a later read lacks it and no read after that returns it again. If it does
// reappear, the read was stale, which is only counted. These are the rules of Jepsen's set-full
// checker. The fields select the further rules of [FreshSet] and [ConvergentSet].
type setOptions struct{ fresh, convergent bool }

// A collection is a key that holds elements.
type collection struct {
	key   string
	adds  map[string]calls.Call
	reads []collectionRead // in invocation order
}

// A collectionRead is one read of all elements.
type collectionRead struct {
	calls.Call
	items []string // in the order returned
}

// groupCollections groups a history by key, and counts the writes that are not adds. It fails if an
// element is added twice, since reads could not be attributed to either add. It also fails if a
// read returns anything but a list of elements.
func groupCollections(h []harness.Op, add string) (out []*collection, removes int, err error) {
	keys := map[string]*collection{}
	for _, call := range calls.OfClients(h) {
		inv, done := call.Inv, call.Done
		adds := inv.F == add || add == harness.Add && inv.F == harness.Put && inv.Action == "add"
		if !adds && inv.F != harness.Get {
			if inv.IsWrite() {
				removes++
			}
			continue
		}

		c := keys[inv.Key]
		if c == nil {
			c = &collection{key: inv.Key, adds: map[string]calls.Call{}}
			keys[inv.Key] = c
		}

		if !adds {
			if done.Kind == harness.OK {
				for _, s := range index.Live(done.Siblings) {
					if _, ok := parseItems(s.Value); !ok {
						return nil, 0, fmt.Errorf("op %d shows %s, which is not a list of strings: %s",
							done.Index, story.Value(s.Value), `want {"items":["1","2"]}`)
					}
				}
				c.reads = append(c.reads, collectionRead{call, concatLiveItems(done.Siblings)})
			}
			continue
		}

		if other, ok := c.adds[inv.Element]; ok {
			return nil, 0, fmt.Errorf("ops %d and %d both add %s to key %q: elements must be unique",
				other.Inv.Index, inv.Index, story.Value(inv.Element), inv.Key)
		}
		c.adds[inv.Element] = call
	}

	for _, key := range slices.Sorted(maps.Keys(keys)) {
		out = append(out, keys[key])
	}
	return out, removes, nil
}

// forEachCollection applies [groupCollections] to each batch, and visits the keys until ctx ends.
func forEachCollection(
	ctx context.Context, h *batch.History, add string, visit func(*collection),
) (keys, otherWrites int, err error) {
	for lines := range h.Batches() {
		collections, others, err := groupCollections(lines, add)
		if err != nil {
			return 0, 0, err
		}

		keys, otherWrites = keys+len(collections), otherWrites+others
		for _, c := range collections {
			if ctx.Err() != nil {
				return keys, otherWrites, nil
			}
			visit(c)
		}
	}
	return keys, otherWrites, nil
}

// concatLiveItems concatenates the items of the live siblings, in the order returned.
func concatLiveItems(siblings []harness.Sibling) []string {
	var all []string
	for _, s := range index.Live(siblings) {
		all = append(all, itemsOf(s.Value)...)
	}
	return all
}

func (o setOptions) check(ctx context.Context, h *batch.History) harness.Finding {
	found := finding.Collect(finding.Terms{}, LostElement, PhantomElement, FutureElement, StaleSet)
	figures := map[string]float64{
		"attempted": 0, "acknowledged": 0, "reads": 0, "stable": 0,
		"lost": 0, "never_read": 0, "stale": 0,
	}

	keys, removes, err := forEachCollection(ctx, h, harness.Add, func(c *collection) {
		c.checkPhantomAndFuture(found)
		c.classifyElements(found, figures, o)
	})
	if err != nil {
		return finding.Unknown("%v", err)
	}

	var doubts []string
	if figures["reads"] == 0 {
		doubts = append(doubts, "it needs reads")
	}
	if removes > 0 {
		doubts = append(
			doubts,
			story.Count(removes, "write", "writes")+" did something other than add",
		)
	}

	checked := fmt.Sprintf("%.0f adds, %.0f acknowledged, in %.0f reads of %s", figures["attempted"],
		figures["acknowledged"], figures["reads"], story.Count(keys, "key", "keys"))
	if stale := int(figures["stale"]); stale > 0 && !o.fresh {
		checked += "; stale reads missed " + story.Count(stale, "element", "elements")
	}
	return found.WithCases(int(figures["attempted"])).Finding(checked, doubts, figures)
}

// checkPhantomAndFuture reports elements that a read returned before they were added, or that were
// never added.
func (c *collection) checkPhantomAndFuture(found *finding.Collector) {
	for _, r := range c.reads {
		for _, e := range r.items {
			a, ok := c.adds[e]
			switch {
			case !ok, a.Done.Kind == harness.Fail:
				found.Add(PhantomElement, r.Done.Index, func() harness.Anomaly {
					return c.explainUnexpectedElement(
						r,
						e,
						"which was never added, or only by an add that definitely failed",
					)
				})
			case a.Inv.Time > r.Done.Time:
				found.Add(FutureElement, 0, func() harness.Anomaly {
					return c.explainUnexpectedElement(
						r,
						e,
						fmt.Sprintf("which %s began to add only at %s", story.Op(*a.Inv), story.Time(a.Inv.Time)),
						a.Inv.Index,
					)
				})
			}
		}
	}
}

func (c *collection) explainUnexpectedElement(r collectionRead, e, why string, more ...int) harness.Anomaly {
	return harness.Anomaly{
		Key:     c.key,
		Element: e,
		Ops:     append([]int{r.Inv.Index, r.Done.Index}, more...),
		Story: []string{fmt.Sprintf("%s%s showed %s at %s, %s.",
			story.Subject(*r.Inv), story.With(" of key ", c.key), story.Value(e), story.Time(r.Done.Time), why)},
	}
}

// classifyElements classifies each element as stable, stale, lost or never read.
func (c *collection) classifyElements(found *finding.Collector, figures map[string]float64, o setOptions) {
	figures["reads"] += float64(len(c.reads))
	shown := map[string][]int{} // positions of the reads that returned each element
	for i, r := range c.reads {
		for _, e := range slices.Compact(slices.Sorted(slices.Values(r.items))) {
			shown[e] = append(shown[e], i)
		}
	}

	var finalReads []int
	if o.convergent {
		finalReads = c.lastFinalReads()
	}

	for _, e := range slices.Sorted(maps.Keys(c.adds)) {
		a := c.adds[e]
		if figures["attempted"]++; a.AckedAt() < timeline.Forever {
			figures["acknowledged"]++
		}

		known := a.AckedAt()
		for _, i := range shown[e] {
			known = min(known, c.reads[i].Done.Time)
		}
		if a.Done.Kind == harness.Fail || known == timeline.Forever {
			continue // its add may never have taken effect
		}

		present, absent, lacking := c.summarizeElementReads(shown[e], known)
		lackingFinal := slices.IndexFunc(finalReads, func(i int) bool {
			_, isShown := slices.BinarySearch(shown[e], i)
			return !isShown && c.reads[i].Inv.Time > a.AckedAt()
		})

		switch {
		case absent > present:
			figures["lost"]++
			found.Add(LostElement, 0, func() harness.Anomaly {
				return c.explainLost(e, a, present, absent, lacking)
			})
		case lackingFinal >= 0:
			figures["lost"]++
			found.Add(LostElement, 0, func() harness.Anomaly {
				r := c.reads[finalReads[lackingFinal]]
				return c.explainWrongMembership(r, "lacked", a, fmt.Sprintf(
					"although it was the final read of %s, and %s had been acknowledged", r.Inv.Node, story.Op(*a.Inv)))
			})
		case present < 0:
			figures["never_read"]++
		default:
			figures["stable"]++
			if lacking > 0 {
				figures["stale"]++
			}
			if lacking > 0 && o.fresh {
				found.Add(StaleSet, 0, func() harness.Anomaly {
					return c.explainStale(c.reads[absent], e, a, known)
				})
			}
		}
	}
}

// lastFinalReads returns the sorted positions of each node's last read in the final phase.
func (c *collection) lastFinalReads() []int {
	last := make(map[harness.NodeID]int)
	for i, r := range c.reads {
		if r.Inv.Phase == harness.Final && r.Inv.Node != "" {
			last[r.Inv.Node] = i
		}
	}
	return slices.Sorted(maps.Values(last))
}

// summarizeElementReads summarizes the reads of one element, given the positions (shown) of those
// that returned it. present is the last of these. lacking is the number of reads that began after
// the element was known and omitted it, and absent is the last of those. -1 means no such read. The
// running time does not depend on the number of reads that omit the element.
func (c *collection) summarizeElementReads(shown []int, known time.Duration) (present, absent, lacking int) {
	first := sort.Search(len(c.reads), func(i int) bool { return c.reads[i].Inv.Time > known })
	early, _ := slices.BinarySearch(shown, first)
	present, absent, lacking = -1, -1, len(c.reads)-first-len(shown[early:])
	if len(shown) > 0 {
		present = shown[len(shown)-1]
	}
	if lacking > 0 {
		absent = len(c.reads) - 1
		for i := len(shown) - 1; i >= 0 && shown[i] == absent; i-- {
			absent--
		}
	}
	return present, absent, lacking
}

func (c *collection) explainStale(r collectionRead, e string, a calls.Call, known time.Duration) harness.Anomaly {
	return harness.Anomaly{
		Key:     c.key,
		Element: e,
		Ops:     []int{a.Inv.Index, r.Inv.Index, r.Done.Index},
		Story: []string{
			fmt.Sprintf("%s%s was acknowledged or shown at %s, but the later %s lacks it. Later reads show it again.",
				story.Subject(*a.Inv), story.With(" to key ", c.key), story.Time(known), story.Op(*r.Inv)),
		},
	}
}

func (c *collection) explainLost(e string, a calls.Call, present, absent, lacking int) harness.Anomaly {
	an := harness.Anomaly{Key: c.key, Element: e, Ops: []int{a.Inv.Index}}
	known := "had no answer, but was shown"
	if a.Done.Kind == harness.OK {
		an.Ops, known = append(an.Ops, a.Done.Index), "was acknowledged at "+story.Time(a.AckedAt())
	}
	if present >= 0 {
		an.Ops = append(an.Ops, c.reads[present].Inv.Index, c.reads[present].Done.Index)
	}

	r := c.reads[absent]
	an.Ops = append(an.Ops, r.Inv.Index, r.Done.Index)
	an.Story = []string{fmt.Sprintf("%s%s %s. It is missing from %s, up to %s, and no read after that shows it.",
		story.Subject(*a.Inv), story.With(" to key ", c.key), known,
		story.Count(lacking, "later read", "later reads"), story.Op(*r.Inv))}
	return an
}
