package property

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/isolation"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// repairableKinds are the kinds of anomalies that a store might have repaired, given more time.
var repairableKinds = []string{
	replica.LostWrite, replica.Resurrected, replica.BuriedWrite, finalstate.StaleReplicaKind,
	finalstate.DivergentKind, datatype.LostElement, datatype.LostCount, isolation.WrongBalance,
}

// isRepairable reports whether all anomalies of a finding have one of the repairableKinds.
func isRepairable(f harness.Finding) bool {
	return !slices.ContainsFunc(slices.Collect(maps.Keys(f.Counts)), func(kind string) bool {
		return !slices.Contains(repairableKinds, kind)
	})
}

// allowForSlowConvergence qualifies an invalid finding that depends only on the final reads.
// Eventual consistency has no deadline, but a run does. If the store was still converging at the
// deadline, the finding becomes unknown. Otherwise the finding's first anomaly ends by saying
// whether the store reported quiescence or a timer ended the wait, or by naming a likelier cause.
func allowForSlowConvergence(f harness.Finding, whole *batch.History, repair harness.RepairMode) harness.Finding {
	h := whole.Outline()
	start := slices.IndexFunc(h, func(op harness.Op) bool { return op.Phase == harness.Settle })
	if start < 0 || !isRepairable(f) {
		return f
	}

	waited := formatSeconds(h[len(h)-1].Time - h[start].Time)
	switch {
	case timeline.Attempts(h).MayHaveLeftNodesSeparated():
		f.Verdict, f.Anomalies, f.Counts = harness.Unknown, nil, nil
		f.Summary += ", but a fault could not be healed"
	case slices.ContainsFunc(h[start:], isStillConverging):
		f.Verdict, f.Doubt, f.Anomalies, f.Counts = harness.Unknown, doubt.StillConverging, nil, nil
		f.Summary = fmt.Sprintf("%s after %s, but the store had not finished", f.Summary, waited)
	}
	if len(f.Anomalies) == 0 {
		return f
	}

	why := "only a timer ended the wait, after " + waited + ". If the store needs longer to converge, raise --settle."
	if h[start].Action == harness.AskQuiescent {
		why = "the wait took " + waited + ", and the store had reported that it was quiescent."
	}

	stopped := slices.ContainsFunc(h[start:], func(op harness.Op) bool { return op.F == StopWaitingOp })
	if stopped && !slices.Contains(f.Properties, string(Convergence)) {
		why = "the run did not wait until --settle had passed for writes that no node showed, because " +
			"such reads already violate quorum consistency. To see whether the writes appear later, " +
			"run again with a consistency model without quorum, such as --promises eventual."
	}

	switch {
	case suggestsMissingSync(f, whole):
		why = "all nodes lost power after they had acknowledged this write. If --nemesis kill=all loses " +
			"nothing, look for a missing fsync of a file or of its directory."
	case repair == harness.RepairByOperator:
		why += " The store's repair command had succeeded."
	case f.Figures[finalstate.UndisturbedFigure] > 0:
		why += fmt.Sprintf(" No fault and no error had affected the writes of %.0f of these keys.",
			f.Figures[finalstate.UndisturbedFigure])
	case repair == harness.RepairAutomatic && slices.Contains(f.Properties, string(Convergence)):
		f.Warnings = append(f.Warnings, repairAdvice(f, whole))
	case repair == harness.RepairAutomatic && len(finalstate.Backends(h)) > 0:
		why += " " + repairAdvice(f, whole)
	}

	f.Anomalies[0].Story = append(f.Anomalies[0].Story, "Note: "+why)
	return f
}

// suggestsMissingSync reports whether the first anomaly of a finding is a loss that waiting would not
// repair: all nodes lost power after its writes were acknowledged, and now agree on its key.
func suggestsMissingSync(f harness.Finding, whole *batch.History) bool {
	a := f.Anomalies[0]
	losses := []string{replica.LostWrite, replica.Resurrected, datatype.LostElement, datatype.LostCount}
	cuts := slices.DeleteFunc(timeline.Windows(whole.Outline()), func(w timeline.Window) bool {
		return !w.Fault.Does(harness.DropsUnsynced)
	})
	if len(cuts) == 0 || !slices.Contains(losses, a.Kind) {
		return false
	}

	var acknowledged time.Duration // the last of the anomaly's writes
	lastReads := make(map[harness.NodeID]harness.Op)
	lines := whole.Excerpt(f)
	for _, pair := range history.Pairs(lines) {
		if pair.Completion < 0 || lines[pair.Completion].Kind != harness.OK || lines[pair.Invoke].Key != a.Key {
			continue
		}

		switch sent, done := lines[pair.Invoke], lines[pair.Completion]; {
		case done.F == harness.ReplicaRead:
			lastReads[done.Node] = done
		case done.Changes() && (slices.Contains(a.Ops, sent.Index) || slices.Contains(a.Ops, done.Index)):
			acknowledged = max(acknowledged, done.Time)
		}
	}

	reads := slices.Collect(maps.Values(lastReads))
	return acknowledged > 0 && len(reads) > 0 && slices.ContainsFunc(cuts, func(cut timeline.Window) bool {
		return acknowledged < cut.From && !slices.ContainsFunc(reads, func(read harness.Op) bool {
			return !slices.Contains(cut.Fault.Nodes, read.Node) || !haveSameAnswer(read, reads[0])
		})
	})
}

func haveSameAnswer(a, b harness.Op) bool {
	return harness.SiblingSet(a.Siblings) == harness.SiblingSet(b.Siblings) && slices.Equal(a.Result, b.Result)
}

// doubtLateConvergence qualifies a valid finding of convergence if keys have converged only after
// the time to settle.
func doubtLateConvergence(f harness.Finding, h []harness.Op) harness.Finding {
	isLate := func(flaw harness.Flaw) bool { return flaw.Kind == string(doubt.StillConverging) }
	convergedLate := func(op harness.Op) bool { return slices.ContainsFunc(op.Flaws, isLate) && !isStillConverging(op) }
	if f.Verdict == harness.Valid && !f.Unchecked && slices.ContainsFunc(h, convergedLate) {
		f.Verdict, f.Doubt = harness.Unknown, doubt.StillConverging
		f.Summary += ", but not within the time to settle"
	}
	return f
}

// StopWaitingOp is the function of the history lines which say that the runner has stopped
// rereading the keys that are [CertainlyLostKeys].
const StopWaitingOp = "stop-waiting"

// CertainlyLostKeys returns the keys with an acknowledged write that neither the last final reads
// nor any local copy shows. Under a quorum model these reads are violations, whatever happens
// later.
func CertainlyLostKeys(ctx context.Context, terms harness.Terms, h *batch.History) map[string]bool {
	if terms.Replication.Sloppy || len(timeline.Attempts(h.Shared()).DiskLosses()) > 0 { // quorums need not overlap
		return nil
	}

	s := collectSamplesWhere(ctx, terms, h, func(op harness.Op) bool { return op.F == harness.ReplicaRead })
	lost := make(map[string]bool)
	for lines, keys := range s.batches() {
		s.computeCausalOrder(ctx, lines)
		for _, k := range keys {
			if s.isLostEverywhere(k) {
				lost[strings.Clone(k.name)] = true
			}
		}
	}
	return lost
}

func (s *copySamples) isLostEverywhere(k *sampledKey) bool {
	var copies []*operation
	for _, reads := range k.copies {
		copies = append(copies, reads[len(reads)-1])
	}
	return slices.ContainsFunc(k.acked, func(w *operation) bool {
		return s.isLostAtEnd(k, w) && s.allReadsLack(k, copies, w)
	})
}

// mayStillConverge reports whether the store has not had its chance to converge.
func mayStillConverge(h []harness.Op) bool {
	return slices.ContainsFunc(h, isStillConverging) || timeline.Attempts(h).MayHaveLeftNodesSeparated()
}

// isStillConverging reports whether a history line shows that the runner stopped waiting too early:
// the store was not quiescent, or keys were still converging.
func isStillConverging(op harness.Op) bool {
	return op.Phase == harness.Settle && op.Kind == harness.Info ||
		slices.ContainsFunc(op.Flaws, func(f harness.Flaw) bool { return f.Kind == harness.Unfinished })
}

func formatSeconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
