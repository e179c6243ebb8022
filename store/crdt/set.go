package crdt

import (
	"slices"

	"cartwheel/store/version"
)

// A Set is a set of strings (an observed-remove set). A removal removes only the adds that its
// copy contained, so a concurrent add survives. The zero Set is empty.
type Set struct{ s version.Set }

// DecodeSet merges encoded sets. Without arguments it returns the empty set. The error wraps
// store.ErrInvalid if a value is not a set, and store.ErrCorrupt if it is damaged.
func DecodeSet(values ...[]byte) (Set, error) {
	s, err := decodeAndMerge(kindSet, values, func(version.Version) bool { return true })
	return Set{s}, err
}

// Encode returns the canonical bytes: equal sets have equal bytes.
func (s Set) Encode() []byte { return encode(kindSet, s.s) }

// Merge joins two copies.
func (s Set) Merge(t Set) Set { return Set{version.Merge(s.s, t.s)} }

// Knows reports whether the author may change this copy; see [Author].
func (s Set) Knows(a Author) bool { return hasAllChanges(s.s, a) }

// Add returns s with the elements.
func (s Set) Add(author *Author, elements ...string) Set {
	// the new add replaces earlier ones, so that the size depends only on the number of elements
	s = s.Remove(elements...)
	for _, e := range elements {
		s.s = s.s.Put(nil, version.Version{Dot: author.nextDot(), Value: []byte(e)})
	}
	return s
}

// Remove returns s without the elements. It needs no author.
func (s Set) Remove(elements ...string) Set {
	gone := stringSet(elements)
	return Set{withoutVersions(s.s, func(v version.Version) bool { return gone[string(v.Value)] })}
}

// Clear returns the set without elements. It keeps the version vector, so that a merge does not
// bring them back.
func (s Set) Clear() Set { return Set{version.Set{Vector: s.s.Vector}} }

// Has reports whether an element is in the set.
func (s Set) Has(element string) bool {
	return slices.ContainsFunc(s.s.Versions, func(v version.Version) bool {
		return string(v.Value) == element
	})
}

// Elements returns the elements, sorted, each once.
func (s Set) Elements() []string {
	var out []string
	for _, v := range s.s.Versions {
		out = append(out, string(v.Value))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
