package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// Release ends the quarantine of damaged records in a partition that this node no longer owns.
// Only owners restore each other's records, so these would never be restored, and the node could
// never give up the partition. Writes since the damage remain as a normal record. The damaged
// bytes are kept for inspection only. Release returns the number of records.
func (r *Replica) Release(ctx context.Context, p ring.Partition) (released int, err error) {
	for _, key := range r.quarantine.keysInPartition(p) {
		if _, err := r.ReleaseKey(ctx, p, key); err != nil {
			return released, fmt.Errorf("release %q: %w", key, err)
		}
		released++
	}
	return released, nil
}

// ReleaseKey ends the quarantine of one record without waiting for the other owners, as Release
// does. It reports whether the record was in quarantine.
func (r *Replica) ReleaseKey(ctx context.Context, p ring.Partition, key store.Key) (bool, error) {
	unlock, err := r.lockKey(ctx, p, key, "")
	if err != nil {
		return false, err
	}
	defer unlock()

	if !r.quarantine.has(p, key) {
		return false, nil
	}

	stored, _, err := r.data.Get(quarantineKey(p, key))
	if err != nil {
		return false, err
	}

	var b Batch
	b.Set(releasedQuarantineKey(p, key), decodeQuarantineNote(stored).damagedBytes)
	since, err := r.readOwnRecord(p, key)
	if errors.Is(err, store.ErrCorrupt) {
		b.Delete(dataKey(p, key))
		b.Delete(listIndexKey(p, key))
	} else if err != nil {
		return false, err
	}

	if err := r.leaveQuarantine(&b, p, key, since.own); err != nil {
		return false, err
	}
	r.log.Warn("ended the quarantine of a record that was not restored", "key", string(key), "partition", p)
	return true, nil
}

// keysInPartition returns the keys of a partition, sorted.
func (q *quarantine) keysInPartition(p ring.Partition) (keys []store.Key) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for at := range q.keys {
		if at.p == p {
			keys = append(keys, at.key)
		}
	}
	slices.Sort(keys)
	return keys
}
