package nodestate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/errorkind"
)

// FinalReadSummary describes which keys the nodes could read at the end of a run.
type FinalReadSummary struct {
	// Failed has the keys with an acknowledged write whose last read has failed on every node or, if
	// there are none, on some node. The key with the latest failure comes first. Reads that the runner
	// has skipped do not count.
	Failed []UnreadableKey
	// ReadableKey is a key whose last read has succeeded on every node, or "".
	ReadableKey string
	// LastRecovery is the last time at which a node read a key that it had failed to read, or 0.
	LastRecovery time.Duration
}

// An UnreadableKey is a key that some nodes could not read.
type UnreadableKey struct {
	Key         string
	Nodes       []harness.NodeID // sorted
	LastFailure *harness.Op
	// IsReadElsewhere is set if other nodes could read the key.
	IsReadElsewhere bool
}

// SummarizeFinalReads summarizes the final reads of a history. The result is empty if all have
// succeeded.
func SummarizeFinalReads(h *batch.History) (reads FinalReadSummary) {
	if !HasFailedFinalRead(h) {
		return reads
	}

	failures := make(map[string]map[harness.NodeID]*harness.Op) // that no success has followed
	for op := range h.Lines() {
		switch {
		case !isFinalReadCompletion(op), !errorkind.WasSent(*op):
		case op.Kind != harness.OK:
			if failures[op.Key] == nil {
				failures[op.Key] = make(map[harness.NodeID]*harness.Op)
			}
			failures[op.Key][op.Node] = new(*op)
		case failures[op.Key][op.Node] != nil:
			delete(failures[op.Key], op.Node)
			reads.LastRecovery = max(reads.LastRecovery, op.Time)
		}
	}

	lastRead := 0 // the index of the read of ReadableKey
	written, mayBeReadable := make(map[string]bool), make(map[string]bool)
	for op := range h.Lines() {
		switch {
		case op.Process >= 0 && op.Kind == harness.OK && op.Changes():
			for _, key := range op.AllKeys() {
				if len(failures[key]) > 0 {
					written[key] = true
				}
			}
		case !isFinalReadCompletion(op):
		case len(failures[op.Key]) > 0 && failures[op.Key][op.Node] == nil:
			mayBeReadable[op.Key] = true
		case len(failures[op.Key]) == 0 && op.Kind == harness.OK && op.Index >= lastRead:
			reads.ReadableKey, lastRead = op.Key, op.Index
		}
	}

	byIndex := func(a, b *harness.Op) int { return cmp.Compare(a.Index, b.Index) }
	for key, byNode := range failures {
		if written[key] {
			last := slices.MaxFunc(slices.Collect(maps.Values(byNode)), byIndex)
			reads.Failed = append(reads.Failed, UnreadableKey{
				Key: key, Nodes: slices.Sorted(maps.Keys(byNode)), LastFailure: last,
				IsReadElsewhere: mayBeReadable[key],
			})
		}
	}

	// A key that no node can read is the worse failure, so the others are left out beside it.
	isReadElsewhere := func(k UnreadableKey) bool { return k.IsReadElsewhere }
	if nowhere := slices.DeleteFunc(slices.Clone(reads.Failed), isReadElsewhere); len(nowhere) > 0 {
		reads.Failed = nowhere
	}
	slices.SortFunc(reads.Failed, func(a, b UnreadableKey) int { return byIndex(b.LastFailure, a.LastFailure) })
	return reads
}

// HasFailedFinalRead reports whether any final read has not succeeded. It does not read the history.
func HasFailedFinalRead(h *batch.History) bool {
	return slices.ContainsFunc(h.Outline(), func(op harness.Op) bool {
		return isFinalReadCompletion(&op) && op.Kind != harness.OK
	})
}

func isFinalReadCompletion(op *harness.Op) bool {
	return op.F == harness.ReplicaRead && op.Kind != harness.Invoke
}
