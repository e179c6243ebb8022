package crdt

import (
	"time"

	"cartwheel/store/version"
)

// A Register holds one value: the one with the latest timestamp. One of two concurrent values is
// lost, so use it only where that is acceptable, for example for a name or a setting. The zero
// Register has no value.
type Register struct{ s version.Set }

// DecodeRegister merges encoded registers. Without arguments it returns one without a value. The
// error wraps store.ErrInvalid if a value is not a register, and store.ErrCorrupt if it is
// damaged.
func DecodeRegister(values ...[]byte) (Register, error) {
	s, err := decodeAndMerge(kindRegister, values, func(version.Version) bool { return true })
	return Register{s}, err
}

// Encode returns the canonical bytes: equal registers have equal bytes.
func (r Register) Encode() []byte { return encode(kindRegister, r.s) }

// Merge joins two copies.
func (r Register) Merge(q Register) Register { return Register{version.Merge(r.s, q.s)} }

// Set returns a register with the value. Its timestamp is now, or later if r has a later one: a
// client whose clock is behind can still replace a value that it has read. The author must be new.
func (r Register) Set(author *Author, value []byte, now time.Time) Register {
	stamp := now.UnixNano()
	for _, v := range r.s.Versions {
		stamp = max(stamp, v.Stamp+1)
	}
	v := version.Version{Dot: author.nextDot(), Value: append([]byte{}, value...), Stamp: stamp}
	// earlier values are not needed: the timestamp decides
	return Register{version.Set{}.Put(nil, v)}
}

// Value returns the value and whether there is one.
func (r Register) Value() (value []byte, found bool) {
	last := r.s.LastWritten()
	if len(last) == 0 {
		return nil, false
	}
	return last[0].Value, true
}
