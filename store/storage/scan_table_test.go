package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
)

// Each value fills a block, and half of them compress. Some keys also have an overwritten value.
func TestScanFindsEveryIntactBlock(t *testing.T) {
	const keys = 60
	d, random := newDisk("a"), rand.NewChaCha8([32]byte{1})
	kv, want := openReplica(t, d).engines["data"], map[string][]byte{}
	set := func(i int) {
		key, value := fmt.Sprintf("~%03d", i), make([]byte, 5000)
		_, _ = random.Read(value[:len(value)>>(i%2)])
		want[key] = value
		if err := kv.db.Set([]byte(key), value, pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}

	set(20)
	set(41)
	snapshot := kv.db.NewSnapshot()
	defer func() { _ = snapshot.Close() }()

	for i := range keys {
		set(i)
	}
	if err := kv.db.Flush(); err != nil {
		t.Fatal(err)
	}

	file := dataFile(t, d, ".sst")
	intact := readTestFile(t, d.fs, file)
	table, err := kv.openTable(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = table.Close() }()

	index, err := table.Layout()
	if err != nil {
		t.Fatal(err)
	}

	for seed := range 40 {
		r, b := rand.New(rand.NewPCG(uint64(seed), 0)), slices.Clone(intact)
		flip := func(h block.Handle) { b[h.Offset+r.Uint64N(h.Length)] ^= 1 << r.IntN(8) }
		damaged := seed % 5
		for _, i := range r.Perm(len(index.Data))[:damaged] {
			flip(index.Data[i].Handle)
		}

		switch seed % 4 {
		case 1:
			flip(index.Index[0])
		case 2:
			flip(index.MetaIndex)
		case 3:
			b = b[:len(b)-20]
		}

		overwrite(t, d.fs, "copy.sst", b)
		found := 0
		complete := kv.eachTableEntry(t.Context(), "copy.sst", func(e engineEntry) bool {
			if value, ok := want[string(e.key)]; ok && bytes.Equal(value, e.value) {
				found++
			}
			return true
		})
		if found < keys-damaged || found > keys || complete != bytes.Equal(b, intact) {
			t.Errorf("seed %d: %d of %d values with %d damaged blocks, complete: %t",
				seed, found, keys, damaged, complete)
		}
	}
}

func FuzzIntactBlocks(f *testing.F) {
	f.Add([]byte("\x05\x00" + dataBlockSignature + "\x00\x01\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, table []byte) {
		for b := range intactBlocks(t.Context(), table, nil) {
			h := block.Handle{Length: uint64(len(b) - block.TrailerLen)}
			if err := block.ValidateChecksum(block.ChecksumTypeCRC32c, b, h); err != nil {
				t.Error(err)
			}
		}
	})
}
