package causality

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/story"
)

// Kinds of anomalies that [Sanity] finds.
const (
	Phantom          = "phantom"           // a value that nobody wrote
	FailedVisible    = "failed-visible"    // a write that certainly failed
	Future           = "future"            // a write that began after the answer
	DuplicateSibling = "duplicate-sibling" // one write twice
	FalseSibling     = "false-sibling"     // a write beside one that supersedes it
	UnequalSiblings  = "unequal-siblings"  // one context, two sets of siblings
	// an acknowledged put that its own answer neither shows nor supersedes
	OwnWriteMissing = "own-write-missing"
)

// Sanity judges every answer by itself. It must show only writes that were made before it and did
// not certainly fail, each once, and none beside its successor (section 4.4 of the paper). Equal
// contexts must come with equal siblings.
func Sanity() harness.Checker { return index.NewChecker("sanity", sanity) }

func sanity(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(Phantom, FailedVisible, Future, FalseSibling, UnequalSiblings, DuplicateSibling,
		OwnWriteMissing)
	answers, strange := 0, 0
	for _, k := range x.Keys {
		strange += k.UnknownContexts
		first := make(map[int32]int32) // answer by context
		for i := range k.Answers {
			a := &k.Answers[i]
			if i%256 == 0 && ctx.Err() != nil {
				break // the result is unknown, unless something was found
			}
			answers++
			judgeOrigins(k, c, a, x.Terms.Doubles)
			judgeSuccessors(k, c, a, x.Terms.Doubles)
			judgeOwnWrite(k, c, a)
			judgeSameContext(k, c, first, int32(i))
		}
	}
	if answers == 0 {
		return finding.Unknown("no response to check")
	}
	checked := story.Count(
		answers,
		"answer",
		"answers",
	) + " of " + story.Count(
		len(x.Keys),
		"key",
		"keys",
	)
	f := c.Finding(checked, nil, map[string]float64{
		"answers":          float64(answers),
		"unknown_contexts": float64(strange),
	})
	if strange > 0 {
		f.Summary += "; skipped what " + story.Count(strange, "context", "contexts") +
			" of unknown origin may supersede"
	}
	return f
}

// doubled reports whether a write may be stored twice, under terms that allow it or do not.
func doubled(w *index.Write, allowed bool) bool { return allowed && !w.Acked() }

// judgeOrigins looks for siblings that cannot be there, or are there twice.
func judgeOrigins(k *index.Key, c *finding.Collector, a *index.Answer, doubles bool) {
	seen := k.Seen(a)
	for n, s := range seen {
		switch {
		case s == index.Doubtful:
		case s == index.None:
			c.Add(Phantom, 0, func() harness.Anomaly {
				return misplaced(
					k,
					a,
					n,
					index.None,
					"An answer shows %s, which was never written to key %s.",
					k.Name,
				)
			})
		case slices.Contains(seen[:n], s) && !doubled(&k.Writes[s], doubles):
			c.Add(DuplicateSibling, 1, func() harness.Anomaly {
				return misplaced(k, a, n, s, "An answer shows %s twice.")
			})
		case !k.Writes[s].Effective():
			c.Add(FailedVisible, 2, func() harness.Anomaly { return failedVisible(k, a, n, s) })
		case k.Writes[s].Inv > a.Done:
			c.Add(Future, 1, func() harness.Anomaly {
				op := k.Lines[k.Writes[s].Inv]
				return misplaced(
					k,
					a,
					n,
					s,
					"An answer shows %s before %s began at %s.",
					story.Op(op),
					story.Time(op.Time),
				)
			})
		}
	}
}

// misplaced tells why the nth sibling of an answer cannot be there. The first verb of the
// sentence why stands for the sibling.
func misplaced(
	k *index.Key,
	a *index.Answer,
	n int,
	s int32,
	why string,
	args ...any,
) harness.Anomaly {
	done := k.Lines[a.Done]
	var shown harness.Sibling
	if n < len(done.Siblings) { // a put's answer may name none; then it shows the put
		shown = done.Siblings[n]
	}
	value := story.Value(shown.Value)
	if shown.Tombstone {
		value = "the tombstone"
	}
	out := harness.Anomaly{Key: k.Name, Element: shown.Value, Ops: []int{
		k.Lines[a.Inv].Index,
		done.Index,
	}}
	if s != index.None {
		out.Ops = append(out.Ops, k.Lines[k.Writes[s].Inv].Index)
	}
	out.Story = []string{fmt.Sprintf(why, append([]any{value}, args...)...), k.TellAnswer(a) + "."}
	return out
}

func failedVisible(k *index.Key, a *index.Answer, n int, s int32) harness.Anomaly {
	w := &k.Writes[s]
	when := "had failed for certain"
	if w.Done > a.Done {
		when = "is reported to have failed for certain later"
	}
	out := misplaced(
		k,
		a,
		n,
		s,
		"An answer shows %s, but %s %s: %s.",
		story.Op(k.Lines[w.Inv]),
		when,
		k.Lines[w.Done].Error,
	)
	out.Ops = append(out.Ops, k.Lines[w.Done].Index)
	return out
}

// judgeSuccessors looks for a sibling beside one that supersedes it.
func judgeSuccessors(k *index.Key, c *finding.Collector, a *index.Answer, doubles bool) {
	seen := k.Seen(a)
	if len(seen) < 2 {
		return
	}
	for _, s := range seen {
		for _, t := range seen {
			if s < 0 || t < 0 || !k.Writes[t].Supersedes(&k.Writes[s]) ||
				doubled(&k.Writes[s], doubles) {
				continue
			}
			c.Add(FalseSibling, len(seen), func() harness.Anomaly {
				return falseSibling(k, a, s, t)
			})
		}
	}
}

// falseSibling proves that t supersedes s, step by step, down to a context that covers s.
func falseSibling(k *index.Key, a *index.Answer, s, t int32) harness.Anomaly {
	old, next := k.Lines[k.Writes[s].Inv], k.Lines[k.Writes[t].Inv]
	steps := []string{
		fmt.Sprintf("An answer shows %s beside %s, which supersedes it.", story.Op(old),
			story.Op(next)),
	}
	ops := []int{old.Index, next.Index, k.Lines[a.Inv].Index, k.Lines[a.Done].Index}
	for at := t; at != s; {
		w := &k.Writes[at]
		from := &k.Answers[w.From]
		seen := k.Seen(from)
		n := slices.IndexFunc(seen, func(u int32) bool {
			return u == s || u >= 0 && u < at && k.Writes[u].Supersedes(&k.Writes[s])
		})
		steps = append(steps, fmt.Sprintf(
			"%s carried the context of %s, which showed %s.",
			story.Subject(
				k.Lines[w.Inv],
			),
			story.Op(k.Lines[from.Inv]),
			story.Siblings(k.Lines[from.Done].Siblings),
		))
		ops = append(ops, k.Lines[w.Inv].Index, k.Lines[from.Done].Index)
		at = seen[n]
	}
	return harness.Anomaly{Key: k.Name, Element: story.Element(old), Ops: ops, Story: append(steps,
		k.TellAnswer(a)+".")}
}

// judgeOwnWrite looks for an acknowledged put that its own answer neither shows nor supersedes.
func judgeOwnWrite(k *index.Key, c *finding.Collector, a *index.Answer) {
	if a.Write == index.None || a.Incomplete || a.Shown == 0 && a.Token == 0 {
		return
	}
	w := &k.Writes[a.Write]
	if w.Tombstone || a.Holds(w) || k.Deleted(w, false) {
		return
	}
	c.Add(OwnWriteMissing, 0, func() harness.Anomaly {
		op := k.Lines[w.Inv]
		return harness.Anomaly{
			Key: k.Name, Element: story.Element(op), Ops: []int{op.Index, k.Lines[w.Done].Index},
			Story: []string{fmt.Sprintf(
				"%s was acknowledged, but its own answer shows %s: neither the write nor one that supersedes it.",
				story.Subject(op),
				story.Siblings(k.Lines[a.Done].Siblings),
			)},
		}
	})
}

// judgeSameContext compares answers with equal contexts. By the context the store itself says
// what an answer covers, so equal contexts must come with equal siblings. To compare the sets
// that the index has computed would add nothing, since they follow from the siblings.
func judgeSameContext(k *index.Key, c *finding.Collector, first map[int32]int32, i int32) {
	a := &k.Answers[i]
	if a.Token == 0 || a.Write != index.None && a.Set == 0 {
		return
	}
	before, ok := first[a.Token]
	if !ok {
		first[a.Token] = i
		return
	}
	b := &k.Answers[before]
	if a.Set == b.Set {
		return
	}
	c.Add(UnequalSiblings, 0, func() harness.Anomaly {
		return harness.Anomaly{
			Key: k.Name, Ops: []int{
				k.Lines[b.Inv].Index, k.Lines[b.Done].Index, k.Lines[a.Inv].Index,
				k.Lines[a.Done].Index,
			},
			Story: []string{
				fmt.Sprintf(
					"Two answers about key %s carry the same context, but show different siblings.",
					k.Name,
				),
				k.TellAnswer(b) + ".", k.TellAnswer(a) + ".",
			},
		}
	})
}
