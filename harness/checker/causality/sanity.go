package causality

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
)

// Kinds of anomalies that [Sanity] finds.
const (
	Phantom          = "phantom"           // a value that no client wrote
	FailedVisible    = "failed-visible"    // a write that definitely failed
	Future           = "future"            // a write that began after the response
	DuplicateSibling = "duplicate-sibling" // the same write, twice
	FalseSibling     = "false-sibling"     // a write together with its successor
	UnequalSiblings  = "unequal-siblings"  // the same context with different siblings
	// OwnWriteMissing is an acknowledged put that its own response neither contains nor
	// supersedes.
	OwnWriteMissing = "own-write-missing"
)

// Sanity checks each response in isolation. A response may contain only writes that began before
// it ended and did not definitely fail. It may contain each only once, and never together with its
// successor (section 4.4 of the paper). Responses with equal contexts must have equal siblings.
func Sanity() harness.Checker { return index.NewKeyChecker("sanity", checkSiblingSanity) }

func checkSiblingSanity(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(Phantom, FailedVisible, Future, FalseSibling, UnequalSiblings, DuplicateSibling, OwnWriteMissing)
	answers, unknownContexts := 0, 0
	keys := 0
	for k := range x.AllKeys() {
		keys++
		unknownContexts += k.UnknownContexts
		first := make(map[int32]int32) // maps a context to the first answer that had it
		for i := range k.Answers {
			a := &k.Answers[i]
			if i%256 == 0 && ctx.Err() != nil {
				break // the verdict will be unknown, unless a violation was already found
			}
			answers++
			checkSiblingOrigins(k, c, a, x.Terms.MayApplyTwice)
			checkSupersededSiblings(k, c, a, x.Terms.MayApplyTwice)
			checkPutInOwnResponse(k, c, a)
			checkEqualContextSiblings(k, c, first, int32(i))
		}
	}

	if answers == 0 {
		return doubt.IfUnknown(finding.Unknown("no response to check"), doubt.NothingToCheck)
	}

	checked := story.Count(
		answers,
		"answer",
		"answers",
	) + " of " + story.Count(
		keys,
		"key",
		"keys",
	)

	f := c.WithCases(answers).Finding(checked, nil, map[string]float64{
		"answers":          float64(answers),
		"unknown_contexts": float64(unknownContexts),
	})
	if unknownContexts > 0 {
		f.Summary += "; skipped what " + story.Count(unknownContexts, "context", "contexts") +
			" of unknown origin may supersede"
	}
	return f
}

// mayBeAppliedTwice reports whether the store may have applied w twice: duplicates are allowed, and
// w was not acknowledged.
func mayBeAppliedTwice(w *index.Write, allowed bool) bool { return allowed && !w.Acked() }

// checkSiblingOrigins reports siblings that are duplicated, or that come from a nonexistent, failed
// or future write.
func checkSiblingOrigins(k *index.Key, c *finding.Collector, a *index.Answer, doubles bool) {
	seen := k.ObservedWrites(a)
	for n, s := range seen {
		switch {
		case s == index.Ambiguous:
		case s == index.None:
			c.NoteKey(Phantom, k.Name, nil)
			// The first is the best example, because repair may have spread it to the later ones.
			c.Add(Phantom, int(a.Done), func() harness.Anomaly {
				return explainInvalidSibling(
					k,
					a,
					n,
					index.None,
					"An answer shows %s, which was never written to key %s.",
					k.Name,
				)
			})
		case slices.Contains(seen[:n], s) && !mayBeAppliedTwice(&k.Writes[s], doubles):
			c.NoteKey(DuplicateSibling, k.Name, nil)
			c.Add(DuplicateSibling, 1, func() harness.Anomaly {
				return explainInvalidSibling(k, a, n, s, "An answer shows %s twice.")
			})
		case !k.Writes[s].Effective():
			c.Add(FailedVisible, 2, func() harness.Anomaly { return explainFailedVisible(k, a, n, s) })
		case k.Writes[s].Inv > a.Done:
			c.Add(Future, 1, func() harness.Anomaly {
				op := k.Lines[k.Writes[s].Inv]
				return explainInvalidSibling(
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

// explainInvalidSibling explains why the nth sibling of an answer is invalid. why is a format
// string, whose first verb receives the sibling.
func explainInvalidSibling(k *index.Key, a *index.Answer, n int, s int32, why string, args ...any) harness.Anomaly {
	done := k.Lines[a.Done]
	var shown harness.Sibling
	if n < len(done.Siblings) { // a put's response may list no siblings
		shown = done.Siblings[n]
	}

	value := story.Value(shown.Value)
	if shown.Tombstone {
		value = "the tombstone"
	}

	out := harness.Anomaly{Key: k.Name, Element: shown.Value, Ops: []int{k.Lines[a.Inv].Index, done.Index}}
	if s != index.None {
		out.Ops = append(out.Ops, k.Lines[k.Writes[s].Inv].Index)
	}
	out.Story = []string{fmt.Sprintf(why, append([]any{value}, args...)...)}
	return out
}

func explainFailedVisible(k *index.Key, a *index.Answer, n int, s int32) harness.Anomaly {
	w := &k.Writes[s]
	when := "had definitely failed"
	if w.Done > a.Done {
		when = "was later reported to have definitely failed"
	}

	out := explainInvalidSibling(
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

// checkSupersededSiblings reports a sibling that another sibling of the same response supersedes.
func checkSupersededSiblings(k *index.Key, c *finding.Collector, a *index.Answer, doubles bool) {
	seen := k.ObservedWrites(a)
	if len(seen) < 2 {
		return
	}
	for _, s := range seen {
		for _, t := range seen {
			if s < 0 || t < 0 || !k.Writes[t].Supersedes(&k.Writes[s]) || mayBeAppliedTwice(&k.Writes[s], doubles) ||
				a.MayHaveReturned(&k.Writes[s]) {
				continue
			}
			c.NoteKey(FalseSibling, k.Name, nil)
			c.Add(FalseSibling, len(seen), func() harness.Anomaly { return explainFalseSibling(k, a, s, t) })
		}
	}
}

// explainFalseSibling explains why write t supersedes write s, by following contexts from t back to
// s.
func explainFalseSibling(k *index.Key, a *index.Answer, s, t int32) harness.Anomaly {
	old, next := k.Lines[k.Writes[s].Inv], k.Lines[k.Writes[t].Inv]
	ops := []int{old.Index, next.Index, k.Lines[a.Inv].Index, k.Lines[a.Done].Index}
	for at := t; at != s; {
		w := &k.Writes[at]
		from := &k.Answers[w.From]
		seen := k.ObservedWrites(from)
		n := slices.IndexFunc(seen, func(u int32) bool {
			return u == s || u >= 0 && u < at && k.Writes[u].Supersedes(&k.Writes[s])
		})
		ops = append(ops, k.Lines[w.Inv].Index, k.Lines[from.Done].Index)
		at = seen[n]
	}
	return harness.Anomaly{Key: k.Name, Element: story.Element(old), Ops: ops, Story: []string{
		fmt.Sprintf("%s shows %s beside %s, which supersedes it.",
			story.Subject(k.Lines[a.Inv]), story.Op(old), story.Op(next)),
	}}
}

// checkPutInOwnResponse reports an acknowledged put that its own response neither contains nor
// supersedes.
func checkPutInOwnResponse(k *index.Key, c *finding.Collector, a *index.Answer) {
	if a.Write == index.None || a.Incomplete || a.SiblingCount == 0 && a.Token == 0 {
		return
	}

	w := &k.Writes[a.Write]
	if w.Tombstone || a.Holds(w) || k.Deleted(w, false) {
		return
	}

	c.Add(OwnWriteMissing, 0, func() harness.Anomaly {
		op := k.Lines[w.Inv]
		return harness.Anomaly{
			Key:     k.Name,
			Element: story.Element(op),
			Ops:     []int{op.Index, k.Lines[w.Done].Index},
			Story: []string{fmt.Sprintf(
				"%s was acknowledged, but its own answer shows %s: neither the write nor one that supersedes it.",
				story.Subject(op),
				story.Siblings(k.Lines[a.Done].Siblings),
			)},
		}
	})
}

// showsReturnedVersion reports whether an answer has a version that an old disk may have brought
// back.
func showsReturnedVersion(k *index.Key, a *index.Answer) bool {
	return slices.ContainsFunc(k.ObservedWrites(a),
		func(s int32) bool { return s >= 0 && a.MayHaveReturned(&k.Writes[s]) })
}

// checkEqualContextSiblings reports responses that have equal contexts but different siblings. A
// context is the store's own summary of what a response covers, so it must determine the siblings.
// The index's covered sets follow from the siblings and need no comparison.
func checkEqualContextSiblings(k *index.Key, c *finding.Collector, first map[int32]int32, i int32) {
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
	if a.Set == b.Set || showsReturnedVersion(k, a) || showsReturnedVersion(k, b) {
		return
	}

	explain := func() harness.Anomaly {
		return harness.Anomaly{
			Key:   k.Name,
			Ops:   []int{k.Lines[b.Inv].Index, k.Lines[b.Done].Index, k.Lines[a.Inv].Index, k.Lines[a.Done].Index},
			Story: []string{"Two answers about key " + k.Name + " carry the same context, but show different siblings."},
		}
	}
	c.NoteKey(UnequalSiblings, k.Name, explain)
	c.Add(UnequalSiblings, 0, explain)
}
