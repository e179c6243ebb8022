package seed

import (
	"crypto/rand"
	"encoding/binary"
)

// New returns a random seed that is short enough to type. It is never 0, which stands for no seed.
func New() uint64 {
	var b [4]byte
	_, _ = rand.Read(b[:]) // it never fails
	return max(1, uint64(binary.LittleEndian.Uint32(b[:])))
}
