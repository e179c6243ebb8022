package crdt

import (
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/version"
)

// An Author identifies one source of changes to one value. An author must know all of its own
// changes: it may change a value only if the value contains them ([Set.Knows]). After a write
// whose outcome is unknown use a new author. Every author that has added something costs each copy
// about 20 bytes for ever.
type Author struct {
	ID   version.Actor // choose at random, with at least 64 random bits
	Made uint64        // changes made so far
}

// nextDot returns the dot of the author's next change.
func (a *Author) nextDot() version.Dot {
	a.Made++
	return version.Dot{Actor: a.ID, Counter: a.Made}
}

// hasAllChanges reports whether a value contains all changes of the author, and at least one.
func hasAllChanges(s version.Set, a Author) bool { return a.Made > 0 && s.Vector.At(a.ID) == a.Made }

// A typeTag is the first byte of every encoded value, so that a cart is never decoded as a counter.
type typeTag byte

const (
	kindSet      typeTag = 'S'
	kindCart     typeTag = 'C'
	kindCounter  typeTag = 'N'
	kindRegister typeTag = 'R'
)

func (t typeTag) String() string {
	return map[typeTag]string{kindSet: "set", kindCart: "cart", kindCounter: "counter", kindRegister: "register"}[t]
}

func encode(t typeTag, s version.Set) []byte { return append([]byte{byte(t)}, s.Encode()...) }

// decodeAndMerge merges encoded values of one kind. A value of another kind is an error. If it were
// skipped, the next write would erase it.
func decodeAndMerge(t typeTag, values [][]byte, valid func(version.Version) bool) (joined version.Set, err error) {
	for _, b := range values {
		if len(b) < 2 || typeTag(b[0]) != t {
			return version.Set{}, fmt.Errorf("value of %d bytes is not a %v: %w", len(b), t, store.ErrInvalid)
		}
		s, err := version.DecodeSet(b[1:])
		if err != nil {
			return version.Set{}, fmt.Errorf("%v: %w", t, err)
		}
		if slices.ContainsFunc(s.Versions, func(v version.Version) bool { return v.Tombstone || !valid(v) }) {
			return version.Set{}, fmt.Errorf("%v with an invalid part: %w", t, store.ErrCorrupt)
		}
		joined = version.Merge(joined, s)
	}
	return joined, nil
}

// withoutVersions returns s without the versions for which drop is true. Their dots stay in the
// vector, so a merge does not bring them back.
func withoutVersions(s version.Set, drop func(version.Version) bool) version.Set {
	return version.Set{Vector: s.Vector, Versions: slices.DeleteFunc(slices.Clone(s.Versions), drop)}
}

func stringSet(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, n := range names {
		set[n] = true
	}
	return set
}
