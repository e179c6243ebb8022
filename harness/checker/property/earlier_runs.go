package property

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/history/timeline"
)

// EarlierRunsChecker checks the reads of keys that earlier runs left in the store, see
// [harness.EarlierRead]. Each key was written once, and every node showed its value at the end of
// that run. So a key is lost if no node shows the value any more, and no node may show another
// value. In a linearizable store, every node that answers must show the value.
//
// If a read has the Action [harness.Delete], a run has deleted the key since. The same rules then
// apply to the key's absence.
func EarlierRunsChecker() harness.Checker { return earlierRunsChecker{} }

type earlierRunsChecker struct{ everyRead bool }

func (earlierRunsChecker) Name() string { return "earlier" }

// WithPlan tells the checker the consistency model.
func (earlierRunsChecker) WithPlan(p harness.Plan) harness.Checker {
	model := p.Terms.Model
	return earlierRunsChecker{model == harness.Linearizable || model == harness.StrictSerializable}
}

// ShowsEarlierRunValue reports whether a completed [harness.EarlierRead] has found the key's value,
// or nothing if the key was deleted.
func ShowsEarlierRunValue(read harness.Op) bool {
	if read.Action == harness.Delete {
		return read.Kind == harness.OK && len(index.Live(read.Siblings)) == 0
	}
	return read.Kind == harness.OK &&
		slices.ContainsFunc(index.Live(read.Siblings), func(s harness.Sibling) bool { return s.Value == read.Value })
}

// CheckBatches loads only the reads of earlier keys, which are few, and the outline of the run.
func (e earlierRunsChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	isEarlierRead := func(op *harness.Op) bool { return op.F == harness.EarlierRead }
	lines := harness.Select(h.Outline(), func(op *harness.Op) bool { return !isEarlierRead(op) })
	for op := range h.Select(isEarlierRead).Lines() {
		lines = append(lines, *op)
	}
	return e.Check(ctx, lines)
}

func (e earlierRunsChecker) Check(_ context.Context, h []harness.Op) harness.Finding {
	reads := make(map[string][]harness.Op)
	for _, op := range h {
		if op.F == harness.EarlierRead && op.Process < 0 && op.Kind != harness.Invoke {
			reads[op.Key] = append(reads[op.Key], op)
		}
	}

	found := finding.Collect(finding.Terms{}, replica.LostWrite, UnreadableKey, causality.Phantom,
		replica.Resurrected, finalstate.StaleReplicaKind)
	readers := sync.OnceValue(func() []harness.NodeID { return nodesAnsweringFinalReads(h) })
	var unread []harness.Op
	for _, key := range slices.Sorted(maps.Keys(reads)) {
		answers := slices.DeleteFunc(slices.Clone(reads[key]), func(op harness.Op) bool {
			return op.Kind != harness.OK
		})
		if len(answers) == 0 && failedPersistently(reads[key], readers()) {
			found.Add(UnreadableKey, 0, func() harness.Anomaly {
				return explainEarlierRunKey(UnreadableKey, reads[key][:1])
			})
		} else if len(answers) == 0 {
			unread = append(unread, reads[key][0])
		} else if kind, wrong := e.classify(answers); kind != "" {
			found.Add(kind, 0, func() harness.Anomaly { return explainEarlierRunKey(kind, wrong) })
		}
	}

	var doubts []string
	if len(unread) > 0 {
		doubts = append(doubts, fmt.Sprintf("%s of earlier runs could not be read (%q)",
			story.Count(len(unread), "key", "keys"), unread[0].Error))
	}

	all := story.Count(len(reads), "key", "keys") + " of earlier runs"
	return buildFinding(found.WithCases(len(reads)), all, doubts,
		map[string]float64{"keys": float64(len(reads))},
		summaryClause{replica.LostWrite, "of " + all + " were lost: no read of them showed the write"},
		summaryClause{UnreadableKey, "of " + all + " could no longer be read through any node"},
		summaryClause{causality.Phantom, "of " + all + " showed something that was never written"},
		summaryClause{replica.Resurrected, "of " + all + " were back after their deletion"},
		summaryClause{finalstate.StaleReplicaKind, "of " + all + " were missing on some nodes"})
}

// nodesAnsweringFinalReads returns the nodes that have answered the final reads of this run's own
// keys. It returns none if a fault or the state of a node can explain why other reads fail.
func nodesAnsweringFinalReads(h []harness.Op) (nodes []harness.NodeID) {
	faults := timeline.Attempts(h)
	if len(nodestate.FromHistory(h)) > 0 || len(faults.DiskLosses()) > 0 || !faults.AreGone() {
		return nil
	}

	for i := range h {
		if op := &h[i]; op.F == harness.ReplicaRead && op.Kind == harness.OK && !slices.Contains(nodes, op.Node) {
			nodes = append(nodes, op.Node)
		}
	}
	return nodes
}

// failedPersistently reports whether the failed reads of a key were repeated on exactly these
// nodes, and the key itself was always to blame.
func failedPersistently(failures []harness.Op, nodes []harness.NodeID) bool {
	const triesMin = 3
	tries := make(map[harness.NodeID]int)
	for _, op := range failures {
		if !isFailureOfKey(op) {
			return false
		}
		tries[op.Node]++
	}

	return len(tries) == len(nodes) &&
		!slices.ContainsFunc(nodes, func(n harness.NodeID) bool { return tries[n] < triesMin })
}

// ControlReadResult returns the Result of a failed [harness.EarlierRead]. It records whether the node
// could read another key right afterwards.
func ControlReadResult(succeeded bool) json.RawMessage {
	return fmt.Appendf(nil, `{"reads_other_key":%t}`, succeeded)
}

// isFailureOfKey reports whether a read has failed although its node and its client worked.
func isFailureOfKey(read harness.Op) bool {
	return read.ErrorKind != errorkind.NoClient && bytes.Equal(read.Result, ControlReadResult(true))
}

// classify returns the kind of anomaly in the answers about a key, if any, and the answers that
// show the anomaly.
func (e earlierRunsChecker) classify(answers []harness.Op) (kind string, wrong []harness.Op) {
	for _, op := range answers {
		other := func(s harness.Sibling) bool { return s.Value != op.Value }
		if slices.ContainsFunc(index.Live(op.Siblings), other) {
			return causality.Phantom, []harness.Op{op}
		}
		known := func(w harness.Op) bool { return w.Node == op.Node }
		if !ShowsEarlierRunValue(op) && !slices.ContainsFunc(wrong, known) {
			wrong = append(wrong, op)
		}
	}

	switch everywhere := !slices.ContainsFunc(answers, ShowsEarlierRunValue); {
	case answers[0].Action == harness.Delete && (everywhere || e.everyRead && len(wrong) > 0):
		return replica.Resurrected, wrong
	case everywhere:
		return replica.LostWrite, wrong
	case e.everyRead && len(wrong) > 0:
		return finalstate.StaleReplicaKind, wrong
	}
	return "", nil
}

func explainEarlierRunKey(kind string, wrong []harness.Op) harness.Anomaly {
	first := wrong[0]
	a := harness.Anomaly{Key: first.Key, Element: first.Value, Story: []string{fmt.Sprintf(
		"The earlier run with seed %s wrote %s to key %s, and every node showed it then. "+
			"Later reads do not show it.",
		first.Element, story.Value(first.Value), first.Key)}}
	if first.Action == harness.Delete {
		a.Story[0] = fmt.Sprintf("The earlier run with seed %s deleted key %s at its end, and no "+
			"node showed it afterwards. Later reads show it again.", first.Element, first.Key)
	}
	if kind == causality.Phantom { // its element would be taken for what was read, and looked up in this run
		a.Element = ""
	}

	for _, op := range wrong {
		a.Ops = append(a.Ops, op.Index)
	}
	return a
}
