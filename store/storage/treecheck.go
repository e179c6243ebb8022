package storage

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
)

// keyCheckCostBytes is the cost of checking one key, in bytes for Admit: reading the record and its
// leaf.
const keyCheckCostBytes = 1 << 10

// CheckTrees compares the hash trees with the records. It reads all data from disk, and so finds
// records that were damaged since they were written. Such a record gets a leaf that no other node
// has, so that anti-entropy finds it.
//
// Writes go on meanwhile; each key is locked only for a moment. For a tree that changes all the
// time, only the leaves are checked.
func (r *Replica) CheckTrees(ctx context.Context) (check admin.TreeCheck, err error) {
	if err := r.gate.enter(ctx); err != nil {
		return check, err
	}
	defer r.gate.leave()

	r.writeCache.purge() // read recent writes from the disk, too
	for _, pass := range []struct {
		prefix []byte
		parse  func(at []byte) (ring.Partition, store.Key, error)
		check  func(context.Context, ring.Partition, store.Key, *admin.TreeCheck) error
	}{
		{dataPrefix, parseDataKey, r.checkLeaf},
		{leafPrefix, parseLeafKey, r.deleteOrphanedLeaf},
	} {
		if err := r.eachKeyPage(pass.prefix, func(page [][]byte) error {
			if err := r.opts.Admit(ctx, len(page)*keyCheckCostBytes); err != nil {
				return err
			}
			for _, at := range page {
				p, key, err := pass.parse(at)
				if err == nil {
					err = pass.check(ctx, p, key, &check)
				}
				if err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			return check, fmt.Errorf("check hash trees: %w", err)
		}
	}

	for _, p := range r.forest.partitions() {
		if err := r.checkTreeAgainstLeaves(ctx, p, &check); err != nil {
			return check, fmt.Errorf("check hash trees: partition %d: %w", p, err)
		}
	}

	r.drift.Add(uint64(check.Drift()))
	if check.Drift() > 0 || check.Damaged > 0 {
		r.log.Error("hash trees did not match the records", "keys", check.Keys, "leaves", check.Leaves,
			"orphans", check.Orphans, "trees", check.Trees, "damaged", check.Damaged)
	}
	return check, nil
}

// checkLeaf compares the leaf of a record, and its entry in the list index, with the record.
func (r *Replica) checkLeaf(ctx context.Context, p ring.Partition, key store.Key, check *admin.TreeCheck) error {
	unlock, err := r.locks.lock(ctx, partitionKey{p, key})
	if err != nil {
		return err
	}
	defer unlock()

	rec, want, damaged, err := r.readRecordWithLeaf(p, key)
	if err != nil {
		return err
	}
	if err := r.correctListEntry(p, key, rec); err != nil {
		return err
	}

	got, err := r.readLeaf(p, key)
	if err != nil && !errors.Is(err, store.ErrCorrupt) {
		return err
	}

	unread := err != nil
	check.Keys++
	if damaged {
		check.Damaged++
		if err := r.quarantineRecord(p, key, quarantinedError()); err != nil {
			return err
		}
		return nil
	}

	if got == want && !unread {
		return nil
	}
	check.Leaves++
	return r.writeWithLeaf(&Batch{}, p, key, want)
}

// deleteOrphanedLeaf deletes a leaf that has no record.
func (r *Replica) deleteOrphanedLeaf(
	ctx context.Context, p ring.Partition, key store.Key, check *admin.TreeCheck,
) error {
	unlock, err := r.locks.lock(ctx, partitionKey{p, key})
	if err != nil {
		return err
	}
	defer unlock()

	if _, ok, err := r.data.Get(dataKey(p, key)); err != nil || ok || r.quarantine.has(p, key) {
		return err
	}
	if leaf, err := r.readLeaf(p, key); errors.Is(err, store.ErrCorrupt) {
		r.reportDamagedLeaf(p, key, err) // its key names the record, which does not exist
	} else if err != nil || leaf.IsZero() {
		return err // deleted with its record since the leaves were listed
	}

	check.Orphans++
	return r.writeWithLeaf(&Batch{}, p, key, merkle.Sum{})
}

// checkTreeAgainstLeaves compares a tree in memory with the leaves on disk.
func (r *Replica) checkTreeAgainstLeaves(ctx context.Context, p ring.Partition, check *admin.TreeCheck) error {
	if err := r.opts.Admit(ctx, 0); err != nil {
		return err
	}
	right, done, err := r.recomputeTree(ctx, p)
	if done && !right {
		check.Trees++
	}
	return err
}

// computeLeaf computes the leaf of a record. For a damaged record it is one that no other node has.
func (r *Replica) computeLeaf(p ring.Partition, key store.Key) (sum merkle.Sum, damaged bool, err error) {
	_, sum, damaged, err = r.readRecordWithLeaf(p, key)
	return sum, damaged, err
}

// readRecordWithLeaf is computeLeaf that also returns the record, or the zero one if it is damaged.
func (r *Replica) readRecordWithLeaf(
	p ring.Partition, key store.Key,
) (rec record, sum merkle.Sum, damaged bool, err error) {
	c, err := r.readOwnRecord(p, key)
	switch {
	case r.quarantine.has(p, key), errors.Is(err, store.ErrCorrupt):
		return record{}, r.quarantinedLeaf(p, key), true, nil
	case err != nil:
		return record{}, merkle.Sum{}, false, err
	}
	return c.own, leafSum(key, c.own), false, nil
}
