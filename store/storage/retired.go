package storage

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/internal/pruned"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// Retired lists entries in a record's vector whose actors have no version in the record, and will
// issue no further event for the key, as far as this node knows. Package reap asks the other
// owners too.
type Retired struct {
	Key     store.Key
	Entries version.Vector
}

// Retired lists entries that could be pruned from the node's own records of a partition. It
// considers the records after the given key whose vectors are longer than the argument most, and
// returns up to limit of them, ordered by key. It leaves out the node's own actor while that may
// still issue events. next is as for Tombstones.
func (r *Replica) Retired(
	ctx context.Context, p ring.Partition, most int, after store.Key, limit int,
) (found []Retired, next store.Key, err error) {
	identity := r.ids.identity()
	next, err = r.eachRecord(ctx, p, after, func() bool {
		return len(found) >= limit
	}, func(key store.Key, rec record) {
		if len(rec.set.Vector) <= most {
			return
		}
		if entries := rec.retiredEntries(identity, rec.set.Vector); len(entries) > 0 {
			found = append(found, Retired{key, entries})
		}
	})
	if err != nil {
		return nil, "", fmt.Errorf("list retired actors of partition %d: %w", p, err)
	}
	return found, next, nil
}

// retiredEntries returns the given entries that the record has with the same counters and that are
// retired as far as this node knows.
func (r record) retiredEntries(identity Identity, entries version.Vector) version.Vector {
	_, out := r.set.Prune(entries)
	if r.tenure.isValidFor(identity) {
		own := version.Actor{Node: r.tenure.node, Epoch: r.tenure.epoch}
		out = out.Without(own)
	}
	return out
}

// ConfirmRetired returns those of the given entries that are also retired in the node's own
// records on disk. The keys must ascend. Keys without such entries are left out.
func (r *Replica) ConfirmRetired(ctx context.Context, p ring.Partition, asked []Retired) (agreed []Retired, err error) {
	unlock, err := lockKeysOf(ctx, r, p, asked, func(a Retired) store.Key { return a.Key })
	if err != nil {
		return nil, fmt.Errorf("confirm retired actors of partition %d: %w", p, err)
	}
	defer unlock()

	identity := r.ids.identity()
	for _, a := range asked {
		c, err := r.loadOwnRecord(p, a.Key)
		if err != nil {
			return nil, fmt.Errorf("confirm retired actors of %q: %w", a.Key, err)
		}
		if entries := c.own.retiredEntries(identity, a.Entries); !c.damaged && len(entries) > 0 {
			agreed = append(agreed, Retired{a.Key, entries})
		}
	}

	if err := errors.Join(r.Healthy(), r.flushAll()); err != nil {
		return nil, fmt.Errorf("confirm retired actors of partition %d: %w", p, err)
	}
	return agreed, nil
}

// Prune removes entries from the vectors of the node's own records, if they are still retired, and
// keeps them aside for Recall. It writes a record and its leaf in one batch. The keys must ascend.
// It returns the number of removed entries.
//
// The caller must know that all owners had these entries, and that no node has an older version of
// their actors (see package reap).
func (r *Replica) Prune(ctx context.Context, p ring.Partition, known []Retired) (count int, err error) {
	defer wrapError(&err, "prune %d keys of partition %d", len(known), p)
	unlock, err := lockKeysOf(ctx, r, p, known, func(k Retired) store.Key { return k.Key })
	if err != nil {
		return 0, err
	}
	defer unlock()

	if err := r.Healthy(); err != nil {
		return 0, err
	}

	var b Batch
	var leaves []leafUpdate
	identity := r.ids.identity()
	for _, k := range known {
		c, err := r.loadOwnRecord(p, k.Key)
		if err != nil {
			return 0, fmt.Errorf("%q: %w", k.Key, err)
		}
		rec := c.own
		entries := rec.retiredEntries(identity, k.Entries)
		if c.damaged || len(entries) == 0 {
			continue
		}
		rec.set, _ = rec.set.Prune(entries)
		rec.pruned = pruned.Join(rec.pruned, entries)
		at := dataKey(p, k.Key)
		b.Set(at, rec.encode(at))
		b.setListEntry(p, k.Key, rec)
		leaves = append(leaves, leafUpdate{key: k.Key, sum: leafSum(k.Key, rec)})
		count += len(entries)

		if b.sizeBytes >= r.opts.BatchBytes {
			if err := r.writeWithLeaves(&b, p, leaves); err != nil {
				return 0, err
			}
			b, leaves = Batch{}, nil
		}
	}
	return count, r.writeWithLeaves(&b, p, leaves)
}
