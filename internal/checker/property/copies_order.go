package property

import (
	"context"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
)

// keepsSiblings reports whether contexts order the writes, and not time. The terms of the reference
// store name no model.
func (s *samples) keepsSiblings() bool {
	return s.terms.Promise.Base() == harness.SiblingsKept ||
		s.terms.Promise == "" && s.terms.Contexts
}

// linkContexts finds out what each write supersedes, in a store with siblings.
func (s *samples) linkContexts(ctx context.Context, h []harness.Op) {
	if !s.keepsSiblings() {
		return
	}
	x, err := index.Build(ctx, h)
	if err != nil {
		return // other checkers report it, and any later write may then supersede an earlier one
	}
	s.causal = make(map[int]*index.Write)
	for _, k := range x.Keys {
		for i := range k.Writes {
			s.causal[h[k.Writes[i].Inv].Index] = &k.Writes[i]
		}
	}
}

// anyWinner reports whether an earlier write may have won against a later one by a time.
func (s *samples) anyWinner(at time.Duration) bool {
	return s.terms.Promise.Base() == harness.LastWriteWins || !s.keepsSiblings() && s.skewed(at)
}

// mayReplace reports whether the write by may have replaced w on a replica, by a time.
func (s *samples) mayReplace(by, w *operation, at time.Duration) bool {
	switch {
	case by.inv.Time > at:
		return false
	case !s.keepsSiblings(), by.isDelete() && len(by.inv.Context) == 0:
		return by.end >= w.inv.Time || s.anyWinner(at)
	}
	if past := s.causal[by.inv.Index]; past == nil || past.Incomplete {
		return by.inv.Time >= w.inv.Time
	}
	return s.supersedes(by, w)
}

func (s *samples) supersedes(by, w *operation) bool {
	later, earlier := s.causal[by.inv.Index], s.causal[w.inv.Index]
	return later != nil && earlier != nil && later.Supersedes(earlier)
}

// mayBeCollected reports whether the tombstone of a delete may be gone by a time.
func (s *samples) mayBeCollected(del *operation, at time.Duration) bool {
	if lifetime := s.terms.Pace.Tombstones; lifetime > 0 {
		return at >= del.inv.Time+lifetime-time.Second || s.skewed(at) // stores count whole seconds
	}
	return s.terms.Collects
}

// mayHaveExpired reports whether a value of the key may have expired by a time. Each replica then
// drops it when it likes, so its copies prove nothing any more.
func (s *samples) mayHaveExpired(k *sampledKey, at time.Duration) bool {
	return slices.ContainsFunc(k.expiring, func(w *operation) bool {
		return at >= w.inv.Time+w.inv.TTL-s.terms.TTLGranularity || s.skewed(at)
	})
}

// lacks reports whether a copy certainly holds neither a write nor one that has replaced it.
func (s *samples) lacks(k *sampledKey, read, w *operation) bool {
	if s.mayHaveExpired(k, read.end) {
		return false
	}
	deleted := isEmptyCopy(read) || s.keepsSiblings() && !w.isDelete() ||
		slices.ContainsFunc(read.done.Siblings, func(v harness.Sibling) bool { return v.Tombstone })
	for _, d := range k.deletes {
		// Unless the store claims otherwise, a replica may apply an old delete late.
		replaces := d == w || s.mayReplace(d, w, read.end) ||
			!s.claimsReplication() && d.inv.Time <= read.end
		if replaces && (deleted || s.mayBeCollected(d, read.end)) {
			return false
		}
	}
	switch {
	case s.anyWinner(read.end):
		return isEmptyCopy(read)
	case k.typ == Counter:
		return read.number < w.number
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
		return source == nil || source == w || s.mayReplace(source, w, read.end)
	})
}
