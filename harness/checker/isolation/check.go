package isolation

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
)

var _ optional.MinimalExplainer = alreadyMinimalChecker{}

// Options say what a history holds and what it must satisfy.
type Options struct {
	Model     harness.ConsistencyModel // one of [Models]
	Registers bool                     // keys are registers that are written, not lists that are appended to
	// Initial is the value that every register had before the history, without quotes; empty: none.
	Initial string
	// AllowUnrecordedWrites says that the history may omit writes, so a value that no transaction
	// wrote is not an anomaly.
	AllowUnrecordedWrites bool
}

// Checker returns a checker of the transactions in a history. The checker is named after o.Model.
// Its finding names the strongest model that the history satisfies. Anomalies that o.Model allows
// are counted in the finding's figures.
func Checker(o Options) harness.Checker {
	check := func(ctx context.Context, h []harness.Op) harness.Finding {
		a := &analysis{Options: o}
		wanted, ok := modelNamed(o.Model)
		if !ok {
			return finding.Unknown("%q is not an isolation model", o.Model)
		}
		if err := a.loadTransactions(h); err != nil {
			return finding.Unknown("%v", err)
		}
		return a.check(ctx, wanted)
	}
	return alreadyMinimalChecker{batch.NewWholeChecker(string(o.Model), check)}
}

// alreadyMinimalChecker marks a checker whose anomalies already contain only the operations that
// prove them.
type alreadyMinimalChecker struct{ harness.Checker }

// ExplainsMinimally tells the runner not to search for a small counterexample.
func (alreadyMinimalChecker) ExplainsMinimally() {}

func (a *analysis) check(ctx context.Context, wanted model) harness.Finding {
	found := finding.Collect(finding.Terms{Forbids: wanted.forbids}, AnomalyKinds()...)
	a.checkReads(found)
	d := a.buildGraph(wanted)
	for _, c := range d.findCycles(ctx, modelsToDecide(wanted)) {
		found.Add(c.anomalyKind(), len(c), func() harness.Anomaly { return a.explainCycle(c) })
	}
	standing := a.decideModels(ctx, d, wanted, found)

	committed := 0
	for _, t := range a.txns {
		if t.outcome == harness.OK {
			committed++
		}
	}
	// An allowed anomaly is evidence too: some read or write conflicted with another.
	tested := len(found.Counts) > 0 || slices.ContainsFunc(a.keys, (*keyHistory).hasCrossTxnRead)
	doubts := a.doubts
	switch {
	case found.Total() > 0:
		doubts = nil
	case !standing.satisfied.has(wanted):
		doubts = append(doubts, "the search for an order of the writes did not finish")
	case !tested && len(doubts) == 0:
		doubts = append(doubts, "no committed transaction read what another one wrote")
	}
	f := found.WithCases(committed).Finding(story.Count(committed, "committed transaction", "committed transactions"),
		doubts, map[string]float64{
			"transactions": float64(len(a.txns)), "committed": float64(committed),
			"keys": float64(len(a.keys)),
		})
	f.Anomalies = firstOfEachKindFirst(f.Anomalies)
	switch {
	case f.Verdict == harness.Unknown:
	case len(a.doubts) > 0:
		f.Summary += fmt.Sprintf(" (%s)", a.doubts[0])
	default:
		f.Summary += fmt.Sprintf(" (%s)", standing.describeStrongest(wanted))
	}
	return f
}

// firstOfEachKindFirst moves one example of each kind to the front, because reports show only the
// first dozen.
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

// hasCrossTxnRead reports whether a transaction read what another one wrote to the key. If the
// history omits the write, the key also needs two readers, because only another read can contradict
// a read of such a write.
func (k *keyHistory) hasCrossTxnRead() bool {
	return k.sawRecordedWrite || k.sawUnrecordedWrite && k.readers > 1
}
