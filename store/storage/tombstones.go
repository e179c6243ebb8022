package storage

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
)

// Tombstones lists records of a partition that have only tombstones and expired versions, none of
// them newer than latest (nanoseconds since 1970). It returns at most limit leaves, ordered by key,
// from the node's own records after the given key. Each call reads a limited number of records.
// Pass next to the next call; it is empty at the end.
func (r *Replica) Tombstones(
	ctx context.Context, p ring.Partition, latest int64, after store.Key, limit int,
) (leaves []merkle.Leaf, next store.Key, err error) {
	next, err = r.eachRecord(ctx, p, after, func() bool {
		return len(leaves) >= limit
	}, func(key store.Key, rec record) {
		if rec.set.Dead(latest) {
			leaves = append(leaves, merkle.Leaf{Key: key, Sum: leafSum(key, rec)})
		}
	})
	if err != nil {
		return nil, "", fmt.Errorf("list tombstones of partition %d: %w", p, err)
	}
	return leaves, next, nil
}

// eachRecord calls fn for the node's own records of a partition after the given key, in order,
// without damaged ones. It stops when full returns true or a page of records was read. next is
// where to go on, and empty at the end.
func (r *Replica) eachRecord(
	ctx context.Context, p ring.Partition, after store.Key, full func() bool, fn func(key store.Key, rec record),
) (next store.Key, err error) {
	if err := r.gate.enter(ctx); err != nil {
		return "", err
	}
	defer r.gate.leave()

	lo, hi := append(dataKey(p, after), 0), prefixEnd(dataKey(p, ""))
	if after == "" {
		lo = dataKey(p, "")
	}

	seen := 0
	err = r.data.Scan(lo, hi, func(at, b []byte) bool {
		_, key, visitErr := parseDataKey(at)
		if visitErr != nil {
			return true // reads of the key report it
		}
		seen, next = seen+1, key
		if rec, visitErr := r.decodeOrReport(at, b); visitErr == nil && !r.quarantine.has(p, key) {
			fn(key, rec)
		}
		return seen < r.pageKeys && !full()
	})
	if err != nil {
		return "", err
	}
	if seen < r.pageKeys && !full() {
		next = ""
	}
	return next, nil
}

// HintsHeld returns the number of hints for all owners. Damaged hints that were set aside do not
// count, because they are never delivered.
func (r *Replica) HintsHeld() int { return r.ledger.totalHints() }

// Confirm reports for each leaf whether the node's own record still has it. The records are on
// disk, so a power failure does not change the answer. It confirms no record with a value that has
// yet to expire, whatever the caller's clock says. The keys must ascend.
func (r *Replica) Confirm(ctx context.Context, p ring.Partition, leaves []merkle.Leaf) (equal []bool, err error) {
	defer wrapError(&err, "confirm %d keys of partition %d", len(leaves), p)
	unlock, err := lockKeysOf(ctx, r, p, leaves, func(l merkle.Leaf) store.Key { return l.Key })
	if err != nil {
		return nil, err
	}
	defer unlock()

	equal = make([]bool, len(leaves))
	for i, l := range leaves {
		rec, sum, damaged, err := r.readRecordWithLeaf(p, l.Key)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", l.Key, err)
		}
		equal[i] = !damaged && sum == l.Sum && !sum.IsZero() && !r.hasUnexpiredValue(rec.set)
	}

	if err := errors.Join(r.Healthy(), r.flushAll()); err != nil {
		return nil, err
	}
	return equal, nil
}
