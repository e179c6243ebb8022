package property

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// LocalCopies checks [Convergence] of registers by the nodes' own copies, see [harness.GetLocal].
// A quorum read can hide a replica that keeps a deleted value, until the tombstones expire.
//
// A copy is checked only if it holds a value, because the node may not be a replica of the key.
// Only the last round of reads counts, so a store may rely on read repair.
func LocalCopies(terms harness.Terms) harness.Checker {
	return newChecker("local-copies", Register,
		func(_ context.Context, keys []*key, h []harness.Op) harness.Finding {
			s := samplesOf(terms, h)
			return s.checkCopies(keys, s.keepOwners(keys))
		})
}

// UnsettledCopies returns the keys for which [LocalCopies] would report an anomaly or a doubt.
func UnsettledCopies(terms harness.Terms, h []harness.Op) (names []string) {
	keys, _ := keysOf(Register, h) // no error: any response is a valid register value
	s := samplesOf(terms, h)
	enough := s.keepOwners(keys)
	supported := slices.ContainsFunc(keys, (*key).anyCopyRead)
	for _, k := range keys {
		_, odd := k.staleCopies()
		leftover := enough[k] && s.hasLeftovers()
		if len(odd) > 0 && !leftover || supported && k.unreadCopy() != nil {
			names = append(names, k.name)
		}
	}
	return names
}

// keepOwners drops the reads of local copies that prove nothing: a node that does not own a key may
// keep an old copy, and a damaged node may refuse its last read. keepOwners returns the keys whose
// owners are unknown but that have N current copies. An old copy of such a key may be on a node
// that does not own the key.
func (s *samples) keepOwners(keys []*key) (enough map[*key]bool) {
	owners := make(map[string][]harness.NodeID)
	for _, k := range s.keys {
		owners[k.name] = s.finalOwners(k, timeline.Forever)
	}
	enough = make(map[*key]bool)
	for _, k := range keys {
		refused := make(map[harness.NodeID]bool)
		for _, r := range k.locals {
			refused[r.inv.Node] = r.outcome != harness.OK && s.states.MayBeDown(r.inv.Node)
		}
		named := owners[k.name]
		k.locals = slices.DeleteFunc(k.locals, func(r *operation) bool {
			return refused[r.inv.Node] || named != nil && !slices.Contains(named, r.inv.Node)
		})
		enough[k] = named == nil && k.currentCopies() >= max(1, s.terms.Replication.N)
	}
	return enough
}

// currentCopies counts the nodes whose last copy is what the last final reads show.
func (k *key) currentCopies() (n int) {
	s := FinalState{Type: Register}.last(k)
	_, last := k.copies()
	for _, local := range last {
		if s.whole && same(local, s.reads[0]) {
			n++
		}
	}
	return n
}

func (k *key) anyCopyRead() bool {
	return slices.ContainsFunc(k.locals, func(r *operation) bool { return r.outcome == harness.OK })
}

// unreadCopy returns a node's last read of its own copy that has failed, or nil.
func (k *key) unreadCopy() (failed *operation) {
	seen := make(map[harness.NodeID]bool)
	for _, r := range slices.Backward(k.locals) {
		if !seen[r.inv.Node] && r.outcome != harness.OK {
			failed = r
		}
		seen[r.inv.Node] = true
	}
	return failed
}

// copies returns each node's first and last read of its own copy, if they succeeded.
func (k *key) copies() (first, last []*operation) {
	byNode := make(map[harness.NodeID][]*operation)
	for _, r := range k.locals {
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
func (k *key) staleCopies() (s state, odd []*operation) {
	if s = (FinalState{Type: Register}).last(k); !s.whole || s.differ {
		return s, nil
	}
	_, last := k.copies()
	return s, beyond(last, s.reads[0])
}

// beyond returns the copies that hold a value which a read does not show.
func beyond(copies []*operation, read *operation) []*operation {
	return slices.DeleteFunc(copies, func(c *operation) bool {
		return !slices.ContainsFunc(c.shown, func(v string) bool {
			return !slices.Contains(read.shown, v)
		})
	})
}

func (s *samples) checkCopies(keys []*key, enough map[*key]bool) harness.Finding {
	found := finding.Collect(finding.Terms{}, replica.StaleReplica)
	var read, late, unread, exempt, spare int
	var failure string
	for _, k := range keys {
		first, last := k.copies()
		read += len(last)
		if r := k.unreadCopy(); r != nil {
			unread++
			failure = cmp.Or(failure, fmt.Sprintf("%s: %q", r.inv.Node, r.done.Error))
		}
		final, odd := k.staleCopies()
		if len(odd) == 0 {
			if final.whole && !final.differ {
				late += len(beyond(first, final.reads[0]))
			}
			continue
		}
		if enough[k] && s.hasLeftovers() {
			exempt++
			continue
		}
		if enough[k] && s.spareCopies {
			spare++
			continue
		}
		found.Add(replica.StaleReplica, len(k.ops), func() harness.Anomaly {
			a := harness.Anomaly{Key: k.name, Ops: append(lines(odd...), lines(final.reads...)...)}
			a.Story = []string{fmt.Sprintf("At the end reads of key %s show %s, "+
				"but the local copy on %s still holds %s (op %d).", k.name, k.describe(final.reads[0]),
				odd[0].inv.Node, k.describe(odd[0]), odd[0].inv.Index)}
			if _, del := k.resurrected(odd[:1]); del != nil {
				a.Ops = append(a.Ops, lines(del)...)
				a.Story = append(a.Story, story.Subject(*del.inv)+
					" removed that value. It can come back once the tombstones have expired.")
			}
			return a
		})
	}
	checked := story.Count(read, "local copy", "local copies")
	var doubts []string
	switch {
	case unread == 0:
	case slices.ContainsFunc(keys, (*key).anyCopyRead):
		doubts = append(doubts, fmt.Sprintf("a local copy of %s could not be read (%s)",
			story.Count(unread, "key", "keys"), failure))
	default: // built-in clients offer get-local even if the store does not support it
		checked += ", because no node answered the call: " + failure
	}
	if late > 0 {
		checked += fmt.Sprintf(", %d of them stale until the final reads had begun", late)
	}
	if spare > 0 {
		doubts = append(doubts, spareDoubt(spare))
	}
	if exempt > 0 {
		checked += fmt.Sprintf("; exempt: %s whose old copy may be on a node that is no owner",
			story.Count(exempt, "key", "keys"))
	}
	f := conclude(found.Among(read), checked, doubts,
		map[string]float64{"copies": float64(read), "repaired_late": float64(late)},
		clause{replica.StaleReplica, "of " + story.Count(len(keys), "key", "keys") +
			" kept a value in a local copy that reads do not show"})
	return f
}

// explainCopies adds to an anomaly what the nodes held before the final reads could cause read
// repair.
func (k *key) explainCopies(a *harness.Anomaly) {
	first, _ := k.copies()
	var held []string
	for _, c := range first {
		held = append(held, fmt.Sprintf("%s held %s", c.inv.Node, k.describe(c)))
	}
	if len(held) > 0 {
		a.Story = append(a.Story, "Before the final reads, "+strings.Join(held, ", ")+".")
	}
}
