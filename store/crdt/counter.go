package crdt

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"

	"cartwheel/store/version"
)

// ErrOverflow is the error of a [Counter] whose sum does not fit in an int64.
var ErrOverflow = errors.New("counter overflows 64 bits")

// A Counter is a sum of parts. Each author has one part, which only that author changes. The zero
// Counter is 0.
type Counter struct{ s version.Set }

// DecodeCounter merges encoded counters. Without arguments it returns 0. The error wraps
// store.ErrInvalid if a value is not a counter, and store.ErrCorrupt if it is damaged.
func DecodeCounter(values ...[]byte) (Counter, error) {
	s, err := decodeAndMerge(kindCounter, values, func(v version.Version) bool {
		_, size := binary.Varint(v.Value)
		return size > 0 && size == len(v.Value)
	})
	return Counter{s}, err
}

// Encode returns the canonical bytes: equal counters have equal bytes.
func (c Counter) Encode() []byte { return encode(kindCounter, c.s) }

// Merge joins two copies.
func (c Counter) Merge(d Counter) Counter { return Counter{version.Merge(c.s, d.s)} }

// Knows reports whether the author may change this copy; see [Author].
func (c Counter) Knows(a Author) bool { return hasAllChanges(c.s, a) }

// Add returns c plus n, which may be negative. It fails with ErrOverflow if n takes the sum beyond
// the range of an int64, or further beyond it.
func (c Counter) Add(author *Author, n int64) (Counter, error) {
	if after := sumParts(c.s.Versions, n); !after.IsInt64() && after.Sign() == cmp.Compare(n, 0) {
		return c, fmt.Errorf("the sum would be %v: %w", after, ErrOverflow)
	}

	// An author's part can overflow although the sum does not. The author then gets a further part.
	own := func(v version.Version) bool { return v.Dot.Actor == author.ID }
	others := func(v version.Version) bool { return !own(v) }
	rest := c.s
	if part := sumParts(withoutVersions(c.s, others).Versions, n); part.IsInt64() {
		rest, n = withoutVersions(c.s, own), part.Int64()
	}
	return Counter{rest.Put(nil, version.Version{Dot: author.nextDot(), Value: binary.AppendVarint(nil, n)})}, nil
}

// Value returns the sum. It fails with ErrOverflow if concurrent changes have together taken the
// sum beyond the range of an int64.
func (c Counter) Value() (int64, error) {
	sum := sumParts(c.s.Versions, 0)
	if !sum.IsInt64() {
		return 0, fmt.Errorf("the sum is %v: %w", sum, ErrOverflow)
	}
	return sum.Int64(), nil
}

// sumParts returns the exact sum of the parts and n.
func sumParts(parts []version.Version, n int64) *big.Int {
	sum, part := big.NewInt(n), new(big.Int)
	for _, v := range parts {
		sum.Add(sum, part.SetInt64(decodeCount(v)))
	}
	return sum
}

func decodeCount(v version.Version) int64 {
	n, _ := binary.Varint(v.Value)
	return n
}
