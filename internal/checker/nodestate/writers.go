package nodestate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/calls"
)

// Writers describes how each node answered the writes of the load.
type Writers struct {
	writes map[harness.NodeID][]calls.Call // in the order of their invocations
	faults []timeline.Window
}

// WritersOf returns the writers of a history. It ignores conditional writes whose condition was
// false, because even a read-only node can give that answer.
func WritersOf(h []harness.Op) Writers {
	w := Writers{make(map[harness.NodeID][]calls.Call), timeline.Attempts(h)}
	for _, c := range calls.Requests(h) {
		if c.Inv.Changes() && (acknowledged(c) || !c.Served()) {
			w.writes[c.Inv.Node] = append(w.writes[c.Inv.Node], c)
		}
	}
	return w
}

func acknowledged(c calls.Call) bool { return c.Done.Kind == harness.OK }

// Nodes returns the nodes that were sent a write, sorted.
func (w Writers) Nodes() []harness.NodeID { return slices.Sorted(maps.Keys(w.writes)) }

// Through returns the writes that were sent to a node. The caller must not change them.
func (w Writers) Through(n harness.NodeID) []calls.Call { return w.writes[n] }

// Wrote reports whether a node has acknowledged any write.
func (w Writers) Wrote(n harness.NodeID) bool {
	return slices.ContainsFunc(w.writes[n], acknowledged)
}

// Failed returns the writes of a node after the last one that it acknowledged.
func (w Writers) Failed(n harness.NodeID) []calls.Call {
	for i, c := range slices.Backward(w.writes[n]) {
		if acknowledged(c) {
			return w.writes[n][i+1:]
		}
	}
	return w.writes[n]
}

// LastAcknowledged returns the invocation of each node's last acknowledged write.
func (w Writers) LastAcknowledged() (writes []harness.Op) {
	for _, n := range w.Nodes() {
		if i := len(w.writes[n]) - len(w.Failed(n)) - 1; i >= 0 {
			writes = append(writes, *w.writes[n][i].Inv)
		}
	}
	return writes
}

// WritingSince returns the nodes whose last write was sent at or after a time, and acknowledged.
func (w Writers) WritingSince(at time.Duration) []harness.NodeID {
	return slices.DeleteFunc(w.Nodes(), func(n harness.NodeID) bool {
		last := w.writes[n][len(w.writes[n])-1]
		return !acknowledged(last) || last.Inv.Time < at
	})
}

// Healed returns when the last fault was healed, or 0 if there was no fault.
func (w Writers) Healed() (at time.Duration) {
	for _, f := range w.faults {
		at = max(at, f.Healed)
	}
	return at
}

// Undisturbed reports whether no fault was active during a write.
func (w Writers) Undisturbed(c calls.Call) bool {
	return !slices.ContainsFunc(w.faults, func(f timeline.Window) bool {
		return f.Begun <= c.Done.Time && c.Inv.Time <= f.Healed
	})
}

// firstWrites is how many writes a node must fail from the start to be taken for a follower.
const firstWrites = 3

// MustWrite reports whether node n must accept writes at the end of the run. writing lists the
// other nodes that accept writes then. A follower may refuse writes, and so may a former leader
// whose role has moved to another node.
//
// The roles are inferred only from the time before the first fault and before n's final series of
// failed writes. Later there may be two leaders, which would make a store with a leader look
// leaderless.
func (w Writers) MustWrite(n harness.NodeID, writing []harness.NodeID) bool {
	if !w.Wrote(n) || len(writing) == 0 {
		return w.Wrote(n)
	}
	until := timeline.Forever
	if failed := w.Failed(n); len(failed) > 0 {
		until = failed[0].Inv.Time
	}
	if len(w.faults) > 0 {
		until = min(until, w.faults[0].Begun)
	}
	earlyWriters := 0
	for _, m := range append(slices.Clip(writing), n) {
		took, failed := w.outcomes(m, until)
		refusedAtFirst := failed >= firstWrites &&
			!slices.ContainsFunc(w.writes[m][:firstWrites], acknowledged)
		if refusedAtFirst || failed > 0 && failed >= took { // m was a follower
			return false
		}
		if took > 0 {
			earlyWriters++
		}
	}
	return earlyWriters > 1 || len(writing) > 1
}

// outcomes counts the writes of a node that had ended by a time.
func (w Writers) outcomes(n harness.NodeID, until time.Duration) (took, failed int) {
	for _, c := range w.writes[n] {
		switch {
		case c.Done.Time > until:
		case acknowledged(c):
			took++
		default:
			failed++
		}
	}
	return took, failed
}

// Unanswered finds the keys whose last writes through a node have timed out, and returns these
// writes, grouped by key. Keys whose last timeout no fault explains come first; otherwise keys with
// more timeouts come first. A key is left out if only other nodes accept its writes, because each
// key may have its own leader.
func (w Writers) Unanswered(n harness.NodeID) (byKey [][]calls.Call) {
	lastAcked := make(map[string]time.Duration)
	for _, writes := range w.writes {
		for _, c := range writes {
			if acknowledged(c) {
				lastAcked[c.Inv.Key] = max(lastAcked[c.Inv.Key], c.Inv.Time)
			}
		}
	}
	for key, writes := range calls.ByKey(w.writes[n]) {
		from := len(writes)
		for from > 0 && TimedOut(*writes[from-1].Done, writes[from-1].Latency()) {
			from--
		}
		if key != "" && from < len(writes) &&
			(slices.ContainsFunc(writes, acknowledged) || lastAcked[key] < writes[from].Done.Time) {
			byKey = append(byKey, writes[from:])
		}
	}
	suspicion := func(timeouts []calls.Call) int {
		if w.Undisturbed(timeouts[len(timeouts)-1]) {
			return len(w.writes[n]) + len(timeouts)
		}
		return len(timeouts)
	}
	slices.SortStableFunc(byKey, func(a, b []calls.Call) int {
		return cmp.Compare(suspicion(b), suspicion(a))
	})
	return byKey
}

// Refused returns the last write of each key, if that write failed without a timeout. Writes that
// no fault explains come first. Custom functions are left out, because a store may rightly refuse
// to repeat them. Kinds of write that never succeeded for any key are left out too.
func (w Writers) Refused() []calls.Call {
	var all, undisturbed, disturbed []calls.Call
	for _, n := range w.Nodes() {
		all = append(all, w.writes[n]...)
	}
	works := make(map[string]bool)
	for _, c := range all {
		works[c.Function()] = works[c.Function()] || acknowledged(c)
	}
	for _, writes := range calls.ByKey(all) {
		last := slices.MaxFunc(writes, func(a, b calls.Call) int {
			return cmp.Compare(a.Inv.Index, b.Inv.Index)
		})
		switch {
		case acknowledged(last), TimedOut(*last.Done, last.Latency()):
		case last.Inv.IsCustom(), !works[last.Function()]:
		case w.Undisturbed(last):
			undisturbed = append(undisturbed, last)
		default:
			disturbed = append(disturbed, last)
		}
	}
	return append(undisturbed, disturbed...)
}

// WriteForNewKeys returns an acknowledged write of a history that would also be valid for a new
// key. It prefers a write without a condition. Workloads that have only transactions or custom
// functions have no such write.
func WriteForNewKeys(h []harness.Op) (write harness.Op, found bool) {
	for _, op := range h {
		plain := op.F == harness.Put || op.F == harness.Add || op.F == harness.Append
		if op.Process < 0 || op.Kind != harness.OK || !plain && op.Action != harness.PutIfAbsent {
			continue
		}
		write, found = harness.Op{
			F: op.F, Key: op.Key, Value: op.Value, Action: op.Action, Element: op.Element,
			Request: op.Request,
		}, true
		if plain {
			break
		}
	}
	return write, found
}
