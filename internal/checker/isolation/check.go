package isolation

import (
	"context"
	"fmt"
	"math"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
)

// Options say what a history holds and what it must satisfy.
type Options struct {
	Model     harness.Promise // one of [Models]
	Registers bool            // keys are registers that are written, not lists that are appended to
	// Initial is the value that every register had before the history, without quotes; empty: none.
	Initial string
	// AssumeWrites takes a value that no transaction wrote for a write that the history left out.
	AssumeWrites bool
}

// Checker returns a checker of the transactions in a history, which has the name of o.Model. Its
// finding names the strongest model that the history satisfies, and counts the anomalies that
// o.Model allows among its figures.
func Checker(o Options) harness.Checker {
	check := func(ctx context.Context, h []harness.Op) harness.Finding {
		a := &analysis{Options: o}
		wanted := level(slices.Index(Models(), o.Model))
		if wanted < 0 {
			return finding.Unknown("%q is not an isolation model", o.Model)
		}
		if err := a.load(h); err != nil {
			return finding.Unknown("%v", err)
		}
		return a.check(ctx, wanted)
	}
	return minimal{finding.NewChecker(string(o.Model), check)}
}

// A minimal checker names just the operations that prove an anomaly.
type minimal struct{ harness.Checker }

// ExplainsMinimally tells the runner not to search for a small counterexample.
func (minimal) ExplainsMinimally() {}

func (a *analysis) check(ctx context.Context, wanted level) harness.Finding {
	found := finding.Collect(finding.Terms{
		Promised: func(kind string) bool { return forbiddenFrom(kind) <= wanted },
	}, Kinds()...)
	a.checkReads(found)
	d := a.dependencies()
	for _, c := range d.cycles(ctx) {
		found.Add(c.kind(), len(c), func() harness.Anomaly { return a.explainCycle(c) })
	}
	satisfied, exact := a.strongest(ctx, d, wanted, found)

	committed, observed := 0, false
	for _, t := range a.txns {
		if t.outcome == harness.OK {
			committed++
		}
	}
	for _, k := range a.keys {
		observed = observed || k.tested()
	}
	doubts := a.doubts
	switch {
	case found.Total() > 0:
		doubts = nil
	case satisfied < wanted:
		doubts = append(doubts, "the search for an order of the writes did not finish")
	case !observed && len(doubts) == 0:
		doubts = append(doubts, "no committed transaction read a key that another one wrote")
	}
	f := found.Finding(story.Count(committed, "committed transaction", "committed transactions"),
		doubts, map[string]float64{
			"transactions": float64(len(a.txns)), "committed": float64(committed),
			"keys": float64(len(a.keys)),
		})
	f.Anomalies = firstOfEachKindFirst(f.Anomalies)
	switch {
	case f.Verdict == harness.Unknown:
	case satisfied < readCommitted:
		f.Summary += " (the history does not even satisfy read committed)"
	case len(a.doubts) > 0:
		f.Summary += fmt.Sprintf(" (%s)", a.doubts[0])
	case exact:
		f.Summary += fmt.Sprintf(" (the strongest model that the history satisfies is %s)",
			satisfied)
	default:
		f.Summary += fmt.Sprintf(" (the history satisfies %s, and perhaps a stronger model)",
			satisfied)
	}
	return f
}

// firstOfEachKindFirst reorders examples, because reports show only the first dozen.
func firstOfEachKindFirst(all []harness.Anomaly) []harness.Anomaly {
	var first, rest []harness.Anomaly
	for i, a := range all {
		if i > 0 && all[i-1].Kind == a.Kind {
			rest = append(rest, a)
		} else {
			first = append(first, a)
		}
	}
	return append(first, rest...)
}

// tested reports whether some read of the key could have contradicted a write.
func (k *key) tested() bool {
	for _, v := range k.written {
		other := func(t *transaction) bool { return t != v.writer }
		if len(v.readers) > 0 || v.writer.committed &&
			slices.ContainsFunc(k.initial.readers, other) {
			return true
		}
	}
	return len(k.order) > 0 && k.order[0].writer != k.witness
}

// A search for an order may follow this many arcs, unless the verdict depends on it.
const (
	searchArcs        = 2_000_000
	searchArcsPerEdge = 40
)

// strongest returns the strongest model that the history is known to satisfy, or -1, and whether
// the next stronger one is known to be violated. If a search proves that, it adds the anomaly.
func (a *analysis) strongest(ctx context.Context, d *dependencies, wanted level,
	found *finding.Collector,
) (satisfied level, exact bool) {
	violated := strictSerializable + 1
	for kind := range found.Counts {
		violated = min(violated, forbiddenFrom(kind))
	}
	var example cycle
	satisfied = -1
	try := func(model level, limit int) {
		switch c, decided := a.search(ctx, d, model, limit); {
		case c != nil:
			violated, example = model, c
		case decided:
			satisfied = model
		}
	}
	for model := violated - 1; model > satisfied; model-- {
		try(model, searchArcs+searchArcsPerEdge*len(d.edges))
	}
	if satisfied < wanted && wanted < violated {
		try(wanted, math.MaxInt)
	}
	if example != nil {
		kind := example.kind()
		if forbiddenFrom(kind) != violated { // it is only an example, and proves no more
			kind = map[level]string{
				snapshotIsolation: GNonadjacent, serializable: G2Item,
				strictSerializable: G2Item + Realtime,
			}[violated]
		}
		found.Add(kind, len(example), func() harness.Anomaly { return a.explainCycle(example) })
	}
	return satisfied, satisfied+1 == violated
}
