package cql

import (
	"encoding/binary"
	"math/bits"
)

// murmur3Token returns a key's place on the ring of Murmur3Partitioner: the first half of its
// MurmurHash3_x64_128. ScyllaDB 2025 cannot be asked for it (scylladb/scylladb#14310).
func murmur3Token(key string) int64 {
	const c1, c2 = 0x87c37b91114253d5, 0x4cf5ad432745937f
	mix1 := func(k uint64) uint64 { return bits.RotateLeft64(k*c1, 31) * c2 }
	mix2 := func(k uint64) uint64 { return bits.RotateLeft64(k*c2, 33) * c1 }
	var h1, h2 uint64
	rest := []byte(key)
	for ; len(rest) >= 16; rest = rest[16:] {
		h1 ^= mix1(binary.LittleEndian.Uint64(rest))
		h1 = (bits.RotateLeft64(h1, 27)+h2)*5 + 0x52dce729
		h2 ^= mix2(binary.LittleEndian.Uint64(rest[8:]))
		h2 = (bits.RotateLeft64(h2, 31)+h1)*5 + 0x38495ab5
	}

	var tail [2]uint64
	for i, b := range rest {
		tail[i/8] ^= uint64(int8(b)) << (i % 8 * 8) // Cassandra's bytes are signed
	}

	h1 ^= mix1(tail[0]) ^ uint64(len(key))
	h2 ^= mix2(tail[1]) ^ uint64(len(key))
	h1 += h2
	h2 += h1
	return int64(murmur3Finalize(h1) + murmur3Finalize(h2))
}

func murmur3Finalize(h uint64) uint64 {
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
