package datatype

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
)

// Kinds of anomalies that [Elements] finds.
const (
	// LostElement is an element whose add was acknowledged, that no client removed, and that is
	// missing at the end.
	LostElement        = "lost-element"
	UnexplainedElement = "unexplained-element" // in the final cart, but never added
)

// Elements checks the final contents of carts. A client merges the siblings that it has read, adds
// or removes one element, and records that in the put's Action and Element. Values are JSON with a
// list of items. The final cart is the union of the siblings of all replicas.
//
// An acknowledged add is lost if its element is not in the final cart, unless a remove that had
// seen it took effect. A concurrent version may bring a removed element back. The Dynamo paper
// accepts that (section 4.4), so it is only counted. The figures are the usual ones of partition
// tests: attempted, acknowledged, survivors, lost, recovered.
func Elements() harness.Checker { return index.NewKeyChecker("elements", checkCarts) }

// cartCounts accumulates the figures over all carts.
type cartCounts struct {
	attempted, acked, survivors, lost, gone, removed, recovered, reappeared, unread int
}

func checkCarts(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(LostElement, UnexplainedElement)
	var t cartCounts
	moving := 0
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}
		cart := newCart(k, x)
		into := c
		if x.PendingWork != "" && !k.Stuck() {
			into = x.Collect() // replicas are still changing, so only count the anomalies
		}
		cart.check(into, &t)
		if into != c {
			moving += into.Total()
		}
	}

	var doubts []string
	if t.attempted == 0 {
		doubts = append(doubts, "nothing was added")
	}
	if t.unread > 0 {
		doubts = append(doubts, story.Count(t.unread, "acknowledged add", "acknowledged adds")+
			" to carts that were not read everywhere at the end")
	}
	if moving > 0 {
		doubts = append(doubts, story.Count(moving, "element", "elements")+
			" missing when the run ended, but perhaps only late: "+x.PendingWork)
	}

	c.Exempt(exemption.LostDisk, t.gone)
	f := c.WithCases(t.attempted-t.gone).Finding(fmt.Sprintf("%s, %d acknowledged, %d of them in the final carts",
		story.Count(t.attempted, "add", "adds"), t.acked, t.survivors), doubts, t.figures())
	return f
}

func (t cartCounts) figures() map[string]float64 {
	f := map[string]float64{
		"attempted": float64(t.attempted), "acknowledged": float64(t.acked),
		"survivors": float64(t.survivors),
		"lost":      float64(t.lost), "removed": float64(t.removed),
		"recovered":  float64(t.recovered),
		"reappeared": float64(t.reappeared),
	}
	if t.gone > 0 {
		f["gone_with_disks"] = float64(t.gone)
	}

	if t.attempted > 0 {
		f["ack_rate"] = float64(t.acked) / float64(t.attempted)
	}
	if t.acked > 0 {
		f["loss_rate"] = float64(t.lost) / float64(t.acked)
	}
	return f
}

// A cartHistory is a key whose values hold items.
type cartHistory struct {
	*index.Key
	x                 *index.Index
	adds              map[string][]int // for each element, the writes that added it
	removes           map[string][]int // the writes that may have removed it
	final             map[string]bool
	finalReplicaReads []index.CopyRead // the successful reads of the last round
	allFinalReadsOK   bool             // every read of the last round succeeded
}

func newCart(k *index.Key, x *index.Index) *cartHistory {
	c := &cartHistory{
		Key: k, x: x, adds: make(map[string][]int), removes: make(map[string][]int),
		final: make(map[string]bool), allFinalReadsOK: len(k.FinalReads()) > 0,
	}

	for _, i := range slices.Sorted(maps.Keys(k.Changes)) {
		e := k.Changes[i]
		switch {
		case e.Action == "add":
			c.adds[e.Element] = append(c.adds[e.Element], int(i))
		case e.Action == "remove" && k.Writes[i].Effective():
			c.removes[e.Element] = append(c.removes[e.Element], int(i))
		}
	}

	for _, r := range k.FinalReads() {
		if r.Answer == index.None {
			c.allFinalReadsOK = false
			continue
		}
		c.finalReplicaReads = append(c.finalReplicaReads, r)
		for _, e := range unionOfLiveItems(r.Siblings) {
			c.final[e] = true
		}
	}
	return c
}

// unionOfLiveItems returns the sorted union of the items in the live siblings.
func unionOfLiveItems(siblings []harness.Sibling) []string {
	var all []string
	for _, s := range siblings {
		if !s.Tombstone {
			all = append(all, itemsOf(s.Value)...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// itemsOf returns the items in a value, or nil if the value is not a cart.
func itemsOf(value string) []string {
	items, _ := parseItems(value)
	return items
}

// parseItems returns the items in a value; ok is false if the value has no list of items.
func parseItems(value string) (items []string, ok bool) {
	var v struct {
		Items []string `json:"items"`
	}
	if json.Unmarshal([]byte(value), &v) != nil {
		return nil, false
	}
	return v.Items, v.Items != nil || strings.Contains(value, `"items"`)
}

// check classifies every added element, and reports final elements that were never added.
func (c *cartHistory) check(found *finding.Collector, t *cartCounts) {
	if len(c.adds) == 0 {
		return // not a cart
	}

	for _, e := range slices.Sorted(maps.Keys(c.adds)) {
		acked, removed := index.None, c.wasRemoved(e)
		for _, i := range c.adds[e] {
			if c.Writes[i].Acked() && acked == index.None {
				acked = i
			}
		}

		t.attempted++
		switch {
		case acked == index.None && c.final[e]:
			t.recovered++
		case acked == index.None:
		default:
			t.acked++
			c.classifyElement(found, t, e, acked, removed)
		}

		if removed && c.final[e] {
			t.reappeared++
		}
	}

	for _, e := range slices.Sorted(maps.Keys(c.final)) {
		if !slices.ContainsFunc(c.adds[e], func(i int) bool { return c.Writes[i].Effective() }) {
			found.Add(UnexplainedElement, 0, func() harness.Anomaly { return c.explainPhantom(e) })
		}
	}
}

func (c *cartHistory) classifyElement(found *finding.Collector, t *cartCounts, e string, add int, removed bool) {
	switch {
	case c.final[e]:
		t.survivors++
	case removed || c.wasCartDeletedAfter(&c.Writes[add]) || c.Writes[add].MayBeOverwritten:
		t.removed++
	case !c.allFinalReadsOK:
		t.unread++
	case c.IsLostWithDisks(&c.Writes[add]):
		t.gone++
	default:
		t.lost++
		found.Add(LostElement, 0, func() harness.Anomaly { return c.explainLost(e, add) })
	}
}

// wasRemoved reports whether a remove that had seen the element took effect, that is, whether a
// final read covers it. A remove with an unknown context is assumed to have seen the element.
func (c *cartHistory) wasRemoved(e string) bool {
	return slices.ContainsFunc(c.removes[e], func(r int) bool {
		w := &c.Writes[r]
		saw := w.Incomplete || w.From != index.None && slices.ContainsFunc(c.ObservedWrites(&c.Answers[w.From]),
			func(s int32) bool { return slices.Contains(itemsOf(c.Changes[s].Value), e) })
		return saw && slices.ContainsFunc(c.finalReplicaReads, func(f index.CopyRead) bool {
			a := &c.Answers[f.Answer]
			return a.Holds(w) || a.Incomplete
		})
	})
}

// wasCartDeletedAfter reports whether a delete of the whole cart superseded an add and took effect.
func (c *cartHistory) wasCartDeletedAfter(add *index.Write) bool {
	return slices.ContainsFunc(c.Deletes, func(i int32) bool {
		d := &c.Writes[i]
		return d.Effective() && d.Supersedes(add) &&
			(c.NoTombstones || slices.ContainsFunc(c.finalReplicaReads, func(f index.CopyRead) bool {
				a := &c.Answers[f.Answer]
				return a.Holds(d) || a.Incomplete
			}))
	})
}

func (c *cartHistory) explainLost(e string, add int) harness.Anomaly {
	w := &c.Writes[add]
	absent := make([]index.CopyRead, 0, len(c.finalReplicaReads))
	for _, r := range c.finalReplicaReads {
		if !c.Answers[r.Answer].Holds(w) {
			absent = append(absent, r)
		}
	}

	if len(absent) > 0 {
		a := replica.ExplainLoss(
			c.Key,
			c.x,
			replica.Loss{Write: add, Absent: absent, Returned: index.None},
		)
		a.Element = e
		return a
	}

	// The write was superseded, but by a write that dropped its element.
	inv := c.Lines[w.Inv]
	a := harness.Anomaly{Key: c.Name, Element: e, Ops: []int{inv.Index, c.Lines[w.Done].Index}}
	a.Story = append(
		a.Story,
		fmt.Sprintf(
			"%s of key %s was acknowledged at %s, but no final read shows %s and no client removed it.",
			story.Subject(inv),
			c.Name,
			story.Time(c.Lines[w.Done].Time),
			e,
		),
	)

	for i := range c.Writes {
		next := &c.Writes[i]
		if !next.Supersedes(w) || next.From == index.None || slices.Contains(itemsOf(c.Lines[next.Inv].Value), e) {
			continue
		}
		from := c.Answers[next.From]
		a.Ops = append(a.Ops, c.Lines[next.Inv].Index, c.Lines[from.Done].Index)
		a.Story = append(a.Story, story.Subject(c.Lines[next.Inv])+" supersedes it without "+e+".")
		break
	}
	return a
}

func (c *cartHistory) explainPhantom(e string) harness.Anomaly {
	a := harness.Anomaly{Key: c.Name, Element: e}
	a.Story = append(
		a.Story,
		fmt.Sprintf(
			"The final cart of key %s holds %s, which was never added, or only by adds that definitely failed.",
			c.Name,
			e,
		),
	)

	for _, i := range c.adds[e] {
		a.Ops = append(a.Ops, c.Lines[c.Writes[i].Inv].Index)
	}

	for _, r := range c.finalReplicaReads {
		if slices.Contains(unionOfLiveItems(c.Lines[r.Done].Siblings), e) {
			a.Ops = append(a.Ops, c.Lines[r.Done].Index)
		}
	}
	return a
}
