package datatype

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies that [SiblingCounter] finds.
const (
	ImpossibleCount = "impossible-count" // outside the range of all attempted increments
	CountBehind     = "count-behind"     // a read lacks increments acknowledged before it began
	LostCount       = "lost-count"       // a counter lacks acknowledged increments at the end
)

// Actions of puts that [SiblingCounter] understands.
const (
	Increment = "increment"
	Decrement = "decrement"
)

// SiblingCounter checks counters that an application builds on siblings, which its clients merge
// (section 4.4 of the paper). Each put has the Action "increment" or "decrement", and the amount
// as its Element. Its value holds every session's totals, as far as the writer knows them:
//
//	{"id":"v7","up":{"s1":5,"s2":1},"down":{"s2":2}}
//
// Clients merge siblings by taking the maximum of each total, and the count is the sum. A read
// must count at least the increments acknowledged before it began, and at most those attempted
// before it ended. At the end, every replica must count all acknowledged increments; indeterminate
// ones are optional. For decrements the bounds are reversed.
func SiblingCounter() harness.Checker { return index.NewKeyChecker("counter", checkSiblingCounters) }

// siblingCounterCounts accumulates the figures over all counters.
type siblingCounterCounts struct {
	keys, reads, unchecked, finals, unread, moving int
	attempted, acknowledged, indeterminate         int // increments and decrements
	// Summed over all keys: the final count, and its uncertainty from indeterminate increments.
	final, finalUncertainty int
}

func checkSiblingCounters(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(LostCount, ImpossibleCount, CountBehind)
	var t siblingCounterCounts
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}
		if n := newSiblingCounter(k); len(n.increments) > 0 {
			t.keys++
			n.checkReads(x, c, &t)
			n.checkFinal(x, c, &t)
		}
	}

	var doubts []string
	if t.attempted == 0 || t.reads == 0 {
		doubts = append(doubts, "it needs increments and gets")
	}
	if t.unread > 0 {
		doubts = append(doubts, story.Count(t.unread, "counter", "counters")+" not read everywhere at the end")
	}
	if t.moving > 0 {
		doubts = append(doubts, story.Count(t.moving, "counter", "counters")+
			" too low when the run ended, but perhaps only late: "+x.PendingWork)
	}

	return c.WithCases(t.attempted).Finding(fmt.Sprintf(
		"%s, %d acknowledged, and %s of %s",
		story.Count(t.attempted, "increment", "increments"),
		t.acknowledged,
		story.Count(
			t.reads,
			"get",
			"gets",
		),
		story.Count(t.keys, "counter", "counters"),
	), doubts, t.figures())
}

func (t siblingCounterCounts) figures() map[string]float64 {
	return map[string]float64{
		"attempted": float64(t.attempted), "acknowledged": float64(t.acknowledged),
		"unknown": float64(t.indeterminate),
		"reads":   float64(t.reads), "unjudged": float64(t.unchecked), "copies": float64(t.finals),
		"final_sum": float64(t.final), "final_slack": float64(t.finalUncertainty),
	}
}

// A siblingCounter is a key that holds a counter.
type siblingCounter struct {
	*index.Key
	sums       incrementPrefixSums
	increments []increment
	writes     []int32 // the write of each increment
}

func newSiblingCounter(k *index.Key) *siblingCounter {
	n := &siblingCounter{Key: k}
	for _, i := range slices.Sorted(maps.Keys(k.Changes)) {
		amount, ok := signedAmount(k.Changes[i].Action, k.Changes[i].Element)
		w := &k.Writes[i]
		if !ok {
			continue
		}
		inc := increment{
			amount:    amount,
			invokedAt: k.Times[w.Inv],
			ackedAt:   timeline.Forever,
			failed:    !w.Effective(),
		}
		if w.Acked() && !k.IsLostWithDisks(w) && !w.MayBeOverwritten {
			inc.ackedAt = k.Times[w.Done]
		}
		n.increments, n.writes = append(n.increments, inc), append(n.writes, i)
	}

	n.sums = newIncrementPrefixSums(n.increments)
	return n
}

// mergeSiblings merges the siblings of an answer. ok is false if one of them is a tombstone, cannot
// be attributed to a write, or is not a counter.
func (n *siblingCounter) mergeSiblings(a *index.Answer) (s pnCounter, ok bool) {
	for _, w := range n.ObservedWrites(a) {
		if w < 0 || n.Key.Writes[w].Tombstone {
			return s, false
		}
		v, ok := parsePNCounter(n.Changes[w].Value)
		if !ok {
			return s, false
		}
		s = s.mergedWith(v)
	}
	return s, true
}

func (n *siblingCounter) checkReads(x *index.Index, c *finding.Collector, t *siblingCounterCounts) {
	for _, inc := range n.increments {
		t.attempted++
		switch {
		case inc.ackedAt < timeline.Forever:
			t.acknowledged++
		case !inc.failed:
			t.indeterminate++
		}
	}
	for i := range n.Answers {
		a := &n.Answers[i]
		if !a.IsGet() {
			continue
		}

		s, ok := n.mergeSiblings(a)
		if !ok {
			t.unchecked++
			continue
		}

		t.reads++
		b := n.sums.bounds(n.Times[a.Inv], n.Times[a.Done])
		switch v := s.total(); {
		case v < b.least || v > b.most:
			c.Add(ImpossibleCount, 0, func() harness.Anomaly { return n.explainRead(x, a, v, b) })
		case v < b.low || v > b.high:
			c.Add(CountBehind, max(b.low-v, v-b.high), func() harness.Anomaly {
				return n.explainRead(x, a, v, b)
			})
		}
	}
}

func (n *siblingCounter) checkFinal(x *index.Index, c *finding.Collector, t *siblingCounterCounts) {
	b := n.sums.bounds(timeline.Forever, timeline.Forever)
	last := n.FinalReads()
	allRead, late := len(last) > 0, false
	var short []func() harness.Anomaly // one for each replica that lacks increments
	answered := 0
	for i, r := range last {
		if r.Answer == index.None {
			allRead = false
			continue
		}

		s, ok := n.mergeSiblings(&n.Answers[r.Answer])
		if !ok {
			t.unchecked++
			continue
		}

		v := s.total()
		answered++
		if t.finals++; i == 0 {
			t.final, t.finalUncertainty = t.final+v, t.finalUncertainty+b.high-b.low
		}

		switch {
		case v >= b.low && v <= b.high:
		case v < b.least || v > b.most:
			c.Add(ImpossibleCount, 0, func() harness.Anomaly { return n.explainFinal(x, r, s, b) })
		case x.PendingWork != "" && !n.Stuck():
			late = true
		default:
			short = append(short, func() harness.Anomaly { return n.explainFinal(x, r, s, b) })
		}
	}

	// A counter is reported once. Through nodes it counts as lost only if none has the full count.
	if len(short) > 0 && (!x.Terms.ThroughNodes || len(short) == answered) {
		c.Add(LostCount, len(n.increments), short[0])
	}
	if !allRead {
		t.unread++
	}
	if late {
		t.moving++
	}
}

// listedIncrementsMax is the number of increments that an explanation lists.
const listedIncrementsMax = 5

func (n *siblingCounter) explainRead(x *index.Index, a *index.Answer, v int, b counterBounds) harness.Anomaly {
	inv, done := n.Lines[a.Inv], n.Lines[a.Done]
	out := harness.Anomaly{Key: n.Name, Ops: []int{inv.Index, done.Index}}
	out.Story = []string{
		fmt.Sprintf("%s of counter %s, called at %s, showed %d at %s; %s.",
			story.Subject(inv), n.Name, story.Time(inv.Time), v, story.Time(done.Time), b),
	}
	if v >= b.least && v <= b.most {
		n.appendMissingIncrements(&out, a.Covered,
			func(i int32) bool { return n.Times[n.Key.Writes[i].Done] < inv.Time })
	}
	return out
}

func (n *siblingCounter) explainFinal(
	x *index.Index, r index.CopyRead, s pnCounter, b counterBounds,
) harness.Anomaly {
	a := &n.Answers[r.Answer]
	out := harness.Anomaly{Key: n.Name, Ops: []int{n.Lines[a.Inv].Index, n.Lines[a.Done].Index}}
	out.Story = []string{fmt.Sprintf("The final read of counter %s at %s shows %d (op %d); %s.",
		n.Name, r.Node, s.total(), n.Lines[a.Inv].Index, b)}
	n.appendMissingIncrements(&out, a.Covered, func(i int32) bool {
		v, ok := parsePNCounter(n.Changes[i].Value)
		return ok && !v.isIncludedIn(s)
	})
	if x.PendingWork != "" {
		out.Story = append(out.Story, "The cluster reported that it was not quiescent: "+x.PendingWork+".")
	}
	return out
}

// appendMissingIncrements adds to an explanation the acknowledged increments that are not in
// covered and that satisfy match.
func (n *siblingCounter) appendMissingIncrements(out *harness.Anomaly, covered index.Vector, match func(int32) bool) {
	missing := slices.DeleteFunc(slices.Clone(n.writes), func(i int32) bool {
		w := &n.Key.Writes[i]
		return !w.Acked() || w.In(covered) || !match(i)
	})
	for i, m := range missing {
		inv, done := n.Lines[n.Key.Writes[m].Inv], n.Lines[n.Key.Writes[m].Done]
		if i == listedIncrementsMax {
			out.Story = append(out.Story, fmt.Sprintf("It misses %d more increments.", len(missing)-i))
			break
		}
		out.Ops = append(out.Ops, inv.Index, done.Index)
		out.Story = append(out.Story,
			fmt.Sprintf("It misses %s, acknowledged at %s.", story.Op(inv), story.Time(done.Time)))
		if out.Element == "" {
			out.Element = story.Value(inv.Value)
		}
	}
}
