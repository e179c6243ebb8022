package storage

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"cartwheel/store/ring"
)

// removeUnreadableSpans removes the unreadable parts of damaged tables from the data. That also
// removes readable records in the same range of keys, so it first keeps a copy of all tables in the
// range.
func (r *Replica) removeUnreadableSpans(kv *pebbleKV, tables []string) error {
	if len(tables) == 0 {
		return nil
	}

	levels, err := kv.db.SSTables()
	if err != nil {
		return fmt.Errorf("list tables: %w", err)
	}

	var spans []pebble.CheckpointSpan
	for _, t := range slices.Concat(levels...) {
		name := t.BackingSSTNum.String() + ".sst"
		if !slices.Contains(tables, path.Join("data", name)) {
			continue
		}
		s := kv.unreadableSpan(name, keySpan{t.Smallest.UserKey, keySuccessor(t.Largest.UserKey)})
		if s.from != nil { // nil: the table was readable this time
			spans = append(spans, pebble.CheckpointSpan{Start: s.from, End: s.to})
		}
	}

	aside := newDamagedDirPath(r.opts.FS, r.opts.Dir, "data")
	if len(spans) > 0 {
		if err := kv.checkpoint(aside, pebble.WithRestrictToSpans(spans)); err != nil {
			return fmt.Errorf("keep a copy of the damaged tables %v: %w", tables, err)
		}
	}

	for _, damaged := range spans {
		s := keySpan{damaged.Start, damaged.End}
		if err := r.markPartitionsLost(s.partitions()); err != nil {
			return err
		}
		if err := r.deleteSpanKeepingMetadata(kv, s); err != nil {
			return fmt.Errorf("remove the damaged parts of %v: %w", tables, err)
		}
		r.log.Error("removed a damaged part of a table, other owners restore its records",
			"tables", tables, "copy", aside)
	}

	r.damage.removeTables(tables)
	return r.damage.save(context.Background())
}

// deleteSpanKeepingMetadata deletes a range of keys. It then rewrites the node's identity and
// layout history if they were in the range, because the rest of the data is useless without them.
func (r *Replica) deleteSpanKeepingMetadata(kv *pebbleKV, s keySpan) error {
	var facts Batch
	for _, at := range [][]byte{identityKey, dirOwnerKey, historyKey, restoredFromBackupKey} {
		if !s.contains(at) {
			continue
		}
		value, ok, err := kv.Get(at)
		if err != nil && !bytes.Equal(at, historyKey) { // the history has a copy in a file
			// Treat the node as restored from a backup, so that it gets a new number.
			at, value, ok = restoredFromBackupKey, nil, true
		}
		if ok {
			facts.Set(at, value)
		}
	}

	facts.Delete(cleanShutdownKey) // the stored hash trees are outdated
	facts.Delete(leafFormatKey)    // leaves and records no longer match

	// Also delete the mark before the range. Otherwise, after a crash in between, nothing would
	// show that entries of the list index are missing.
	var mark Batch
	mark.Delete(leafFormatKey)
	if err := kv.Apply(&mark, true); err != nil {
		return err
	}

	if err := kv.db.Excise(context.Background(), pebble.KeyRange{Start: s.from, End: s.to}); err != nil {
		return wrapCorruption(err)
	}
	return kv.Apply(&facts, true)
}

// A keySpan is a range of database keys, from <= key < to.
type keySpan struct{ from, to []byte }

func keySuccessor(key []byte) []byte { return append(slices.Clip(bytes.Clone(key)), 0) }

func (s keySpan) contains(key []byte) bool {
	return bytes.Compare(s.from, key) <= 0 && bytes.Compare(key, s.to) < 0
}

// partitions returns the partitions of which the span may have records, leaves or notes.
func (s keySpan) partitions() (out []ring.Partition) {
	for p := range ring.Partition(ring.PartitionsMax) {
		if slices.ContainsFunc([][]byte{dataPrefix, quarantinePrefix, leafPrefix}, func(prefix []byte) bool {
			lo := binary.BigEndian.AppendUint16(bytes.Clone(prefix), uint16(p))
			return bytes.Compare(lo, s.to) < 0 && bytes.Compare(s.from, prefixEnd(lo)) < 0
		}) {
			out = append(out, p)
		}
	}
	return out
}

// unreadableSpan returns the range of a table that includes all its unreadable entries, or the zero
// span if there are none. The range begins and ends with a readable key. Otherwise the engine
// would still read the damaged block, to find the neighbors of the range.
func (k *pebbleKV) unreadableSpan(name string, all keySpan) keySpan {
	table, err := k.openTable(path.Join(k.disk.dir, name))
	if err != nil {
		return all
	}
	defer func() { _ = table.Close() }()

	it, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return all
	}
	defer func() { _ = it.Close() }()

	unreadable := all
	kv := it.First()
	for ; kv != nil; kv = it.Next() {
		if _, _, err := kv.Value(nil); err != nil {
			break
		}
		unreadable.from = bytes.Clone(kv.K.UserKey)
	}

	if kv == nil && it.Error() == nil {
		// damage outside of the data blocks, such as in a filter
		if table.ValidateBlockChecksums() != nil {
			return all
		}
		return keySpan{}
	}

	for kv = it.Last(); kv != nil; kv = it.Prev() {
		if _, _, err := kv.Value(nil); err != nil {
			break
		}
		unreadable.to = keySuccessor(kv.K.UserKey)
	}

	// an earlier repair may have removed a part of the table
	unreadable.from = slices.MaxFunc([][]byte{unreadable.from, all.from}, bytes.Compare)
	unreadable.to = slices.MinFunc([][]byte{unreadable.to, all.to}, bytes.Compare)
	if bytes.Compare(unreadable.from, unreadable.to) >= 0 {
		return keySpan{}
	}
	return unreadable
}

func (k *pebbleKV) openTable(file string) (*sstable.Reader, error) {
	f, err := k.disk.Open(file)
	if err != nil {
		return nil, err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	table, err := sstable.NewReader(context.Background(), readable, k.opts.MakeReaderOptions())
	if err != nil {
		return nil, errors.Join(err, readable.Close())
	}
	return table, nil
}
