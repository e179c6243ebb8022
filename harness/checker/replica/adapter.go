package replica

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/history/timeline"
)

// Writes are identified by their position in [index.Key.Writes].
type (
	finalState   = finalstate.Key[index.CopyRead, int]
	missingWrite = finalstate.MissingWrite[index.CopyRead, int]
)

// A causalAdapter orders the writes of a key by their contexts, for package finalstate.
type causalAdapter struct {
	*index.Key
	x *index.Index
}

func classify(k *index.Key, x *index.Index) finalState {
	return finalstate.Classify(causalAdapter{k, x}, k.Rounds)
}

// repairs reports whether the store claims that its replicas converge.
func repairs(x *index.Index) bool {
	return !x.Terms.NeverRepairs && (x.Terms.Forbids == nil || x.Terms.Forbids(finalstate.DivergentKind))
}

func (k causalAdapter) IsWritten() bool {
	return slices.ContainsFunc(k.Writes, func(w index.Write) bool { return w.Effective() })
}

// HasPartialWrite counts all writes, because a sibling may stay behind whatever was written later.
func (k causalAdapter) HasPartialWrite() bool {
	for i := range k.Writes {
		if k.Writes[i].Effective() && k.IsPartial(i) {
			return true
		}
	}
	return false
}

func (k causalAdapter) IsPartial(write int) bool {
	w, acked := &k.Writes[write], timeline.Forever
	if w.Acked() {
		acked = k.Times[w.Done]
	}
	return finalstate.MayBePartial(k.Times[w.Inv], acked, k.x.Terms.RecoveryTime, k.x.AttemptedFaults)
}

// mayStillChange reports whether a write that the key lacks may only be late.
func mayStillChange(k *index.Key, x *index.Index) bool { return x.PendingWork != "" && !k.Stuck() }

func (k causalAdapter) Outcome(r index.CopyRead) finalstate.Outcome {
	o := finalstate.Outcome{ID: int(r.Inv), Node: r.Node, OK: r.Answer != index.None}
	if o.OK {
		o.End = k.Times[r.Done]
	}
	return o
}

func (causalAdapter) AreEqual(a, b index.CopyRead) bool {
	return a.State == b.State && harness.SiblingSet(a.Siblings) == harness.SiblingSet(b.Siblings)
}

// MissingWrites leaves out the writes that were lost with all disks that had them.
func (k causalAdapter) MissingWrites(reads []index.CopyRead) (all []missingWrite) {
	for i := range k.Writes {
		w := &k.Writes[i]
		if !w.Acked() {
			continue
		}
		if from := k.readsWhere(reads, w, absent); len(from) > 0 && !k.IsLostWithDisks(w) {
			isUndoneDelete := k.returnedWrite(w, from) != index.None
			all = append(all, missingWrite{Write: i, From: from, IsUndoneDelete: isUndoneDelete})
		}
	}
	return all
}

// A presence says whether an answer has a write or a successor of it.
type presence int

const (
	present presence = iota
	absent
	undecided // the answer has a successor of unknown origin
)

func (k causalAdapter) presenceOf(w *index.Write, r index.CopyRead) presence {
	switch a := &k.Answers[r.Answer]; {
	case k.returnedWrite(w, []index.CopyRead{r}) != index.None:
		return absent
	case a.Holds(w), w.Tombstone && !w.TombstoneKnown, k.Deleted(w, !k.NoTombstones):
		return present
	case a.Incomplete && k.x.Terms.ThroughNodes && k.Deleted(w, false): // clients need not name tombstones
		return present
	case k.MayHold(a, k.x.Terms.MayApplyTwice)(w):
		return undecided
	}
	return absent
}

func (k causalAdapter) readsWhere(reads []index.CopyRead, w *index.Write, p presence) (found []index.CopyRead) {
	for _, r := range reads {
		if k.presenceOf(w, r) == p {
			found = append(found, r)
		}
	}
	return found
}

// returnedWrite returns a write that the delete w has removed, and that one of the reads shows without
// covering w; otherwise None. An indeterminate write may return if the store may apply it twice.
func (k causalAdapter) returnedWrite(w *index.Write, reads []index.CopyRead) int {
	for _, r := range slices.Backward(reads) {
		a := &k.Answers[r.Answer]
		if !w.Tombstone || a.Holds(w) {
			continue
		}
		for _, s := range k.ObservedWrites(a) {
			if s >= 0 && w.Supersedes(&k.Writes[s]) && (!k.x.Terms.MayApplyTwice || k.Writes[s].Acked()) {
				return int(s)
			}
		}
	}
	return index.None
}

func (k causalAdapter) LateWritesExplain(reads []index.CopyRead) bool {
	for i := 1; i < len(reads); i++ {
		before, after := &k.Answers[reads[i-1].Answer], &k.Answers[reads[i].Answer]
		if !k.AreEqual(reads[i-1], reads[i]) && !k.hasLateWriteBetween(before, after) {
			return false
		}
	}
	return true
}

// hasLateWriteBetween reports whether an indeterminate write may have turned one answer into another.
func (k causalAdapter) hasLateWriteBetween(before, after *index.Answer) (late bool) {
	for i := range k.Writes {
		switch w := &k.Writes[i]; {
		case before.Holds(w) == after.Holds(w):
		case before.Holds(w) && !k.Deleted(w, false):
			return false
		case before.Holds(w), !w.Acked(): // the first: a delete has removed it, and left no tombstone
			late = true
		}
	}
	return late
}
