package storage

import (
	"bytes"
	"context"
	"encoding/binary"
	"iter"
	"math/bits"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
)

// eachTableEntry visits the entries in all intact blocks of a table, until visit returns false. It
// reports whether it has visited all entries.
func (k *pebbleKV) eachTableEntry(ctx context.Context, file string, visit func(engineEntry) bool) (complete bool) {
	var last []byte // the engine's iterator ends at the first damage
	var index *sstable.Layout
	more := true
	if table, err := k.openTable(file); err == nil {
		defer func() { _ = table.Close() }()
		complete = iterateTable(table, func(e engineEntry) bool {
			last, more = append(last[:0], e.key...), visit(e)
			return more
		})
		if complete || !more {
			return complete
		}
		index, _ = table.Layout() // nil if it is damaged, too
	}

	for stored := range intactBlocks(ctx, k.readFileZeroingBadPages(file), index) {
		for _, e := range blockEntries(stored) {
			if bytes.Compare(e.key, last) > 0 && !visit(e) {
				return false
			}
		}
	}
	return false
}

func iterateTable(table *sstable.Reader, visit func(engineEntry) bool) (complete bool) {
	it, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return false
	}
	defer func() { _ = it.Close() }()
	for kv := it.First(); kv != nil; kv = it.Next() {
		value, _, err := kv.Value(nil)
		if err != nil || !visit(tableEntry(kv.K, value)) {
			return false
		}
	}
	return it.Error() == nil
}

func tableEntry(k pebble.InternalKey, value []byte) engineEntry {
	set := k.Kind() == pebble.InternalKeyKindSet || k.Kind() == pebble.InternalKeyKindSetWithDelete
	return engineEntry{k.UserKey, value, k.SeqNum(), !set}
}

// readFileZeroingBadPages returns a file, with zeros for the pages that the disk cannot read.
func (k *pebbleKV) readFileZeroingBadPages(file string) []byte {
	const page = 4096
	f, err := k.disk.Open(file)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()

	info, err := f.Stat()
	if err != nil {
		return nil
	}

	b := make([]byte, info.Size())
	for at := 0; at < len(b); at += page {
		_, _ = f.ReadAt(b[at:min(at+page, len(b))], int64(at)) // checksums show what is missing
	}
	return b
}

// A data block begins with the length of its longest key (4 bytes), the version 1, and the number
// of its columns, 7; see Pebble's package colblk. Snappy keeps these bytes, after at most 10 of
// its own.
const (
	dataBlockSignature                                    = "\x00\x00\x01\x07"
	dataBlockSignatureOffset, dataBlockSignatureOffsetMax = 2, 12
)

// intactBlocks yields the blocks of a table whose checksums match. Without the index it searches
// for them, and could then mistake a copy of a table within a damaged value for blocks.
func intactBlocks(ctx context.Context, table []byte, index *sstable.Layout) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if index != nil {
			for _, h := range index.Data {
				end := min(h.Offset+h.Length+block.TrailerLen, uint64(len(table)))
				if b := leadingBlock(table[min(h.Offset, end):end]); b != nil && !yield(b) {
					return
				}
			}
			return
		}
		for rest := table; ctx.Err() == nil; {
			b := leadingBlock(rest)
			mark := bytes.Index(rest, []byte(dataBlockSignature))
			switch {
			case mark < 0, b != nil && !yield(b):
				return
			case b != nil:
				rest = rest[len(b):]
			default:
				rest = rest[max(1, mark-dataBlockSignatureOffsetMax):]
			}
		}
	}
}

// leadingBlock returns the block at the start of b, or nil. A block ends with a byte for its
// compression, and the masked CRC-32C of all bytes so far.
func leadingBlock(b []byte) []byte {
	sum := ^uint32(0)
	for i := 0; i+block.TrailerLen <= len(b); i++ {
		sum = castagnoli[byte(sum)^b[i]] ^ sum>>8
		if block.CompressionIndicator(b[i]) <= block.SnappyCompressionIndicator &&
			bits.RotateLeft32(^sum, 17)+0xa282ead8 == binary.LittleEndian.Uint32(b[i+1:]) {
			return b[:i+block.TrailerLen]
		}
	}
	return nil
}

// blockEntries decodes an intact block. Only data blocks have entries.
func blockEntries(stored []byte) (entries []engineEntry) {
	defer func() { _ = recover() }() // the engine's decoder reports malformed input by a panic

	end := len(stored) - block.TrailerLen
	compression := block.CompressionIndicator(stored[end])
	size, err := block.DecompressedLen(compression, stored[:end])
	if err != nil {
		return nil
	}

	data := make([]byte, size)
	if block.DecompressInto(compression, stored[:end], data) != nil ||
		bytes.Index(data, []byte(dataBlockSignature)) != dataBlockSignatureOffset {
		return nil
	}

	schema := colblk.DefaultKeySchema(pebble.DefaultComparer, 16) // the engine's default
	var decoder colblk.DataBlockDecoder
	var it colblk.DataBlockIter
	decoder.Init(&schema, data)
	it.InitOnce(&schema, pebble.DefaultComparer,
		newEmptyValueFetcher(valueFetcher.GetInternalValueForPrefixAndValueHandle))
	if it.Init(&decoder, sstable.NoTransforms) != nil {
		return nil
	}

	for kv := it.First(); kv != nil; kv = it.Next() {
		if e := tableEntry(kv.K.Clone(), kv.InPlaceValue()); e.deleted || len(e.value) > 0 {
			entries = append(entries, e)
		}
	}
	return entries
}

// A valueFetcher gets the values that are outside of their data block. These are only overwritten
// states of a key, so emptyValueFetcher leaves them empty.
type valueFetcher = block.GetInternalValueForPrefixAndValueHandler

type emptyValueFetcher[V any] struct{}

func (emptyValueFetcher[V]) GetInternalValueForPrefixAndValueHandle([]byte) (zero V) { return zero }

// newEmptyValueFetcher infers the type of values, which the engine does not export.
func newEmptyValueFetcher[V any](func(valueFetcher, []byte) V) emptyValueFetcher[V] {
	return emptyValueFetcher[V]{}
}
