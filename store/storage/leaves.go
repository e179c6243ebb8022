package storage

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
)

// leafFormat is the format of stored leaves. Format 1 had no checksum.
const leafFormat = 2

// leafFormatMarker is stored once all records have leaves and entries in the list index. A release
// without the index writes another mark, so the index is never used after such a release has run.
var leafFormatMarker = []byte{merkle.Format, leafFormat, listIndexFormat}

// leafSizeBytes is the size of a format, a sum and a checksum.
const leafSizeBytes = 1 + len(merkle.Sum{}) + 4

// encodeLeaf encodes a leaf that will be stored under dbKey. The checksum covers the key, too. An
// undetected wrong leaf would make the trees of equal owners differ for ever.
func encodeLeaf(dbKey []byte, sum merkle.Sum) []byte {
	b := append(make([]byte, 0, leafSizeBytes), merkle.Format)
	b = append(b, sum[:]...)
	return binary.BigEndian.AppendUint32(b, recordChecksum(dbKey, b))
}

// decodeLeaf parses the result of encodeLeaf. For any other input the error wraps
// store.ErrCorrupt.
func decodeLeaf(dbKey, b []byte) (merkle.Sum, error) {
	const size = leafSizeBytes - 4
	if len(b) != leafSizeBytes || b[0] != merkle.Format {
		return merkle.Sum{}, fmt.Errorf("leaf %x, want %d bytes of format %d: %w",
			b, leafSizeBytes, merkle.Format, store.ErrCorrupt)
	}
	if got, want := binary.BigEndian.Uint32(b[size:]), recordChecksum(dbKey, b[:size]); got != want {
		return merkle.Sum{}, fmt.Errorf("leaf with checksum %08x, want %08x: %w", got, want, store.ErrCorrupt)
	}
	return merkle.Sum(b[1:size]), nil
}

// segmentPrefix returns the common prefix of all leaves in a segment.
func segmentPrefix(p ring.Partition, seg merkle.Segment) []byte { return leafKeyInSegment(p, seg, "") }

func leafKey(p ring.Partition, key store.Key) []byte {
	return leafKeyInSegment(p, merkle.SegmentOf(key), key)
}

func leafKeyInSegment(p ring.Partition, seg merkle.Segment, key store.Key) []byte {
	b := append(make([]byte, 0, len(leafPrefix)+partSizeBytes+2+len(key)), leafPrefix...)
	b = binary.BigEndian.AppendUint16(b, uint16(p))
	b = binary.BigEndian.AppendUint16(b, uint16(seg))
	return append(b, key...)
}

// parseLeafKey is the inverse of leafKey.
func parseLeafKey(b []byte) (p ring.Partition, key store.Key, err error) {
	const head = 2 + partSizeBytes + 2
	if len(b) <= head {
		return 0, "", fmt.Errorf("leaf key %x: %w", b, store.ErrCorrupt)
	}
	p, key = ring.Partition(binary.BigEndian.Uint16(b[2:])), store.Key(b[head:])
	if merkle.Segment(binary.BigEndian.Uint16(b[4:])) != merkle.SegmentOf(key) || p >= ring.PartitionsMax {
		return 0, "", fmt.Errorf("leaf key %x: in another segment than its key: %w", b, store.ErrCorrupt)
	}
	return p, key, nil
}

// readLeaf returns the stored leaf of a key, or zero if there is none. It reads a damaged leaf
// several times before it reports an error.
func (r *Replica) readLeaf(p ring.Partition, key store.Key) (sum merkle.Sum, err error) {
	for range recordReadAttempts {
		if sum, err = r.readLeafOnce(p, key); !errors.Is(err, store.ErrCorrupt) {
			break
		}
	}
	return sum, err
}

func (r *Replica) readLeafOnce(p ring.Partition, key store.Key) (merkle.Sum, error) {
	at := leafKey(p, key)
	b, ok, err := r.data.Get(at)
	if err != nil || !ok {
		return merkle.Sum{}, err
	}
	return decodeLeaf(at, b)
}

// leafBeforeChange returns the sum with which a key that is about to change is counted in the tree
// in memory, and whether that is known. If the leaf cannot be read, it computes the sum from the
// old record.
func (r *Replica) leafBeforeChange(p ring.Partition, key store.Key) (sum merkle.Sum, known bool, err error) {
	if sum, err = r.readLeaf(p, key); err == nil || !errors.Is(err, store.ErrCorrupt) {
		return sum, err == nil, err
	}
	r.reportDamagedLeaf(p, key, err)
	if r.quarantine.has(p, key) {
		return r.quarantinedLeaf(p, key), true, nil
	}
	// The tree still counts this record with the sum from before the damage, which is unknown.
	sum, damaged, err := r.computeLeaf(p, key)
	return sum, err == nil && !damaged, err
}

func (r *Replica) reportDamagedLeaf(p ring.Partition, key store.Key, err error) {
	r.drift.Add(1)
	r.log.Error("read a damaged leaf of a hash tree", "partition", p, "key", string(key), "err", err)
}

// rebuildLeaf replaces a damaged leaf by one computed from its record, and returns it. If the leaf
// can be read now, it stays.
func (r *Replica) rebuildLeaf(ctx context.Context, p ring.Partition, key store.Key) (merkle.Sum, error) {
	unlock, err := r.locks.lock(ctx, partitionKey{p, key})
	if err != nil {
		return merkle.Sum{}, err
	}
	defer unlock()
	sum, err := r.readLeaf(p, key)
	if err == nil || !errors.Is(err, store.ErrCorrupt) {
		return sum, err
	}
	if sum, _, err = r.computeLeaf(p, key); err != nil {
		return merkle.Sum{}, err
	}
	return sum, r.writeWithLeaf(&Batch{}, p, key, sum)
}

// correctLeaf corrects the leaf of a record that a merge did not change. With a wrong leaf,
// anti-entropy would repeat the same repair for ever. The caller must have locked the key.
func (r *Replica) correctLeaf(p ring.Partition, key store.Key, rec record) error {
	if r.quarantine.has(p, key) {
		return nil
	}

	before, err := r.readLeaf(p, key)
	if err != nil && !errors.Is(err, store.ErrCorrupt) {
		return err
	}

	want := leafSum(key, rec)
	if err == nil && before == want {
		return nil
	}
	if err == nil { // damaged leaves are counted where they are replaced
		r.drift.Add(1)
		r.log.Error("corrected a leaf of a hash tree that did not match its record", "partition", p, "key", string(key))
	}
	return r.writeWithLeaf(&Batch{}, p, key, want)
}

// leafSum returns the leaf of a record, or zero if there is no record.
func leafSum(key store.Key, rec record) merkle.Sum {
	if rec.set.IsZero() {
		return merkle.Sum{}
	}
	return merkle.Sum(rec.set.Fingerprint(key))
}

// recomputeTree computes the tree of a partition again from its leaves. If writes interfere, it
// tries a few times. It reports whether the tree was right, and whether an attempt succeeded.
func (r *Replica) recomputeTree(ctx context.Context, p ring.Partition) (right, done bool, err error) {
	for range 4 {
		if err := ctx.Err(); err != nil {
			return false, false, err
		}

		var before uint64
		r.forest.withTree(p, func(_ *merkle.Tree, wrote uint64) { before = wrote })
		fresh, err := r.buildTree(p)
		if err != nil {
			return false, false, err
		}

		r.forest.withTree(p, func(t *merkle.Tree, wrote uint64) {
			// The new tree may already contain a write that is under way, which would then be
			// counted twice.
			if done = wrote == before && r.forest.writing[p] == 0; !done {
				return
			}
			if right = t.Equal(fresh); !right {
				r.forest.trees[p] = fresh
			}
		})

		if done {
			return right, true, nil
		}
	}
	return false, false, nil
}

// buildTree builds the tree of a partition from its leaves. For damaged leaves it uses the records.
func (r *Replica) buildTree(p ring.Partition) (*merkle.Tree, error) {
	t := &merkle.Tree{}
	prefix := binary.BigEndian.AppendUint16([]byte("t/"), uint16(p))
	err := r.eachLeaf(prefix, func(_ ring.Partition, key store.Key, sum merkle.Sum) {
		t.Replace(merkle.SegmentOf(key), merkle.Sum{}, sum)
	})
	return t, err
}

// eachLeaf calls fn for all leaves whose database keys have the prefix. It computes damaged leaves
// from their records, and passes them last.
func (r *Replica) eachLeaf(prefix []byte, fn func(p ring.Partition, key store.Key, sum merkle.Sum)) error {
	var damaged []partitionKey
	if err := scanPrefix(r.data, prefix, func(at, b []byte) error {
		p, key, err := parseLeafKey(at)
		if err != nil {
			return err
		}
		if sum, err := decodeLeaf(at, b); err == nil {
			fn(p, key, sum)
		} else {
			damaged = append(damaged, partitionKey{p, key})
		}
		return nil
	}); err != nil {
		return err
	}

	for _, d := range damaged {
		sum, err := r.readLeaf(d.p, d.key)
		if errors.Is(err, store.ErrCorrupt) {
			r.reportDamagedLeaf(d.p, d.key, err)
			sum, _, err = r.computeLeaf(d.p, d.key)
		}
		if err != nil {
			return err
		}
		fn(d.p, d.key, sum)
	}
	return nil
}
