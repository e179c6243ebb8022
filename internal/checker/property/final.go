package property

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/checker/claim"
)

// FinalState checks what the nodes show at the end of a run.
type FinalState struct {
	Type Type
	// AnyWinner asks only for [NoLostKeys] instead of [NoLostWrites].
	AnyWinner bool
	// MayApplyTwice is set if the store may apply an indeterminate write twice.
	MayApplyTwice bool
	// TombstoneLifetime is the store's tombstone lifetime, for explanations, or 0 if unknown.
	TombstoneLifetime time.Duration
}

// A finalRoundOutcome classifies a key after one round of final reads.
type finalRoundOutcome struct {
	reads       []*operation // the reads that succeeded
	failed      []*operation // the reads that failed
	allAnswered bool         // every node answered
	lost        []*operation // acknowledged writes that no node shows
	staleReads  []*operation // reads that lack an acknowledged write
	differ      bool
}

func (r finalRoundOutcome) hasConverged() bool { return r.allAnswered && len(r.lost) == 0 && !r.differ }

// missingWrites returns the acknowledged writes that a final read should reflect but does not. For
// registers and counters, whose reads do not list individual writes, it returns only the last
// acknowledged write.
func (f FinalState) missingWrites(k *keyHistory, read *operation) []*operation {
	if len(k.acked) == 0 {
		return nil
	}

	last := k.acked[len(k.acked)-1:]
	switch {
	case f.AnyWinner && (len(read.shown) > 0 || read.number > 0 || k.mayBeDeleted()):
	case f.AnyWinner:
		return last
	case f.Type == Set || f.Type == List:
		return writesAbsentFrom(k.acked, read)
	case f.Type == Counter && k.lacksAdds(read, f.MayApplyTwice),
		f.Type == Register && k.readPredatesWrite(read, last[0]):
		return last
	}
	return nil
}

func sumAdds(adds []*operation) (n int) {
	for _, w := range adds {
		n += w.number
	}
	return n
}

// finalReadRounds splits the final reads of a key into rounds. A new round starts when a node is
// read again, except by a [harness.RepeatedRead].
func (k *keyHistory) finalReadRounds() (all [][]*operation) {
	for _, r := range k.finalReads {
		again := func(o *operation) bool { return o.inv.Node == r.inv.Node && !r.isRepeatedRead() }
		if len(all) == 0 || slices.ContainsFunc(all[len(all)-1], again) {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], r)
	}
	return all
}

func (o *operation) isRepeatedRead() bool { return o.inv.Element == harness.RepeatedRead }

func (f FinalState) classifyRound(k *keyHistory, round []*operation) (fr finalRoundOutcome) {
	lacking := make(map[*operation]int)
	for _, r := range round {
		if r.outcome != harness.OK {
			fr.failed = append(fr.failed, r)
			continue
		}
		fr.reads = append(fr.reads, r)
		fr.differ = fr.differ || !showSameValue(r, fr.reads[0])
		missing := f.missingWrites(k, r)
		if len(missing) > 0 {
			fr.staleReads = append(fr.staleReads, r)
		}
		for _, w := range missing {
			lacking[w]++
		}
	}

	for _, w := range k.acked {
		if n := lacking[w]; n > 0 && n == len(fr.reads) {
			fr.lost = append(fr.lost, w)
		}
	}

	fr.allAnswered = len(round) > 0 && len(fr.reads) == len(round)
	return fr
}

func showSameValue(a, b *operation) bool {
	return a.number == b.number && slices.Equal(a.shown, b.shown)
}

// classifyLastRound classifies a key by its last round of final reads.
func (f FinalState) classifyLastRound(k *keyHistory) finalRoundOutcome {
	rounds := k.finalReadRounds()
	if len(rounds) == 0 {
		return finalRoundOutcome{}
	}
	return f.classifyRound(k, rounds[len(rounds)-1])
}

// UnconvergedKeys returns the keys that have not converged, see [harness.Workload].
func (f FinalState) UnconvergedKeys(_ context.Context, h []harness.Op) (names []string) {
	keys, _ := groupByKey(f.Type, h) // waiting cannot fix a malformed response; the checkers report it
	for _, k := range keys {
		if !f.classifyLastRound(k).hasConverged() {
			names = append(names, k.name)
		}
	}
	return names
}

// ConvergenceChecker checks [ConvergenceChecker], for the keys that [FinalState.LostWritesChecker]
// does not report. A key is stale if some nodes show all its acknowledged writes and others do not,
// and divergent if nodes differ in another way.
func (f FinalState) ConvergenceChecker() harness.Checker {
	return newPerKeyChecker("convergence", f.Type, f.checkConvergence)
}

// singleNodeReason is why a claim that nodes agree is not checked in a run with a single node.
const singleNodeReason = "there was no second node to compare with"

func (f FinalState) checkConvergence(_ context.Context, keys iter.Seq[*keyHistory], h *batch.History) harness.Finding {
	found := finding.Collect(finding.Terms{}, replica.StaleReplica, replica.Divergent)
	stale := make(map[harness.NodeID]bool)
	alternating := false
	var took []time.Duration // convergence times of the keys that were not converged at first
	var total, compared, onSeveral, converged, changing int
	loadEnd := sync.OnceValue(func() time.Duration { return endOfLoad(h.Outline()) })
	for k := range keys {
		total++
		r := f.classifyLastRound(k)
		if r.allAnswered {
			compared++
		}
		if len(r.reads) > 1 {
			onSeveral++
		}

		resurrected, _ := k.findResurrectedPut(r.staleReads)
		switch {
		case r.hasConverged():
			converged++
			if at, late := f.convergedAt(k); late {
				took = append(took, at-loadEnd())
			}
		case len(r.lost) > 0 || !r.differ || resurrected != nil:
		case len(r.staleReads) > 0 && len(r.staleReads) < len(r.reads):
			alternating = alternating || k.hasAlternatingAnswers()
			nodes := nodesOf(r.staleReads)
			for _, n := range nodes {
				stale[n] = true
			}
			found.Add(replica.StaleReplica, len(k.ops), func() harness.Anomaly {
				w := f.missingWrites(k, r.staleReads[0])[0]
				fate := "reads through " + story.Nodes(nodes) + " do not show it"
				if k.hasAlternatingAnswers() {
					fate = "only some reads show it"
				}
				a := k.explainFinalReads(w, r, fate)
				f.addLossTimeline(&a, k, w, timeline.Windows(h.Shared()))
				return a
			})
		case k.lateWritesExplainChanges():
			changing++
		default:
			found.Add(replica.Divergent, len(k.ops), func() harness.Anomaly {
				return k.explainFinalReads(nil, r, "")
			})
		}
	}

	var doubts []string
	if compared == 0 {
		doubts = append(doubts, "no key was read through every node at the end")
	}
	if changing > 0 {
		doubts = append(doubts, story.Count(changing, "key", "keys")+
			" changed between the last final reads, perhaps by an indeterminate write")
	}

	all := story.Count(total, "key", "keys")
	checked := all
	if n := onlyNodeRead(h.Outline()); n != "" {
		checked += " by repeated reads through " + string(n) + " alone"
	}
	if converged == total && converged > 0 {
		checked += story.Converged(len(took), slices.Max(append(took, 0)))
	}

	figures := map[string]float64{"keys": float64(total)}
	finding.Percentiles(figures, "agreed_within_seconds", took, time.Duration.Seconds)
	where := "on " + story.Nodes(slices.Sorted(maps.Keys(stale)))
	if alternating { // the node that was asked need not be the stale one
		where = "on a replica that answers only some reads"
	}

	result := buildFinding(found.Among(onSeveral), checked, doubts, figures,
		summaryClause{replica.StaleReplica, "of " + all + " stayed stale " + where},
		summaryClause{replica.Divergent, "of " + all + " diverged between nodes"})
	if result.Unchecked {
		result.Summary = singleNodeReason
		result.Claims = []harness.ClaimResult{claim.NotExercised(string(Convergence), singleNodeReason)}
	}
	return result
}

// convergedAt returns the time from which all final reads found a key converged. late reports
// whether an earlier round found it unconverged; if not, the time is only that of the first round,
// and the key may have converged long before.
func (f FinalState) convergedAt(k *keyHistory) (at time.Duration, late bool) {
	for _, round := range slices.Backward(k.finalReadRounds()) {
		if !f.classifyRound(k, round).hasConverged() {
			return at, true
		}
		at = round[len(round)-1].end
	}
	return at, false
}

// hasAlternatingAnswers reports whether the final reads through some node have returned to an
// earlier answer. Such a node passes reads on to changing replicas.
func (k *keyHistory) hasAlternatingAnswers() bool {
	answers := make(map[harness.NodeID][]*operation) // the distinct ones, in order
	for _, r := range k.finalReads {
		if r.outcome != harness.OK {
			continue
		}

		earlier := answers[r.inv.Node]
		switch i := slices.IndexFunc(earlier, func(o *operation) bool { return showSameValue(o, r) }); {
		case i < 0:
			answers[r.inv.Node] = append(earlier, r)
		case i < len(earlier)-1:
			return true
		}
	}
	return false
}

// endOfLoad returns the time by which all client operations had ended and all faults were healed.
func endOfLoad(h []harness.Op) time.Duration {
	for _, op := range slices.Backward(h) {
		if op.Process != harness.FinalProcess {
			return op.Time
		}
	}
	return 0
}

// onlyNodeRead returns the node that has got all final reads, or "" if there were several.
func onlyNodeRead(outline []harness.Op) (node harness.NodeID) {
	for i := range outline {
		if op := &outline[i]; op.F == harness.ReplicaRead {
			if node = cmp.Or(node, op.Node); node != op.Node {
				return ""
			}
		}
	}
	return node
}

func nodesOf(reads []*operation) (nodes []harness.NodeID) {
	for _, r := range reads {
		if !slices.Contains(nodes, r.inv.Node) {
			nodes = append(nodes, r.inv.Node)
		}
	}
	return nodes
}

// explainFinalReads lists what each node shows for a key. If w is not nil, the explanation starts
// with that write, and fate says what became of it.
func (k *keyHistory) explainFinalReads(w *operation, f finalRoundOutcome, fate string) harness.Anomaly {
	a := harness.Anomaly{Key: k.name, Ops: lineIndices(f.reads...)}
	switch {
	case w == nil:
		a.Story = []string{fmt.Sprintf("At the end the nodes disagree on key %s.", k.name)}
	case k.typ == Counter:
		a.Story = []string{fmt.Sprintf("The acknowledged adds to key %s sum to %d, but at the end %s.",
			k.name, sumAdds(k.acked), fate)}
	default:
		a.Element, a.Ops = w.value, append(a.Ops, lineIndices(w)...)
		a.Story = []string{fmt.Sprintf("%s of key %s was acknowledged at %s, but at the end %s.",
			story.Subject(*w.inv), k.name, story.Time(w.end), fate)}
	}

	for left := slices.Clone(f.reads); len(left) > 0; {
		first := left[0]
		equal := slices.DeleteFunc(slices.Clone(left), func(r *operation) bool {
			return !showSameValue(r, first)
		})
		left = slices.DeleteFunc(left, func(r *operation) bool { return showSameValue(r, first) })
		a.Story = append(a.Story, fmt.Sprintf("Final reads through %s showed %s (op %d at %s).",
			story.Nodes(nodesOf(equal)), k.describeRead(first), first.inv.Index, story.Time(first.end)))
	}

	if f.differ && k.hasAlternatingAnswers() {
		a.Story = append(a.Story, "Repeated reads through one node went back and forth between answers, "+
			"so the replicas behind that node differ.")
	}
	if len(f.failed) > 0 {
		a.Ops = append(a.Ops, lineIndices(f.failed...)...)
		a.Story = append(a.Story, story.Nodes(nodesOf(f.failed))+" did not answer.")
	}
	k.addCopiesBeforeRepair(&a)
	return a
}
