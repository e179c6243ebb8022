package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/version"
)

// FuzzRecord checks that any input is either a canonical record or reported as corrupt.
func FuzzRecord(f *testing.F) {
	set := version.Set{}.Put(nil, version.Version{Dot: version.Dot{Actor: version.Actor{
		Node:  1,
		Epoch: 1,
	}, Counter: 1}, Value: []byte("v")})

	key := dataKey(3, "k")
	f.Add(key, record{tenure: actorTenure{1, 2, 3}, set: set}.encode(key))
	f.Add(key, record{
		tenure: actorTenure{1, 2, 3}, set: set,
		pruned: version.Vector{{Node: 7, Epoch: 1, Counter: 2}},
	}.encode(key))

	f.Fuzz(func(t *testing.T, dbKey, b []byte) {
		// The fuzzer cannot guess checksums, so also try the input with a correct one.
		sealed := binary.BigEndian.AppendUint32(bytes.Clone(b), recordChecksum(dbKey, b))
		for _, b := range [][]byte{b, sealed} {
			r, err := decodeRecord(dbKey, b)
			if err != nil {
				if !errors.Is(err, store.ErrCorrupt) {
					t.Errorf("%x: %v is not corrupt", b, err)
				}
				continue
			}
			if again := r.encode(dbKey); !bytes.Equal(again, b) {
				t.Errorf("accepted %x, which no encode wrote: it writes %x", b, again)
			}
			if _, err := decodeRecord(append(bytes.Clone(dbKey), 'x'), b); err == nil {
				t.Errorf("%x is taken for the record of another key", b)
			}
		}
	})
}

// FuzzKeys checks that a database key either identifies exactly one record or is reported as
// corrupt.
func FuzzKeys(f *testing.F) {
	f.Add(leafKey(3, "k"))
	f.Add(hintIndexKey(3, "k", "n2"))
	f.Add(hintKey(3, "k", "n2"))
	f.Add(encodeCursor(3, "k"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, key, err := parseLeafKey(b); err == nil && !bytes.Equal(leafKey(p, key)[2:], b[2:]) {
			t.Errorf("leaf key %x is read as %d %q", b, p, key)
		}
		if p, key, target, err := parseHintIndexKey(b); err == nil &&
			!bytes.Equal(hintIndexKey(p, key, target)[len(hintIndexPrefix):], b[len(hintIndexPrefix):]) {
			t.Errorf("index entry %x is read as %d %q for %q", b, p, key, target)
		}
		if p, key, err := parseCursor(b); err == nil && !bytes.Equal(encodeCursor(p, key), b) {
			t.Errorf("cursor %x is read as %d %q", b, p, key)
		}
		if target, err := hintTarget(b); err == nil && !bytes.HasSuffix(b, []byte(target)) {
			t.Errorf("hint key %x is read as one for %q", b, target)
		}
	})
}

// FuzzLeafAndLease fuzzes the decoders of leaves and leases.
func FuzzLeafAndLease(f *testing.F) {
	f.Add(encodeLeaf(leafKey(1, "a"), merkle.Sum{1, 2, 3}))
	f.Add(counterLease{Node: 1, Incarnation: 2, end: 3}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if sum, err := decodeLeaf(leafKey(1, "a"), b); err == nil && !bytes.Equal(encodeLeaf(leafKey(1, "a"), sum), b) {
			t.Errorf("leaf %x is read as %x", b, sum)
		}
		for _, b := range [][]byte{b, binary.BigEndian.AppendUint32(bytes.Clone(b), crc32.Checksum(b, castagnoli))} {
			if l, err := decodeLease(b); err == nil && !bytes.Equal(l.encode(), b) {
				t.Errorf("identity %x is read as %+v", b, l)
			}
		}
	})
}
