package merkle

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"

	"cartwheel/store"
)

// Format identifies how sums are computed. Change it whenever the choice of segments, the hash of
// a state or the combination of sums changes.
const Format = 1

// Fanout is the number of children of the root and of each group. Segments is the number of
// segments.
const (
	Fanout   = 64
	Segments = Fanout * Fanout
)

// A Sum is a hash. The zero Sum means that there are no keys.
type Sum [16]byte

// IsZero reports whether the sum is of no keys.
func (s Sum) IsZero() bool { return s == Sum{} }

func (s *Sum) xor(t Sum) {
	for i := range s {
		s[i] ^= t[i]
	}
}

// A Segment is a part of a tree, from 0 to Segments-1.
type Segment uint16

// SegmentOf returns the segment of a key. It uses another hash than the one that selects the
// partition.
func SegmentOf(key store.Key) Segment {
	sum := sha256.Sum256([]byte(key))
	return Segment(binary.BigEndian.Uint16(sum[:]) % Segments)
}

// Group returns the group of a segment, from 0 to Fanout-1.
func (s Segment) Group() int { return int(s) / Fanout }

// Sums are the sums of all children of one node of a tree.
type Sums [Fanout]Sum

// parentSum hashes the children of a node. level makes sums of groups and roots differ.
func (s *Sums) parentSum(level byte) Sum {
	if *s == (Sums{}) {
		return Sum{}
	}
	b := make([]byte, 0, 2+Fanout*len(Sum{}))
	b = append(b, Format, level)
	for i := range s {
		b = append(b, s[i][:]...)
	}
	h := sha256.Sum256(b)
	return Sum(h[:16])
}

// A Tree is the hash tree of a partition. The zero Tree has no keys.
type Tree struct {
	segments       [Fanout]*Sums // by group; nil: has never held a key
	groups         Sums          // correct unless the group is stale
	staleGroupBits uint64        // bit set of groups that changed since they were hashed
	root           Sum           // correct if no group is stale
	keys           int
}

// Replace changes one leaf of the segment. The zero Sum means no leaf: pass it as before to add a
// key, and as after to remove one. before must be the leaf's current sum, or the tree becomes
// wrong.
func (t *Tree) Replace(seg Segment, before, after Sum) {
	if before == after {
		return
	}
	if before.IsZero() {
		t.keys++
	}
	if after.IsZero() {
		t.keys--
	}

	g := seg.Group()
	if t.segments[g] == nil {
		t.segments[g] = new(Sums)
	}

	s := &t.segments[g][int(seg)%Fanout]
	s.xor(before)
	s.xor(after)
	t.staleGroupBits |= 1 << g
}

// Keys returns the number of leaves.
func (t *Tree) Keys() int { return t.keys }

// Root returns the sum of all leaves.
func (t *Tree) Root() Sum {
	t.rehashStale()
	return t.root
}

// Groups returns the sums of the groups.
func (t *Tree) Groups() Sums {
	t.rehashStale()
	return t.groups
}

// Group returns the sums of the segments of a group, 0 to Fanout-1.
func (t *Tree) Group(g int) Sums {
	if t.segments[g] == nil {
		return Sums{}
	}
	return *t.segments[g]
}

// rehashStale updates the sums of stale groups and of the root.
func (t *Tree) rehashStale() {
	if t.staleGroupBits == 0 {
		return
	}
	for ; t.staleGroupBits != 0; t.staleGroupBits &= t.staleGroupBits - 1 {
		g := bits.TrailingZeros64(t.staleGroupBits)
		t.groups[g] = t.segments[g].parentSum('g')
	}
	t.root = t.groups.parentSum('r')
}

// Equal reports whether two trees have the same number of keys and the same sums.
func (t *Tree) Equal(u *Tree) bool {
	if t.keys != u.keys {
		return false
	}
	for g := range Fanout {
		if t.Group(g) != u.Group(g) {
			return false
		}
	}
	return true
}

// A Root is the root of one of many trees, for example of a partition.
type Root struct {
	Tree uint32
	Sum  Sum
}

// SumRoots hashes many roots into one. The order matters. Leave out trees without keys.
func SumRoots(roots []Root) Sum {
	if len(roots) == 0 {
		return Sum{}
	}
	b := []byte{Format, 'f'}
	for _, r := range roots {
		b = binary.BigEndian.AppendUint32(b, r.Tree)
		b = append(b, r.Sum[:]...)
	}
	h := sha256.Sum256(b)
	return Sum(h[:16])
}
