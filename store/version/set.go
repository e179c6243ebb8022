package version

import (
	"bytes"
	"cmp"
	"slices"

	"cartwheel/store"
)

// A Version is one value of a key, or a tombstone.
type Version struct {
	Dot       Dot
	Value     []byte // nil when Tombstone
	Tombstone bool
	WriteID   store.WriteID // the put that created it; a retried put can create several versions
	Stamp     int64         // coordinator's clock, Unix nanoseconds; only last-write-wins uses it
	Expires   int64         // when it becomes a tombstone, Unix nanoseconds; 0: never
}

// deletedOrExpiresAt returns the time at which the version was deleted or expires. ok is false for
// a value that never expires.
func (v Version) deletedOrExpiresAt() (since int64, ok bool) {
	if v.Tombstone {
		return v.Stamp, true
	}
	return v.Expires, v.Expires != 0
}

func (v Version) compare(w Version) int {
	flag := func(b bool) int {
		if b {
			return 1
		}
		return 0
	}
	return cmp.Or(
		cmp.Compare(flag(v.Tombstone), flag(w.Tombstone)),
		bytes.Compare(v.WriteID[:], w.WriteID[:]),
		cmp.Compare(v.Stamp, w.Stamp),
		bytes.Compare(v.Value, w.Value),
		cmp.Compare(v.Expires, w.Expires),
	)
}

// A Set is what one replica knows about one key. The zero Set means that it knows nothing.
type Set struct {
	Vector   Vector    // all known events: those of Versions and those they supersede
	Versions []Version // sorted by dot; all covered by Vector
}

// IsZero reports whether nothing is known about the key.
func (s Set) IsZero() bool { return len(s.Vector) == 0 }

// Put returns s with the new version v. past is the vector that the client had seen: v supersedes
// the versions that past covers, and the others stay as siblings.
//
// The caller must use each dot only once, and only while it holds every earlier event of the dot's
// actor for this key (see [Actor]).
func (s Set) Put(past Vector, v Version) Set {
	out := Set{Vector: s.Vector.Join(past).With(v.Dot)}
	for _, old := range s.Versions {
		if !past.Covers(old.Dot) {
			out.Versions = append(out.Versions, old)
		}
	}
	out.Versions = append(out.Versions, v)
	slices.SortFunc(out.Versions, func(a, b Version) int { return a.Dot.compare(b.Dot) })
	return out
}

// Merge joins two copies of a key. A version stays if both copies have it, or if only one has it
// and the other's vector does not cover its dot.
//
// If the copies hold different versions under one dot, a node has used the dot twice. Merge then
// keeps the greater version, so that replicas at least agree.
func Merge(a, b Set) Set {
	out := Set{Vector: a.Vector.Join(b.Vector)}
	x, y := a.Versions, b.Versions
	for len(x) > 0 || len(y) > 0 {
		switch c := compareFirstDots(x, y); {
		case c < 0:
			if !b.Vector.Covers(x[0].Dot) {
				out.Versions = append(out.Versions, x[0])
			}
			x = x[1:]
		case c > 0:
			if !a.Vector.Covers(y[0].Dot) {
				out.Versions = append(out.Versions, y[0])
			}
			y = y[1:]
		default:
			keep := x[0]
			if keep.compare(y[0]) < 0 {
				keep = y[0]
			}
			out.Versions = append(out.Versions, keep)
			x, y = x[1:], y[1:]
		}
	}
	return out
}

func compareFirstDots(x, y []Version) int {
	switch {
	case len(x) == 0:
		return 1
	case len(y) == 0:
		return -1
	}
	return x[0].Dot.compare(y[0].Dot)
}

// hasVersionBy reports whether the actor created one of the versions.
func (s Set) hasVersionBy(a Actor) bool {
	return slices.ContainsFunc(s.Versions, func(v Version) bool { return v.Dot.Actor == a })
}

// Prune removes entries from the vector of s and returns them. It removes an entry if entries has
// the same counter for that actor and no version in s was made by it.
//
// Without the entry, old versions of that actor would look new. So the caller must know that no
// node holds any. A client's context that still has the entry does no harm.
func (s Set) Prune(entries Vector) (out Set, pruned Vector) {
	out = Set{Versions: s.Versions}
	for _, d := range s.Vector {
		if entries.At(d.Actor) == d.Counter && !s.hasVersionBy(d.Actor) {
			pruned = append(pruned, d)
		} else {
			out.Vector = append(out.Vector, d)
		}
	}
	return out, pruned
}

// Equal reports whether two copies are identical.
func (s Set) Equal(t Set) bool {
	return s.Vector.Equal(t.Vector) &&
		slices.EqualFunc(s.Versions, t.Versions, func(a, b Version) bool { return a.Dot == b.Dot && a.compare(b) == 0 })
}

// Siblings returns what a reader sees: one sibling for each write, in the order of dots. A retried
// put can leave several versions with the same write id, of which only the first is returned.
// Merge keeps them all, because its result would otherwise depend on the order of merges.
func (s Set) Siblings() []store.Sibling {
	var out []store.Sibling
	seen := map[store.WriteID]bool{}
	for _, v := range s.Versions {
		if !v.WriteID.IsZero() && seen[v.WriteID] {
			continue
		}
		seen[v.WriteID] = true
		out = append(out, store.Sibling{Value: v.Value, Tombstone: v.Tombstone, WriteID: v.WriteID})
	}
	return out
}

// LastWritten returns what a reader of a last-write-wins bucket sees: the version with the latest
// timestamp. If timestamps are equal the greater dot wins, so that all replicas choose the same
// version.
func (s Set) LastWritten() []store.Sibling {
	if len(s.Versions) == 0 {
		return nil
	}
	last := slices.MaxFunc(s.Versions, func(a, b Version) int {
		return cmp.Or(cmp.Compare(a.Stamp, b.Stamp), a.Dot.compare(b.Dot))
	})
	return []store.Sibling{{Value: last.Value, Tombstone: last.Tombstone, WriteID: last.WriteID}}
}

// At returns s as of a time in Unix nanoseconds, with expired versions turned into tombstones. The
// state that nodes store and compare does not change with time, so use the result only to answer
// readers.
func (s Set) At(now int64) Set {
	expired := func(v Version) bool { return v.Expires != 0 && v.Expires <= now }
	if !slices.ContainsFunc(s.Versions, expired) {
		return s
	}
	s.Versions = slices.Clone(s.Versions)
	for i, v := range s.Versions {
		if expired(v) {
			s.Versions[i].Value, s.Versions[i].Tombstone = nil, true
		}
	}
	return s
}

// Dead reports whether every version was deleted or had expired by the given time in Unix
// nanoseconds. It is false for a set without versions.
func (s Set) Dead(since int64) bool {
	return len(s.Versions) > 0 && !slices.ContainsFunc(s.Versions, func(v Version) bool {
		at, ok := v.deletedOrExpiresAt()
		return !ok || at > since
	})
}

// HasWrite reports whether the set has a version of this put.
func (s Set) HasWrite(id store.WriteID) bool {
	return !id.IsZero() && slices.ContainsFunc(s.Versions, func(v Version) bool { return v.WriteID == id })
}
