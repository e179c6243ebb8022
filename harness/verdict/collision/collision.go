package collision

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

const (
	// Kind is the anomaly of a put that was lost to a concurrent write with the same clock.
	Kind = "clock-collision"

	// Explanation tells the author of a store about the cause.
	Explanation = "A store that computes a put's vector clock as its context plus one gives both puts the " +
		`same clock, and keeps only one: see "Clocks that collide" in docs/reference/ANOMALIES.md.`

	checkerName = "clocks"
)

// Separate returns the finding about a run's collisions, and the history in which the overwritten
// puts are indeterminate. That history is nil if the run shows no collisions. The finding has an
// example for each group of keys.
func Separate(
	ctx context.Context, h *batch.History, t harness.Terms, groupOf func(key string) string,
) (harness.Finding, *batch.History) {
	c := collisions{groupOf: groupOf, overwritten: map[int]bool{}}
	checker := index.NewKeyChecker(checkerName, c.check).(interface {
		Under(finding.Terms) harness.Checker
	})

	terms := finding.Terms{CollectsTombstones: t.CollectsTombstones, Overwrites: t.Overwrites}
	f := batch.Check(ctx, checker.Under(terms), h)
	if f.Checker = checkerName; f.Verdict != harness.Invalid {
		return f, nil
	}
	return f, h.Map(c.withoutAcknowledgements)
}

// collisions are those of one run.
type collisions struct {
	groupOf     func(key string) string
	overwritten map[int]bool // by the index of the acknowledgement
	lost        int          // overwritten puts that are still missing at the end
	examples    []harness.Anomaly
}

func (c *collisions) check(ctx context.Context, x *index.Index) harness.Finding {
	blindPutsDiffer := false
	for k := range x.AllKeys() {
		blindPutsDiffer = blindPutsDiffer || ctx.Err() == nil && givesBlindPutsDistinctClocks(k)
	}

	for _, s := range []scope{perKey, perNode} {
		var e evidence
		for k := range x.AllKeys() {
			if ctx.Err() == nil {
				e.add(assignDots(k, s, blindPutsDiffer), s)
			}
		}
		if !e.showsCollisions() {
			continue
		}

		for k := range x.AllKeys() {
			if ctx.Err() == nil {
				c.add(assignDots(k, s, blindPutsDiffer), s)
			}
		}
		break
	}

	if c.lost == 0 || ctx.Err() != nil {
		return harness.Finding{Verdict: harness.Valid}
	}
	return harness.Finding{
		Verdict: harness.Invalid, Anomalies: c.examples, Counts: map[string]int{Kind: c.lost},
		Summary: story.Count(c.lost, "acknowledged put was", "acknowledged puts were") +
			" lost to a concurrent write with the same clock",
	}
}

func (c *collisions) add(k clockedKey, s scope) {
	for i := range k.Writes {
		w := &k.Writes[i]
		if !w.Acked() {
			continue
		}
		read, rival := k.findOverwrite(i)
		if read == nil {
			continue
		}

		c.overwritten[k.Lines[w.Done].Index] = true
		if w.Tombstone || k.survives(w) {
			continue
		}

		c.lost++
		ofSameGroup := func(a harness.Anomaly) bool { return c.groupOf(a.Key) == c.groupOf(k.Name) }
		if !slices.ContainsFunc(c.examples, ofSameGroup) {
			c.examples = append(c.examples, k.explain(w, rival, read, s))
		}
		example := &c.examples[slices.IndexFunc(c.examples, ofSameGroup)]
		example.Count++
		example.ByKey = append(example.ByKey, harness.Anomaly{Kind: Kind, Key: k.Name})
	}
}

func (c *collisions) withoutAcknowledgements(lines []harness.Op) []harness.Op {
	lines = slices.Clone(lines)
	for i := range lines {
		if c.overwritten[lines[i].Index] {
			lines[i].Kind = harness.Info
		}
	}
	return lines
}

func (k clockedKey) explain(lost, rival *index.Write, read *index.Answer, s scope) harness.Anomaly {
	put, ack, other := k.Lines[lost.Inv], k.Lines[lost.Done], k.Lines[rival.Inv]
	get, answer := k.Lines[read.Inv], k.Lines[read.Done]

	a := harness.Anomaly{
		Kind: Kind, Key: k.Name, Element: story.Element(put),
		Ops: []int{put.Index, ack.Index, other.Index, get.Index, answer.Index},
		Story: []string{
			fmt.Sprintf("%s of key %s was acknowledged at %s, but lost to the concurrent %s.",
				story.Subject(put), k.Name, story.Time(ack.Time), story.Op(other)),
			Explanation,
			k.describeContext(lost),
			k.describeContext(rival),
			fmt.Sprintf("%s then returned %s%s.", story.Subject(get), story.Siblings(answer.Siblings),
				story.With(" with the context ", story.Token(answer.Token))),
		},
	}
	slices.Sort(a.Ops)

	if s == perKey {
		a.Story = append(a.Story, "Puts through different nodes collide too. If the store is meant to keep "+
			"only the last write, it does not claim siblings.")
	}
	return a
}

func (k clockedKey) describeContext(w *index.Write) string {
	write := k.Lines[w.Inv]
	if w.From == index.None {
		return story.Subject(write) + " had no context."
	}

	from := &k.Answers[w.From]
	return fmt.Sprintf("%s had the context%s of %s, which showed %s.", story.Subject(write),
		story.With(" ", story.Token(write.Context)), story.Op(k.Lines[from.Inv]),
		story.Siblings(k.Lines[from.Done].Siblings))
}
