package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// The list index has an entry for each of the node's own records, written in the same batch: its
// version set without the values. Entries are ordered by key over all partitions, so a page of a
// listing is one short scan that reads no record.

// listIndexFormat is the format of the index. It is stored once, in leafFormatMarker.
const listIndexFormat = 1

// listIndexKeyPrefix returns the common prefix of the entries of all keys that begin with key. Zero
// bytes are escaped, so that the partition number after a key does not affect the order.
func listIndexKeyPrefix(key store.Key) []byte {
	b := append(make([]byte, 0, len(listIndexPrefix)+len(key)+2+partSizeBytes), listIndexPrefix...)
	for i := range len(key) {
		if b = append(b, key[i]); key[i] == 0 {
			b = append(b, 0xff)
		}
	}
	return b
}

func listIndexKey(p ring.Partition, key store.Key) []byte {
	return binary.BigEndian.AppendUint16(append(listIndexKeyPrefix(key), 0, 0), uint16(p))
}

// listIndexKeyAfter returns a database key that sorts after the entries of key, and before those of
// all later keys.
func listIndexKeyAfter(key store.Key) []byte { return append(listIndexKeyPrefix(key), 0, 1) }

// parseListIndexKey is the inverse of listIndexKey.
func parseListIndexKey(at []byte) (partitionKey, error) {
	escaped, part, _ := bytes.Cut(bytes.TrimPrefix(at, listIndexPrefix), []byte{0, 0})
	if len(escaped) == 0 || len(part) != partSizeBytes {
		return partitionKey{}, fmt.Errorf("key %x of the list index: %w", at, store.ErrCorrupt)
	}
	return partitionKey{
		ring.Partition(binary.BigEndian.Uint16(part)),
		store.Key(bytes.ReplaceAll(escaped, []byte{0, 0xff}, []byte{0})),
	}, nil
}

// encodeListEntry returns the index entry of a record. A damaged record is passed as the zero
// record, and has an empty entry.
func encodeListEntry(rec record) []byte {
	if rec.set.IsZero() {
		return nil
	}
	return withoutValues(rec.set).Encode()
}

// withoutValues returns a copy of s without its values. It keeps the versions' metadata, so it
// merges like s.
func withoutValues(s version.Set) version.Set {
	s.Versions = slices.Clone(s.Versions)
	for i := range s.Versions {
		s.Versions[i].Value = nil
	}
	return s
}

// setListEntry adds the entry of a record to the batch that writes the record.
func (b *Batch) setListEntry(p ring.Partition, key store.Key, rec record) {
	b.Set(listIndexKey(p, key), encodeListEntry(rec))
}

// correctListEntry corrects the entry of a record. The caller must have locked the key.
func (r *Replica) correctListEntry(p ring.Partition, key store.Key, rec record) error {
	got, _, err := r.data.Get(listIndexKey(p, key))
	if err != nil && !errors.Is(err, store.ErrCorrupt) {
		return err
	}
	if rec.set.IsZero() || bytes.Equal(got, encodeListEntry(rec)) {
		return nil
	}
	r.log.Error("corrected an entry of the list index that did not match its record",
		"partition", p, "key", string(key), "err", err)
	var b Batch
	b.setListEntry(p, key, rec)
	return r.write(r.data, &b)
}
