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

// next returns the dot of the author's next change.
func (a *Author) next() version.Dot {
	a.Made++
	return version.Dot{Actor: a.ID, Counter: a.Made}
}

// knows reports whether a value contains all changes of the author, and at least one.
func knows(s version.Set, a Author) bool { return a.Made > 0 && s.Vector.At(a.ID) == a.Made }

// A kind is the first byte of every encoded value, so that a cart is never decoded as a counter.
type kind byte

const (
	kindSet      kind = 'S'
	kindCart     kind = 'C'
	kindCounter  kind = 'N'
	kindRegister kind = 'R'
)

func (k kind) String() string {
	return map[kind]string{
		kindSet: "set", kindCart: "cart", kindCounter: "counter",
		kindRegister: "register",
	}[k]
}

func encode(k kind, s version.Set) []byte { return append([]byte{byte(k)}, s.Encode()...) }

// decode merges encoded values of one kind. A value of another kind is an error. If it were
// skipped, the next write would erase it.
func decode(k kind, values [][]byte, valid func(version.Version) bool) (joined version.Set,
	err error,
) {
	for _, b := range values {
		if len(b) < 2 || kind(b[0]) != k {
			return version.Set{}, fmt.Errorf("value of %d bytes is not a %v: %w", len(b), k,
				store.ErrInvalid)
		}
		s, err := version.DecodeSet(b[1:])
		if err != nil {
			return version.Set{}, fmt.Errorf("%v: %w", k, err)
		}
		if slices.ContainsFunc(s.Versions, func(v version.Version) bool {
			return v.Tombstone || !valid(v)
		}) {
			return version.Set{}, fmt.Errorf("%v with an invalid part: %w", k,
				store.ErrCorrupt)
		}
		joined = version.Merge(joined, s)
	}
	return joined, nil
}

// without returns s without the versions for which drop is true. Their dots stay in the vector, so
// a merge does not bring them back.
func without(s version.Set, drop func(version.Version) bool) version.Set {
	return version.Set{Vector: s.Vector, Versions: slices.DeleteFunc(slices.Clone(s.Versions),
		drop)}
}

func among(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, n := range names {
		set[n] = true
	}
	return set
}
