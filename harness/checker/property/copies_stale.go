package property

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// LocalCopiesChecker checks [Convergence] of registers by the nodes' own copies, see
// [harness.GetLocal]. A quorum read can hide a replica that keeps a deleted value, until the
// tombstones expire.
//
// A copy is checked only if it holds a value, because the node may not be a replica of the key.
// Only the last round of reads counts, so a store may rely on read repair.
func LocalCopiesChecker(terms harness.Terms) harness.Checker {
	return batch.NewChecker("local-copies", func(ctx context.Context, h *batch.History) harness.Finding {
		return collectSamples(ctx, terms, h).checkStaleCopies(ctx)
	})
}

// KeysWithSuspectCopies returns the keys for which [LocalCopiesChecker] would report an anomaly or
// a doubt. If the store does not support get-local, the caller must leave those reads out of h.
func KeysWithSuspectCopies(ctx context.Context, terms harness.Terms, h []harness.Op) (names []string) {
	s := collectSamples(ctx, terms, batch.Of(h))
	for k, enough := range s.keysAsRegisters() {
		leftover := enough && s.mayHaveLeftoverCopies()
		if _, odd := k.staleCopies(); len(odd) > 0 && !leftover || k.failedCopyRead() != nil {
			names = append(names, k.name)
		}
	}
	return names
}

// keysAsRegisters yields every key as a register, with the result of [copySamples.keepOwnerReads].
func (s *copySamples) keysAsRegisters() iter.Seq2[*keyHistory, bool] {
	return func(yield func(*keyHistory, bool) bool) {
		for lines, sampled := range s.batches() {
			owners := make(map[string][]harness.NodeID)
			for _, k := range sampled {
				owners[k.name] = s.finalOwners(k, timeline.Forever)
			}

			keys, _ := groupByKey(Register, lines) // no error: any response is a valid register value
			for _, k := range keys {
				if !yield(k, s.keepOwnerReads(k, owners[k.name])) {
					return
				}
			}
		}
	}
}

// keepOwnerReads drops the reads of local copies that prove nothing: a node that does not own a key
// may keep an old copy, and a damaged node may refuse its last read. keepOwnerReads returns true
// if the owners are unknown, but the key has N current copies. An old copy of such a key may be on
// a node that does not own the key.
func (s *copySamples) keepOwnerReads(k *keyHistory, owners []harness.NodeID) (enough bool) {
	refused := make(map[harness.NodeID]bool)
	for _, r := range k.localReads {
		refused[r.inv.Node] = r.outcome != harness.OK && s.states.IsDamaged(r.inv.Node)
	}

	k.localReads = slices.DeleteFunc(k.localReads, func(r *operation) bool {
		return refused[r.inv.Node] || owners != nil && !slices.Contains(owners, r.inv.Node)
	})
	return owners == nil && k.countUpToDateCopies() >= max(1, s.terms.Replication.N)
}

// countUpToDateCopies counts the nodes whose last copy is what the last final reads show.
func (k *keyHistory) countUpToDateCopies() (n int) {
	r := FinalState{Type: Register}.classify(k)
	_, last := k.firstAndLastCopies()
	for _, local := range last {
		if r.AllAnswered() && showSameValue(local, r.Reads[0]) {
			n++
		}
	}
	return n
}

func (k *keyHistory) anyCopyRead() bool {
	return slices.ContainsFunc(k.localReads, func(r *operation) bool { return r.outcome == harness.OK })
}

// failedCopyRead returns a node's last read of its own copy that has failed, or nil.
func (k *keyHistory) failedCopyRead() (failed *operation) {
	seen := make(map[harness.NodeID]bool)
	for _, r := range slices.Backward(k.localReads) {
		if !seen[r.inv.Node] && r.outcome != harness.OK {
			failed = r
		}
		seen[r.inv.Node] = true
	}
	return failed
}

// firstAndLastCopies returns each node's first and last read of its own copy, if they succeeded.
func (k *keyHistory) firstAndLastCopies() (first, last []*operation) {
	byNode := make(map[harness.NodeID][]*operation)
	for _, r := range k.localReads {
		byNode[r.inv.Node] = append(byNode[r.inv.Node], r)
	}
	for _, n := range slices.Sorted(maps.Keys(byNode)) {
		first, last = append(first, byNode[n][0]), append(last, byNode[n][len(byNode[n])-1])
	}
	failed := func(r *operation) bool { return r.outcome != harness.OK }
	return slices.DeleteFunc(first, failed), slices.DeleteFunc(last, failed)
}

// staleCopies returns the state of the last final reads, and the local copies that hold a value
// which those reads lack. Keys whose final reads disagree are left to the other checkers.
func (k *keyHistory) staleCopies() (r finalState, odd []*operation) {
	if r = (FinalState{Type: Register}).classify(k); !r.AllAnswered() || r.Differ {
		return r, nil
	}
	_, last := k.firstAndLastCopies()
	return r, copiesWithExtraValues(last, r.Reads[0])
}

// copiesWithExtraValues returns the copies that hold a value which a read does not show.
func copiesWithExtraValues(copies []*operation, read *operation) []*operation {
	return slices.DeleteFunc(copies, func(c *operation) bool {
		return !slices.ContainsFunc(c.shown, func(v string) bool { return !slices.Contains(read.shown, v) })
	})
}

func (s *copySamples) checkStaleCopies(ctx context.Context) harness.Finding {
	found := finding.Collect(finding.Terms{}, finalstate.StaleReplicaKind)
	var keys, read, late, exempt int
	var undecided undecidedKeyCounts
	supported := false
	for k, enough := range s.keysAsRegisters() {
		if ctx.Err() != nil {
			return finding.Unknown("the check was cut short: %v", context.Cause(ctx))
		}

		keys++
		supported = supported || k.anyCopyRead()
		first, last := k.firstAndLastCopies()
		read += len(last)
		if r := k.failedCopyRead(); r != nil {
			undecided.addUnread(r)
		}

		final, odd := k.staleCopies()
		if len(odd) == 0 {
			if final.AllAnswered() && !final.Differ {
				late += len(copiesWithExtraValues(first, final.Reads[0]))
			}
			continue
		}

		if enough && s.mayHaveLeftoverCopies() {
			exempt++
			continue
		}
		if enough && s.spareCopies {
			undecided.spare++
			continue
		}

		found.Add(finalstate.StaleReplicaKind, len(k.ops), func() harness.Anomaly {
			a := harness.Anomaly{Key: k.name, Ops: append(lineIndices(odd...), lineIndices(final.Reads...)...)}
			a.Story = []string{fmt.Sprintf("At the end reads of key %s show %s, "+
				"but the local copy on %s still holds %s (op %d).",
				k.name, k.describeRead(final.Reads[0]), odd[0].inv.Node, k.describeRead(odd[0]), odd[0].inv.Index)}
			if _, del := k.findResurrectedPut(odd[:1]); del != nil {
				a.Ops = append(a.Ops, lineIndices(del)...)
				a.Story = append(a.Story,
					story.Subject(*del.inv)+" removed that value. It can come back once the tombstones have expired.")
			}
			return a
		})
	}

	checked := story.Count(read, "local copy", "local copies")
	var doubts []string
	switch {
	case undecided.unread == 0:
	case supported:
		doubts = append(doubts, undecided.unreadDoubt())
	default: // built-in clients offer get-local even if the store does not support it
		checked += ", because no node answered the call: " + undecided.readError
	}

	if late > 0 {
		checked += fmt.Sprintf(", %d of them stale until the final reads had begun", late)
	}
	if undecided.spare > 0 {
		doubts = append(doubts, spareCopyDoubt(undecided.spare))
	}
	if exempt > 0 {
		checked += fmt.Sprintf("; exempt: %s whose old copy may be on a node that is no owner",
			story.Count(exempt, "key", "keys"))
	}

	f := buildFinding(found.WithCases(read), checked, doubts,
		map[string]float64{"copies": float64(read), "repaired_late": float64(late)},
		summaryClause{finalstate.StaleReplicaKind, "of " + story.Count(keys, "key", "keys") +
			" kept a value in a local copy that reads do not show"})
	return f
}
