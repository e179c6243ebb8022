package merkle

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"cartwheel/store"
)

// FuzzDecode checks that any input either decodes to a tree that round-trips, or is reported as
// corrupt.
func FuzzDecode(f *testing.F) {
	f.Add(new(Tree).Encode())
	f.Add(append([]byte{Format, 1}, make([]byte, 8*Fanout)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		// The checksum would reject nearly every input, so also try the input with a valid
		// checksum.
		sealed := binary.BigEndian.AppendUint32(bytes.Clone(b), crc32.Checksum(b, castagnoli))
		for _, b := range [][]byte{b, sealed} {
			tree, err := Decode(b)
			if err != nil {
				if !errors.Is(err, store.ErrCorrupt) {
					t.Errorf("%v is not corrupt", err)
				}
				continue
			}
			again, err := Decode(tree.Encode())
			if err != nil || again.Root() != tree.Root() {
				t.Errorf("a tree with root %x does not survive its own encoding: %v", tree.Root(), err)
			}
		}
	})
}
