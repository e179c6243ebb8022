package property

import (
	"context"
	"slices"
	"sort"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
)

// keepsSiblings reports whether the store orders writes by their causal contexts rather than by
// time. The terms of the reference store name no model, so their Contexts field decides.
func (s *copySamples) keepsSiblings() bool {
	return s.terms.Model.Base() == harness.SiblingsKept || s.terms.Model == "" && s.terms.Contexts
}

// computeCausalOrder finds out what each write of a batch supersedes, in a store with siblings.
func (s *copySamples) computeCausalOrder(ctx context.Context, h []harness.Op) {
	s.causalWritesByIndex = nil
	if !s.keepsSiblings() || s.indexFailed {
		return
	}

	x, err := index.Build(ctx, h)
	if err != nil {
		// Other checkers report the error. Without s.causal, mayReplace assumes that any later
		// write may supersede an earlier write.
		s.indexFailed = true
		return
	}

	s.causalWritesByIndex = make(map[int]*index.Write)
	for _, k := range x.Keys {
		if s.terms.Overwrites {
			k = k.WithOverwrites()
		}
		for i := range k.Writes {
			s.causalWritesByIndex[h[k.Writes[i].Inv].Index] = &k.Writes[i]
		}
	}
}

// mayEarlierWriteWin reports whether, by the given time, an earlier write may have won against a
// later write. Last-write-wins allows that, and so does clock skew in a store without siblings.
func (s *copySamples) mayEarlierWriteWin(at time.Duration) bool {
	return s.terms.Model.Base() == harness.LastWriteWins || !s.keepsSiblings() && s.clocks.WereSkewedBy(at)
}

// mayOverwriteAdds reports whether one version of a set, list or counter may have replaced another.
func (s *copySamples) mayOverwriteAdds(at time.Duration) bool {
	return AllowsAnyWinner(s.terms, Counter) || !s.keepsSiblings() && s.clocks.WereSkewedBy(at)
}

// mayReplace reports whether the write "by" may have replaced the write w on a replica, at or
// before the given time.
func (s *copySamples) mayReplace(by, w *operation, at time.Duration) bool {
	switch {
	case by.inv.Time > at:
		return false
	case !s.keepsSiblings(), (by.isDelete() || s.terms.Overwrites) && len(by.inv.Context) == 0:
		return by.end >= w.inv.Time || s.mayEarlierWriteWin(at) ||
			s.scripts.Overlap(by.inv.Time, by.end) || s.scripts.Overlap(w.inv.Time, w.end)
	}
	if past := s.causalWritesByIndex[by.inv.Index]; past == nil || past.Incomplete {
		return by.inv.Time >= w.inv.Time
	}
	return s.supersedes(by, w)
}

func (s *copySamples) supersedes(replacement, w *operation) bool {
	later, earlier := s.causalWritesByIndex[replacement.inv.Index], s.causalWritesByIndex[w.inv.Index]
	return later != nil && earlier != nil && later.Supersedes(earlier)
}

// mayBeOlderThan reports whether, at the given time, the store may consider w to be older than age.
// Any age is possible across a fault script, which may have set a clock.
func (s *copySamples) mayBeOlderThan(w *operation, age, at time.Duration) bool {
	return at+s.clocks.SkewMax(w.inv.Time, at) >= w.inv.Time+age || s.clocks.Scripts.Overlap(w.inv.Time, at)
}

// mayTombstoneBeCollected reports whether the tombstone of a delete may be gone by a time.
func (s *copySamples) mayTombstoneBeCollected(del *operation, at time.Duration) bool {
	if lifetime := s.terms.TimeLimits.Tombstones; lifetime > 0 {
		return s.mayBeOlderThan(del, lifetime-time.Second, at) // stores count whole seconds
	}
	return s.terms.CollectsTombstones
}

// mayHaveExpired reports whether w, or a write that may have replaced it, may have expired by a
// time. Each replica then drops the value at a time of its own choosing. A nil w stands for any
// write of the key.
func (s *copySamples) mayHaveExpired(k *sampledKey, w *operation, at time.Duration) bool {
	return slices.ContainsFunc(k.expiring, func(put *operation) bool {
		current := w == nil || put == w || s.mayReplace(put, w, at)
		return current && s.mayBeOlderThan(put, put.inv.TTL-s.terms.TTLGranularity, at)
	})
}

// copyHoldsWrite reports whether a copy shows w, or another write that had not ended when w began
// and so may have replaced w. If neither holds nor [copySamples.copyLacksWrite] is true, the copy
// proves nothing.
func (s *copySamples) copyHoldsWrite(k *sampledKey, read, w *operation) bool {
	recent := func(other *operation) bool {
		return other != nil && other.done.Time >= w.inv.Time && other.inv.Time <= read.end
	}
	switch {
	case k.typ == Counter:
		return !k.decremented && k.countIncludesAdd(read, w)
	case k.typ != Register:
		return slices.Contains(read.shown, w.value)
	case isEmptyCopy(read):
		return slices.ContainsFunc(k.deletes, recent)
	}
	return slices.ContainsFunc(read.shown, func(value string) bool { return recent(k.byValue[value]) })
}

// copyLacksWrite reports whether a copy certainly holds neither a write nor one that has replaced
// it.
func (s *copySamples) copyLacksWrite(k *sampledKey, read, w *operation) bool {
	if k.decremented || s.mayHaveExpired(k, w, read.end) {
		return false
	}

	deleted := isEmptyCopy(read) || s.keepsSiblings() && !w.isDelete() ||
		slices.ContainsFunc(read.done.Siblings, func(v harness.Sibling) bool { return v.Tombstone })
	for _, d := range k.deletes {
		// Unless the store claims otherwise, a replica may apply an old delete late.
		replaces := d == w || s.mayReplace(d, w, read.end) || !s.claimsReplication() && d.inv.Time <= read.end
		if replaces && (deleted || s.mayTombstoneBeCollected(d, read.end)) {
			return false
		}
	}

	switch {
	case k.typ != Register && s.mayOverwriteAdds(read.end):
		return isEmptyCopy(read)
	case k.typ == Counter:
		return s.countLacksAdd(k, read, w)
	case k.typ != Register:
		return !slices.Contains(read.shown, w.value)
	case w.isDelete() && s.keepsSiblings():
		return slices.ContainsFunc(read.shown, func(value string) bool {
			source := k.byValue[value]
			return source != nil && source.outcome == harness.OK && s.supersedes(w, source)
		})
	}

	return !slices.ContainsFunc(read.shown, func(value string) bool {
		source := k.byValue[value] // nil: nothing is known about this value
		if source == nil || source == w {
			return true
		}
		overtaken := source.end < w.inv.Time &&
			(s.winsLaterOnSameNode(k, read, w) || s.spareCopies && s.winsOnAnyNode(k, read, w))
		return s.mayReplace(source, w, read.end) && !overtaken
	})
}

// winsLaterOnSameNode reports whether the register value that a read showed is later replaced by w
// on the same node. Whatever the timestamps are, w then wins against that value, so the node cannot
// have had w at the time of the read.
func (s *copySamples) winsLaterOnSameNode(k *sampledKey, read, w *operation) bool {
	n := read.inv.Node
	reads := k.copies[n]
	first := sort.Search(len(reads), func(i int) bool { return reads[i].inv.Index > read.inv.Index })
	i := slices.IndexFunc(reads[first:], func(r *operation) bool { return !showSameValue(r, read) })
	if i < 0 || s.keepsSiblings() || s.terms.MayApplyTwice {
		return false
	}

	next := reads[first+i]
	if s.exemptionForLoss(n, read.inv.Time, next.end) != "" || s.restarts.On(n, read.inv.Time, next.end) != nil ||
		s.mayHaveExpired(k, nil, next.end) {
		return false
	}

	// Another delete may have emptied the copy, or made room for w once that delete's tombstone was
	// gone.
	interferes := func(d *operation) bool {
		return d != w && d.inv.Time <= next.end && (w.isDelete() || s.mayTombstoneBeCollected(d, next.end))
	}
	if slices.ContainsFunc(k.deletes, interferes) {
		return false
	}
	if w.isDelete() {
		return isEmptyCopy(next)
	}
	return slices.Equal(next.shown, []string{w.value})
}

// winsOnAnyNode is like winsLaterOnSameNode, but looks at every node that showed the same value as
// the read. A spare copy (one beyond the N that the store must keep) may never change, so only the
// other nodes can show that its value loses against w.
func (s *copySamples) winsOnAnyNode(k *sampledKey, read, w *operation) bool {
	return slices.ContainsFunc(s.nodes, func(n harness.NodeID) bool {
		other := s.firstReadAfter(k, n, w)
		return other != nil && showSameValue(other, read) && s.winsLaterOnSameNode(k, other, w)
	})
}

// isLostAtEnd reports whether every node has answered the last round of final reads of a key, and
// all the answers lack w.
func (s *copySamples) isLostAtEnd(k *sampledKey, w *operation) bool {
	return len(k.finalRounds) > 0 && s.allReadsLack(k, k.finalRounds[len(k.finalRounds)-1], w)
}

// allReadsLack reports whether the given reads, which were made after the load, have all succeeded
// and all lack w. A count does not identify its adds, so for a counter it is enough that each read
// lacks some add.
func (s *copySamples) allReadsLack(k *sampledKey, reads []*operation, w *operation) bool {
	final := FinalState{Type: k.typ, AnyWinner: AllowsAnyWinner(s.terms, k.typ), MayApplyTwice: s.terms.MayApplyTwice}
	return !slices.ContainsFunc(reads, func(r *operation) bool {
		return r.outcome != harness.OK || k.typ == Counter && final.writesMissingFrom(k.keyHistory, r) == nil ||
			k.typ != Counter && !s.copyLacksWrite(k, r, w)
	})
}
