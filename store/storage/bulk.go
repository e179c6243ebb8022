package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/internal/pruned"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// A State is what a node stores for a key.
type State struct {
	Key store.Key
	Set version.Set
	// entries that were pruned from the set's vector; whoever copies the record must keep them
	Pruned version.Vector
}

// State returns the node's own record of a key, without hints.
func (r *Replica) State(ctx context.Context, p ring.Partition, key store.Key) (State, error) {
	c, err := r.lockAndLoad(ctx, "read record", p, key, r.loadOwnRecord)
	if err != nil {
		return State{}, err
	}
	return State{Key: key, Set: c.own.set, Pruned: c.own.pruned}, nil
}

// MergeAll merges states of one partition into the node's own records, like [Replica.Merge], but
// in one batch with one sync. The keys must ascend. It returns how many records changed. The
// changes are on disk.
func (r *Replica) MergeAll(ctx context.Context, p ring.Partition, states []State) (changed int, err error) {
	defer wrapError(&err, "merge %d keys of partition %d", len(states), p)
	unlock, err := lockKeysOf(ctx, r, p, states, func(s State) store.Key { return s.Key })
	if err != nil {
		return 0, err
	}
	defer unlock()

	if err := r.Healthy(); err != nil {
		return 0, err
	}

	var b Batch
	var leaves []leafUpdate
	var begun []func()
	var replaced []keyCopies // in the order of leaves
	for _, s := range states {
		held, err := r.loadOwnRecord(p, s.Key)
		if err != nil {
			return 0, fmt.Errorf("%q: %w", s.Key, err)
		}

		rec := held.own
		if err := r.inspectIncoming(ctx, s.Key, rec, s.Set); err != nil {
			return 0, fmt.Errorf("%q: %w", s.Key, err)
		}

		before := rec.set
		rec.pruned = pruned.Join(rec.pruned, s.Pruned)
		remembers := rec.pruned.Equal(held.own.pruned)
		if rec.set = rec.merge(s.Set); rec.set.Equal(before) && (remembers || before.IsZero()) {
			if err := r.correctLeaf(p, s.Key, rec); err != nil {
				return 0, fmt.Errorf("%q: %w", s.Key, err)
			}
			continue
		}

		at := dataKey(p, s.Key)
		b.Set(at, rec.encode(at))
		b.setListEntry(p, s.Key, rec)
		begin, err := r.markOverwritten(&b, p, s.Key)
		if err != nil {
			return 0, fmt.Errorf("%q: %w", s.Key, err)
		}

		begun, replaced = append(begun, begin), append(replaced, held)
		leaves = append(leaves, leafUpdate{key: s.Key, sum: leafSum(s.Key, rec)})
		r.warnSiblingsOrSize(s.Key, before, rec.set)
	}

	if len(leaves) == 0 {
		return 0, r.syncUnlessBuffered(false) // data that was held already may not be synced yet
	}
	if err := r.writeWithLeaves(&b, p, leaves); err != nil {
		for i, l := range leaves {
			r.hideFailedWrite(err, p, l.key, "", replaced[i])
		}
		return 0, err
	}

	for _, done := range begun {
		done()
	}
	return len(leaves), nil
}

// DropAll deletes the node's own records of the given keys, unless a record has changed since its
// leaf was read: other nodes may not have the change. It deletes the leaves in the same batch. The
// keys must ascend. It returns how many records it deleted.
func (r *Replica) DropAll(ctx context.Context, p ring.Partition, known []merkle.Leaf) (dropped int, err error) {
	defer wrapError(&err, "drop %d keys of partition %d", len(known), p)
	unlock, err := lockKeysOf(ctx, r, p, known, func(l merkle.Leaf) store.Key { return l.Key })
	if err != nil {
		return 0, err
	}
	defer unlock()

	var b Batch
	var leaves []leafUpdate
	for _, l := range known {
		// Compare the record itself, not its stored leaf. A damaged record stays, and so does one
		// with a wrong leaf.
		sum, damaged, err := r.computeLeaf(p, l.Key)
		if err != nil {
			return 0, fmt.Errorf("%q: %w", l.Key, err)
		}
		if damaged || sum.IsZero() || sum != l.Sum {
			continue
		}
		b.Delete(dataKey(p, l.Key))
		b.Delete(listIndexKey(p, l.Key))
		leaves = append(leaves, leafUpdate{key: l.Key})
	}
	return len(leaves), r.writeWithLeaves(&b, p, leaves)
}

// lockKeysOf locks the keys of several items in a partition. The keys must ascend: with one order
// for all, two operations cannot block each other (deadlock).
func lockKeysOf[T any](
	ctx context.Context, r *Replica, p ring.Partition, items []T, keyOf func(T) store.Key,
) (unlock func(), err error) {
	var left []func()
	unlock = func() {
		for _, l := range left {
			l()
		}
	}

	for i, item := range items {
		key := keyOf(item)
		if i > 0 && key <= keyOf(items[i-1]) {
			unlock()
			return nil, fmt.Errorf("%q is out of ascending order: %w", key, store.ErrInvalid)
		}
		l, err := r.lockKey(ctx, p, key, "")
		if err != nil {
			unlock()
			return nil, err
		}
		left = append(left, l)
	}
	return unlock, nil
}

// A leafUpdate is the new leaf of a changed record, or the zero sum if the record is deleted. A
// record in quarantine keeps its leaf unless quarantineChanges is set.
type leafUpdate struct {
	key               store.Key
	sum               merkle.Sum
	quarantineChanges bool // the record enters or leaves quarantine
}

// writeWithLeaves applies changes of records and their leaves in one batch. The caller must have
// locked the keys.
func (r *Replica) writeWithLeaves(b *Batch, p ring.Partition, leaves []leafUpdate) error {
	if len(leaves) == 0 {
		return nil
	}

	before, known := make([]merkle.Sum, len(leaves)), make([]bool, len(leaves))
	var errs []error
	for i, l := range leaves {
		var err error
		before[i], known[i], err = r.leafBeforeChange(p, l.key)
		errs = append(errs, err)
		if !l.quarantineChanges && r.quarantine.has(p, l.key) {
			l.sum = r.quarantinedLeaf(p, l.key)
			leaves[i] = l
		}
		at := leafKey(p, l.key)
		if l.sum.IsZero() {
			b.Delete(at)
		} else {
			b.Set(at, encodeLeaf(at, l.sum))
		}
	}

	if err := errors.Join(errs...); err != nil {
		return err
	}

	defer r.opts.OnChange()
	end := r.forest.beginWrite(p)
	if err := r.write(r.data, b); err != nil {
		end()
		return err
	}

	for i, l := range leaves {
		if known[i] {
			r.forest.replaceLeaf(p, l.key, before[i], l.sum)
		}
	}

	end()
	if !slices.Contains(known, false) {
		return nil
	}

	// Neither the old leaf nor the old record could be read, so the sum in memory cannot be
	// updated. Compute it again from all leaves.
	if _, done, err := r.recomputeTree(context.Background(), p); err != nil || !done {
		r.log.Error("could not rebuild the hash tree of a partition, the next check does it",
			"partition", p, "err", err)
	}
	return nil
}
