package fate

import (
	"encoding/binary"
	"math/bits"
	"time"
)

// Hash mixes its arguments, in order, into one number. Flipping any input bit changes about half
// of the result's bits. It is stable across processes and machines.
func Hash(names ...uint64) uint64 {
	h := uint64(0x2545f4914f6cdd1d) ^ uint64(len(names))
	for _, n := range names {
		h = mixBits(h ^ mixBits(n+0x9e3779b97f4a7c15))
	}
	return h
}

// Bytes hashes a byte string. Long strings cost about a nanosecond per eight bytes.
func Bytes(b []byte) uint64 {
	h := uint64(len(b)) + 0x6a09e667f3bcc909
	for ; len(b) >= 8; b = b[8:] {
		h = multiplyAndFold(h^binary.LittleEndian.Uint64(b), 0x9ddfea08eb382d69)
	}
	var last [8]byte
	copy(last[:], b)
	return mixBits(multiplyAndFold(h^binary.LittleEndian.Uint64(last[:]), 0xd6e8feb86659fd93))
}

// String hashes a string, with the same result as [Bytes].
func String(s string) uint64 {
	var small [64]byte
	if len(s) <= len(small) {
		return Bytes(small[:copy(small[:], s)])
	}
	return Bytes([]byte(s))
}

// Between maps the hash name to a duration in [lo, hi). It returns lo if hi <= lo.
func Between(lo, hi time.Duration, name uint64) time.Duration {
	if hi <= lo {
		return lo
	}
	offset, _ := bits.Mul64(name, uint64(hi-lo))
	return lo + time.Duration(offset)
}

// Chance maps the hash name to true with probability p: never for 0, always for 1.
func Chance(p float64, name uint64) bool {
	const unit = 1 << 53 // the precision of a float64
	return float64(name>>11) < p*unit
}

// mixBits is the finalizer of SplitMix64 (Steele, Lea, Flood: Fast Splittable
// Pseudorandom Number Generators, OOPSLA 2014), a bijection.
func mixBits(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// multiplyAndFold multiplies to 128 bits, and returns the XOR of the two halves.
func multiplyAndFold(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}
