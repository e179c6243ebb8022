package index

import (
	"hash/maphash"
)

// A fingerprint is a 128-bit hash that replaces a value or a context, to save memory. The chance
// of a collision is one in 10^38, so the random seeds do not affect results.
type fingerprint [2]uint64

var fingerprintSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func fingerprintOf(s string) fingerprint {
	return fingerprint{maphash.String(fingerprintSeeds[0], s), maphash.String(fingerprintSeeds[1], s)}
}

func fingerprintOfBytes(b []byte) fingerprint {
	return fingerprint{maphash.Bytes(fingerprintSeeds[0], b), maphash.Bytes(fingerprintSeeds[1], b)}
}
