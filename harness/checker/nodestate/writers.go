package nodestate

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// WriteOutcomes describes how each node answered the writes of the load.
type WriteOutcomes struct {
	history         *batch.History
	writes          batch.Requests
	last, lastAcked map[harness.NodeID]batch.Request // in the order of invocations
	faults          timeline.Faults
	faultTimes      batch.Intervals
}

// NewWriteOutcomes returns the writers of a history. It ignores conditional writes whose condition
// was false, because even a read-only node can give that answer.
func NewWriteOutcomes(h *batch.History) WriteOutcomes {
	w := WriteOutcomes{
		history: h, writes: writesOf(h), faults: timeline.Attempts(h.Shared()),
		last: make(map[harness.NodeID]batch.Request), lastAcked: make(map[harness.NodeID]batch.Request),
	}
	for _, f := range w.faults {
		w.faultTimes.Add(f.Begun, f.Healed)
	}

	for r := range w.writes.All() {
		w.last[r.Inv.Node] = r
		if isAcknowledged(r) {
			w.lastAcked[r.Inv.Node] = r
		}
	}
	return w
}

func writesOf(h *batch.History) batch.Requests {
	return h.Requests().Ended().Where(func(r batch.Request) bool {
		return r.Inv.Changes && (isAcknowledged(r) || !r.Served())
	})
}

func isAcknowledged(r batch.Request) bool { return r.Done.Kind == harness.OK }

// Nodes returns the nodes that were sent a write, sorted.
func (w WriteOutcomes) Nodes() []harness.NodeID { return slices.Sorted(maps.Keys(w.last)) }

// All returns the writes of all nodes.
func (w WriteOutcomes) All() iter.Seq[batch.Request] { return w.writes.All() }

// WritesThrough returns the writes that were sent to a node.
func (w WriteOutcomes) WritesThrough(n harness.NodeID) batch.Requests {
	return w.writes.Where(func(r batch.Request) bool { return r.Inv.Node == n })
}

// HasAcknowledgedWrite reports whether a node has acknowledged any write.
func (w WriteOutcomes) HasAcknowledgedWrite(n harness.NodeID) bool {
	_, wrote := w.lastAcked[n]
	return wrote
}

// FailedSinceLastAck returns the writes of a node after the last one that it acknowledged.
func (w WriteOutcomes) FailedSinceLastAck(n harness.NodeID) batch.Requests {
	if !w.HasAcknowledgedWrite(n) {
		return w.WritesThrough(n)
	}
	return w.WritesThrough(n).Since(w.lastAcked[n].Inv.Time).Where(w.IsAfterLastAck)
}

// IsAfterLastAck takes a write through a node that has acknowledged some write, and reports whether
// it began after the last of those.
func (w WriteOutcomes) IsAfterLastAck(r batch.Request) bool {
	return r.Inv.Index > w.lastAcked[r.Inv.Node].Inv.Index
}

// LastAcknowledged returns the invocation of each node's last acknowledged write.
func (w WriteOutcomes) LastAcknowledged() (writes []harness.Op) {
	for _, n := range w.Nodes() {
		if w.HasAcknowledgedWrite(n) {
			writes = append(writes, w.history.Invocation(w.lastAcked[n]))
		}
	}
	return writes
}

// HasOverwrittenValue reports whether the store has acknowledged two writes of a key whose value
// cannot have been deleted or have expired.
func (w WriteOutcomes) HasOverwrittenValue() bool {
	for lines := range w.history.Batches() {
		acked, mayBeRemoved := make(map[string]int), make(map[string]bool)
		for r := range batch.Of(lines).Requests().All() {
			switch {
			case r.Inv.F == harness.Delete || r.Inv.HasTTL:
				mayBeRemoved[r.Inv.Key] = true
			case isAcknowledged(r) && (r.Inv.F == harness.Put || r.Inv.F == harness.CAS):
				acked[r.Inv.Key]++
			}
		}

		for key, writes := range acked {
			if writes > 1 && !mayBeRemoved[key] {
				return true
			}
		}
	}
	return false
}

// NodesAckingSince returns the nodes whose last write was sent at or after a time, and
// acknowledged.
func (w WriteOutcomes) NodesAckingSince(at time.Duration) []harness.NodeID {
	return slices.DeleteFunc(w.Nodes(), func(n harness.NodeID) bool {
		last := w.last[n]
		return !isAcknowledged(last) || last.Inv.Time < at
	})
}

// LastHealTime returns when the last fault was healed, or 0 if there was no fault.
func (w WriteOutcomes) LastHealTime() time.Duration { return w.faults.LastHeal() }

// IsOutsideFaults reports whether no fault was active during a write.
func (w WriteOutcomes) IsOutsideFaults(r batch.Request) bool { return !w.faultTimes.Overlap(r) }

// followerFailedWritesMin is how many writes a node must fail from the start to be taken for a
// follower.
const followerFailedWritesMin = 3

// MustAcceptWrites reports whether node n must accept writes at the end of the run. writing lists
// the other nodes that accept writes then. A follower may refuse writes, and so may a former leader
// whose role has moved to another node.
//
// The roles are inferred only from the time before the first fault and before n's final series of
// failed writes. Later there may be two leaders, which would make a store with a leader look
// leaderless.
func (w WriteOutcomes) MustAcceptWrites(n harness.NodeID, writing []harness.NodeID) bool {
	if !w.HasAcknowledgedWrite(n) || len(writing) == 0 {
		return w.HasAcknowledgedWrite(n)
	}

	until := w.faults.FirstBegun()
	if failed, found := w.FailedSinceLastAck(n).First(); found {
		until = min(until, failed.Inv.Time)
	}

	earlyWriters := 0
	for _, m := range append(slices.Clip(writing), n) {
		took, failed := w.countOutcomes(m, until)
		refusedAtFirst := failed >= followerFailedWritesMin && w.failedFirstWrites(m)
		if refusedAtFirst || failed > 0 && failed >= took { // m was a follower
			return false
		}
		if took > 0 {
			earlyWriters++
		}
	}
	return earlyWriters > 1 || len(writing) > 1
}

func (w WriteOutcomes) failedFirstWrites(n harness.NodeID) bool {
	failed := 0
	for r := range w.WritesThrough(n).All() {
		if isAcknowledged(r) || failed == followerFailedWritesMin {
			break
		}
		failed++
	}
	return failed == followerFailedWritesMin
}

// countOutcomes counts the writes of a node that had ended by a time.
func (w WriteOutcomes) countOutcomes(n harness.NodeID, until time.Duration) (accepted, failed int) {
	for r := range w.WritesThrough(n).Between(0, until).All() {
		if isAcknowledged(r) {
			accepted++
		} else {
			failed++
		}
	}
	return accepted, failed
}

// TrailingTimeoutsByKey finds the keys whose last writes through a node have timed out, and returns
// these writes, grouped by key. Keys whose last timeout no fault explains come first; otherwise
// keys with more timeouts come first. A key is left out if only other nodes accept its writes,
// because each key may have its own leader.
func (w WriteOutcomes) TrailingTimeoutsByKey(n harness.NodeID) (byKey [][]batch.Request) {
	timeouts, sent := make(map[string][]batch.Request), 0
	for r := range w.WritesThrough(n).All() {
		sent++
		if r.Inv.Key != "" && RequestTimedOut(r) {
			timeouts[r.Inv.Key] = append(timeouts[r.Inv.Key], r)
		} else {
			delete(timeouts, r.Inv.Key)
		}
	}
	if len(timeouts) == 0 {
		return nil
	}

	ackedHere, ackedLater := make(map[string]bool), make(map[string]bool)
	for r := range w.writes.Where(isAcknowledged).All() {
		if key := r.Inv.Key; timeouts[key] != nil {
			ackedHere[key] = ackedHere[key] || r.Inv.Node == n
			ackedLater[key] = ackedLater[key] || r.Inv.Time >= timeouts[key][0].Done.Time
		}
	}
	for _, key := range slices.Sorted(maps.Keys(timeouts)) {
		if ackedHere[key] || !ackedLater[key] {
			byKey = append(byKey, timeouts[key])
		}
	}

	suspicion := func(ofKey []batch.Request) int {
		if w.IsOutsideFaults(ofKey[len(ofKey)-1]) {
			return sent + len(ofKey)
		}
		return len(ofKey)
	}
	slices.SortStableFunc(byKey, func(a, b []batch.Request) int { return cmp.Compare(suspicion(b), suspicion(a)) })
	return byKey
}

// RefusedLastWrites returns the last write of each key, if that write failed without a timeout.
// Custom functions are left out, because a store may rightly refuse to repeat them. Kinds of write
// that never succeeded for any key are left out too.
func (w WriteOutcomes) RefusedLastWrites() batch.Requests {
	works, hasRefusals := make(map[string]bool), false
	isRefusal := func(r batch.Request) bool { return !isAcknowledged(r) && !RequestTimedOut(r) && !r.Inv.IsCustom }
	for r := range w.writes.All() {
		works[r.Inv.Function] = works[r.Inv.Function] || isAcknowledged(r)
		hasRefusals = hasRefusals || isRefusal(r)
	}
	if !hasRefusals {
		return batch.Requests{}
	}

	var indexes []int // of invocations; a store with followers may refuse millions of keys
	for lines := range w.history.Batches() {
		seen := make(map[string]bool)
		for r := range writesOf(batch.Of(lines)).Backward() {
			if !seen[r.Inv.Key] && isRefusal(r) && works[r.Inv.Function] {
				indexes = append(indexes, r.Inv.Index)
			}
			seen[r.Inv.Key] = true
		}
	}

	slices.Sort(indexes)
	return w.writes.Where(func(r batch.Request) bool {
		_, found := slices.BinarySearch(indexes, r.Inv.Index)
		return found
	})
}

// FirstRefused returns the invocations of up to n of the [WriteOutcomes.RefusedLastWrites] writes.
// Writes that no fault explains come first; otherwise they are sorted by key.
func (w WriteOutcomes) FirstRefused(n int) (writes []harness.Op) {
	first := make(map[bool][]batch.Request) // by whether they are undisturbed
	for r := range w.RefusedLastWrites().All() {
		list := append(first[w.IsOutsideFaults(r)], r)
		slices.SortFunc(list, func(a, b batch.Request) int { return cmp.Compare(a.Inv.Key, b.Inv.Key) })
		first[w.IsOutsideFaults(r)] = list[:min(len(list), n)]
	}

	both := slices.Concat(first[true], first[false])
	for _, r := range both[:min(len(both), n)] {
		writes = append(writes, w.history.Invocation(r))
	}
	return writes
}

// TemplateWriteForNewKeys returns an acknowledged write of a history that would also be valid for a
// new key. It prefers a put, which a delete can undo, and then any write without a condition.
// Workloads that have only transactions or custom functions have no such write.
func TemplateWriteForNewKeys(h []harness.Op) (write harness.Op, found bool) {
	for _, op := range h {
		plain := op.F == harness.Put || op.F == harness.Add || op.F == harness.Append
		if op.Process < 0 || op.Kind != harness.OK || !plain && (found || op.Action != harness.PutIfAbsent) {
			continue
		}
		write, found = harness.Op{
			F: op.F, Key: op.Key, Value: op.Value, Action: op.Action, Element: op.Element,
			Request: op.Request,
		}, true
		if op.F == harness.Put {
			break
		}
	}
	return write, found
}
