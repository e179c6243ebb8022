package property

import (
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
	// Doubles is set if the store may apply an indeterminate write twice.
	Doubles bool
	// Tombstones is the store's tombstone lifetime, for explanations, or 0 if unknown.
	Tombstones time.Duration
}

// A state classifies a key after one round of final reads.
type state struct {
	reads  []*operation // the reads that succeeded
	failed []*operation // the reads that failed
	whole  bool         // every node answered
	lost   []*operation // acknowledged writes that no node shows
	behind []*operation // reads that lack an acknowledged write
	differ bool
}

func (s state) converged() bool { return s.whole && len(s.lost) == 0 && !s.differ }

// missing returns the acknowledged writes that a final read should reflect but does not. For
// registers and counters, whose reads do not list individual writes, it returns only the last
// acknowledged write.
func (f FinalState) missing(k *key, read *operation) []*operation {
	if len(k.acked) == 0 {
		return nil
	}
	last := k.acked[len(k.acked)-1:]
	switch {
	case f.AnyWinner && (len(read.shown) > 0 || read.number > 0 || k.mayBeDeleted()):
	case f.AnyWinner:
		return last
	case f.Type == Set || f.Type == List:
		return absent(k.acked, read)
	case f.Type == Counter && k.lacksAdds(read, f.Doubles),
		f.Type == Register && k.predates(read, last[0]):
		return last
	}
	return nil
}

func sum(adds []*operation) (n int) {
	for _, w := range adds {
		n += w.number
	}
	return n
}

// rounds splits the final reads of a key into rounds. A new round starts when a node is read
// again.
func (k *key) rounds() (all [][]*operation) {
	for _, r := range k.finals {
		again := func(o *operation) bool { return o.inv.Node == r.inv.Node }
		if len(all) == 0 || slices.ContainsFunc(all[len(all)-1], again) {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], r)
	}
	return all
}

func (f FinalState) classify(k *key, round []*operation) (s state) {
	lacking := make(map[*operation]int)
	for _, r := range round {
		if r.outcome != harness.OK {
			s.failed = append(s.failed, r)
			continue
		}
		s.reads = append(s.reads, r)
		s.differ = s.differ || !same(r, s.reads[0])
		missing := f.missing(k, r)
		if len(missing) > 0 {
			s.behind = append(s.behind, r)
		}
		for _, w := range missing {
			lacking[w]++
		}
	}
	for _, w := range k.acked {
		if n := lacking[w]; n > 0 && n == len(s.reads) {
			s.lost = append(s.lost, w)
		}
	}
	s.whole = len(round) > 0 && len(s.reads) == len(round)
	return s
}

func same(a, b *operation) bool { return a.number == b.number && slices.Equal(a.shown, b.shown) }

// last classifies a key by its last round of final reads.
func (f FinalState) last(k *key) state {
	rounds := k.rounds()
	if len(rounds) == 0 {
		return state{}
	}
	return f.classify(k, rounds[len(rounds)-1])
}

// Unsettled returns the keys that have not converged, see [harness.Workload].
func (f FinalState) Unsettled(_ context.Context, h []harness.Op) (names []string) {
	keys, _ := keysOf(f.Type, h) // waiting cannot fix a malformed response; the checkers report it
	for _, k := range keys {
		if !f.last(k).converged() {
			names = append(names, k.name)
		}
	}
	return names
}

// Convergence checks [Convergence], for the keys that [FinalState.Lost] does not report. A key is
// stale if some nodes show all its acknowledged writes and others do not, and divergent if nodes
// differ in another way.
func (f FinalState) Convergence() harness.Checker {
	return newKeyChecker("convergence", f.Type, f.checkConvergence)
}

// oneNode is why a claim that nodes agree is not checked in a run with a single node.
const oneNode = "there was no second node to compare with"

func (f FinalState) checkConvergence(_ context.Context, keys iter.Seq[*key], h *batch.History,
) harness.Finding {
	found := finding.Collect(finding.Terms{}, replica.StaleReplica, replica.Divergent)
	stale := make(map[harness.NodeID]bool)
	var took []time.Duration // convergence times of the keys that were not converged at first
	var total, compared, onSeveral, converged, changing int
	loadEnd := sync.OnceValue(func() time.Duration { return endOfLoad(h.Outline()) })
	for k := range keys {
		total++
		s := f.last(k)
		if s.whole {
			compared++
		}
		if len(s.reads) > 1 {
			onSeveral++
		}
		back, _ := k.resurrected(s.behind)
		switch {
		case s.converged():
			converged++
			if at, late := f.convergedAt(k); late {
				took = append(took, at-loadEnd())
			}
		case len(s.lost) > 0 || !s.differ || back != nil:
		case len(s.behind) > 0 && len(s.behind) < len(s.reads):
			nodes := nodesOf(s.behind)
			for _, n := range nodes {
				stale[n] = true
			}
			found.Add(replica.StaleReplica, len(k.ops), func() harness.Anomaly {
				w := f.missing(k, s.behind[0])[0]
				a := k.explainFinal(w, s, "it is missing on "+story.Nodes(nodes))
				f.addFaults(&a, k, w, timeline.Windows(h.Shared()))
				return a
			})
		case k.changedByLateWrites():
			changing++
		default:
			found.Add(replica.Divergent, len(k.ops), func() harness.Anomaly {
				return k.explainFinal(nil, s, "")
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
	if converged == total && converged > 0 {
		checked += story.Converged(len(took), slices.Max(append(took, 0)))
	}
	figures := map[string]float64{"keys": float64(total)}
	finding.Percentiles(figures, "agreed_within_seconds", took, time.Duration.Seconds)
	result := conclude(found.Among(onSeveral), checked, doubts, figures,
		clause{replica.StaleReplica, fmt.Sprintf("of %s stayed stale on %s", all,
			story.Nodes(slices.Sorted(maps.Keys(stale))))},
		clause{replica.Divergent, "of " + all + " diverged between nodes"})
	if result.Unchecked {
		result.Summary = oneNode
		result.Claims = []harness.ClaimResult{claim.Unexercised(string(Convergence), oneNode)}
	}
	return result
}

// convergedAt returns the time from which all final reads found a key converged. late reports
// whether an earlier round found it unconverged; if not, the time is only that of the first round,
// and the key may have converged long before.
func (f FinalState) convergedAt(k *key) (at time.Duration, late bool) {
	for _, round := range slices.Backward(k.rounds()) {
		if !f.classify(k, round).converged() {
			return at, true
		}
		at = round[len(round)-1].end
	}
	return at, false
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

func nodesOf(reads []*operation) (nodes []harness.NodeID) {
	for _, r := range reads {
		nodes = append(nodes, r.inv.Node)
	}
	return nodes
}

// explainFinal lists what each node shows for a key. If w is not nil, the explanation starts with
// that write, and fate says what became of it.
func (k *key) explainFinal(w *operation, s state, fate string) harness.Anomaly {
	a := harness.Anomaly{Key: k.name, Ops: lines(s.reads...)}
	switch {
	case w == nil:
		a.Story = []string{fmt.Sprintf("At the end the nodes disagree on key %s.", k.name)}
	case k.typ == Counter:
		a.Story = []string{fmt.Sprintf(
			"The acknowledged adds to key %s sum to %d, but at the end %s.", k.name, sum(k.acked),
			fate)}
	default:
		a.Element, a.Ops = w.value, append(a.Ops, lines(w)...)
		a.Story = []string{fmt.Sprintf("%s of key %s was acknowledged at %s, but at the end %s.",
			story.Subject(*w.inv), k.name, story.Time(w.end), fate)}
	}
	for left := slices.Clone(s.reads); len(left) > 0; {
		first := left[0]
		equal := slices.DeleteFunc(slices.Clone(left), func(r *operation) bool {
			return !same(r, first)
		})
		left = slices.DeleteFunc(left, func(r *operation) bool { return same(r, first) })
		a.Story = append(a.Story, fmt.Sprintf("%s: %s (op %d at %s).", story.Nodes(nodesOf(equal)),
			k.describe(first), first.inv.Index, story.Time(first.end)))
	}
	if len(s.failed) > 0 {
		a.Ops = append(a.Ops, lines(s.failed...)...)
		a.Story = append(a.Story, story.Nodes(nodesOf(s.failed))+" did not answer.")
	}
	k.explainCopies(&a)
	return a
}
