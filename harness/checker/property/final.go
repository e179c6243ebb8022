package property

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// FinalState checks what the nodes show at the end of a run.
type FinalState struct {
	Type Type
	// AnyWinner asks only for [NoLostKeys] instead of [NoLostWrites].
	AnyWinner bool
	// MayApplyTwice is set if the store may apply an indeterminate write twice.
	MayApplyTwice bool
	// NeverRepairs is set if the store claims only [finalstate.UndisturbedConvergence].
	NeverRepairs bool
	// RecoveryTime is how long after its heal a fault may still disturb writes.
	RecoveryTime time.Duration
	// TombstoneLifetime is the store's tombstone lifetime, for explanations, or 0 if unknown.
	TombstoneLifetime time.Duration
}

// UnconvergedKeys returns the keys that are worth reading again, see [harness.Workload].
func (f FinalState) UnconvergedKeys(_ context.Context, h []harness.Op) (names []string) {
	keys, _ := groupByKey(f.Type, h) // waiting cannot fix a malformed response; the checkers report it
	for _, k := range keys {
		if !f.classify(k).IsSettled(!f.NeverRepairs) {
			names = append(names, k.name)
		}
	}
	return names
}

// ConvergenceChecker checks [Convergence] of the keys that [FinalState.LostWritesChecker] does not
// report.
func (f FinalState) ConvergenceChecker() harness.Checker {
	return newPerKeyChecker("convergence", f.Type, f.checkConvergence)
}

func (f FinalState) checkConvergence(_ context.Context, keys iter.Seq[*keyHistory], h *batch.History) harness.Finding {
	found := finding.Collect(finding.Terms{}, finalstate.StaleReplicaKind, finalstate.DivergentKind)
	check := finalstate.NewConvergenceCheck[*operation, *operation](found, true)
	check.NeverRepairs = f.NeverRepairs
	for k := range keys {
		state := f.classify(k)
		kind := check.Add(state)
		if kind == "" {
			continue
		}

		found.Add(kind, len(k.ops), func() harness.Anomaly {
			if kind == finalstate.DivergentKind {
				return k.explainDivergence(state)
			}
			m := state.ClearestMissing()
			a := k.explainMissingWrite(m.Write, state, state.DescribeLacking(m.From))
			f.addLossTimeline(&a, k, m.Write, timeline.Windows(h.Shared()))
			return a
		})
	}
	return check.Finding(func() time.Duration { return finalstate.EndOfLoad(h.Outline()) })
}

func nodesOf(reads []*operation) (nodes []harness.NodeID) {
	for _, r := range reads {
		if !slices.Contains(nodes, r.inv.Node) {
			nodes = append(nodes, r.inv.Node)
		}
	}
	return nodes
}

// explainDivergence explains a key whose final reads differ. Its evidence has the writes in which
// they differ, because the faults during these writes can have caused the difference.
func (k *keyHistory) explainDivergence(state finalState) harness.Anomaly {
	a := k.explainFinalReads(state, fmt.Sprintf("At the end the nodes disagree on key %s.", k.name))
	var disputed []*operation
	for _, w := range slices.Backward(k.ops) {
		shows := func(r *operation) bool { return slices.Contains(r.shown, w.value) }
		isShownBySome := slices.ContainsFunc(state.Reads, shows) &&
			slices.ContainsFunc(state.Reads, func(r *operation) bool { return !shows(r) })
		mayHaveNoTrace := w.outcome == harness.Info && (k.typ == Counter || w.isDelete())
		if w.isWrite() && (isShownBySome || mayHaveNoTrace) && len(disputed) < shownFaultsMax {
			disputed = append(disputed, w)
		}
	}

	a.Ops = append(a.Ops, lineIndices(disputed...)...)
	return a
}

// explainMissingWrite explains a write that final reads lack. fate says what became of it.
func (k *keyHistory) explainMissingWrite(w *operation, state finalState, fate string) harness.Anomaly {
	if k.typ == Counter {
		return k.explainFinalReads(state, fmt.Sprintf("The acknowledged adds to key %s sum to %d, but at the end %s.",
			k.name, sumAdds(k.acked), fate))
	}

	a := k.explainFinalReads(state, fmt.Sprintf("%s of key %s was acknowledged at %s, but at the end %s.",
		story.Subject(*w.inv), k.name, story.Time(w.end), fate))
	a.Element, a.Ops = w.value, append(a.Ops, lineIndices(w)...)
	return a
}

// explainFinalReads returns an anomaly whose evidence is what each node shows for a key.
func (k *keyHistory) explainFinalReads(state finalState, first string) harness.Anomaly {
	evidence := lineIndices(slices.Concat(state.Reads, state.Failed)...)
	a := harness.Anomaly{Key: k.name, Ops: evidence, Story: []string{first}}
	a.Story = append(a.Story, state.ExplainUnsteadyNodes()...)
	return a
}
