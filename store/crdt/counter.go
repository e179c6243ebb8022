package crdt

import (
	"encoding/binary"

	"cartwheel/store/version"
)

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

// Add returns c plus n, which may be negative. The sum wraps at 64 bits.
func (c Counter) Add(author *Author, n int64) Counter {
	own := func(v version.Version) bool { return v.Dot.Actor == author.ID }
	for _, v := range c.s.Versions {
		if own(v) {
			n += decodeCount(v)
		}
	}
	rest := withoutVersions(c.s, own)
	return Counter{rest.Put(nil, version.Version{Dot: author.nextDot(), Value: binary.AppendVarint(nil, n)})}
}

// Value returns the sum.
func (c Counter) Value() (sum int64) {
	for _, v := range c.s.Versions {
		sum += decodeCount(v)
	}
	return sum
}

func decodeCount(v version.Version) int64 {
	n, _ := binary.Varint(v.Value)
	return n
}
