package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// A KeyRange says which keys [Replica.Keys] lists.
type KeyRange struct {
	Partitions []ring.Partition
	Prefix     store.Key // only keys with this prefix
	After      store.Key // only keys after this one; empty: from the first
	Limit      int       // maximum number of keys; at least 1
}

// A KeyPage is the answer to a KeyRange.
type KeyPage struct {
	// sorted by key, without values; a record that was deleted meanwhile has the zero Set
	States []State
	More   bool // there are more keys after the last one
	// partitions whose keys this node cannot list, because records are damaged
	Unreadable []ring.Partition
}

// Keys lists the first keys of a range for which this node has a record of its own. Tombstones are
// records, too. It reads the list index, and no values.
func (r *Replica) Keys(ctx context.Context, want KeyRange) (KeyPage, error) {
	if want.Limit < 1 {
		return KeyPage{}, fmt.Errorf("list %d keys: %w", want.Limit, store.ErrInvalid)
	}

	page, places, err := r.scanListIndex(ctx, want)
	if err != nil {
		return KeyPage{}, fmt.Errorf("list keys of %d partitions: %w", len(want.Partitions), err)
	}

	for i, at := range places {
		page.States[i].Set, err = r.listedState(ctx, at, page.States[i].Set)
		switch {
		case errors.Is(err, store.ErrCorrupt):
			page.Unreadable = append(page.Unreadable, at.p)
		case err != nil:
			return KeyPage{}, fmt.Errorf("list keys: %w", err)
		}
	}

	slices.Sort(page.Unreadable)
	page.Unreadable = slices.Compact(page.Unreadable)
	return page, nil
}

// listedState returns the state to list for a key, given its index entry. It waits for a running
// write of the key, so that it shows only what is on disk. It reads the record if the entry is not
// usable, or may come from a write that has failed.
func (r *Replica) listedState(ctx context.Context, at partitionKey, entry version.Set) (version.Set, error) {
	unlock, err := r.lockKey(ctx, at.p, at.key, "")
	if err != nil {
		return version.Set{}, err
	}
	unlock()

	if entry.IsZero() || r.quarantine.has(at.p, at.key) || r.hasFailedWrite(at) {
		set, err := r.Record(ctx, at.p, at.key)
		return withoutValues(set), err
	}
	return entry, nil
}

// scanListIndex reads the entries of a page, and where their records are. A damaged entry is zero.
func (r *Replica) scanListIndex(ctx context.Context, want KeyRange) (page KeyPage, places []partitionKey, err error) {
	if err := r.gate.enter(ctx); err != nil {
		return page, nil, err
	}
	defer r.gate.leave()

	if err := r.CheckNotFenced(); err != nil {
		return page, nil, err
	}

	wanted := make(map[ring.Partition]bool, len(want.Partitions))
	for _, p := range want.Partitions {
		if wanted[p] = !r.damage.isLost(p); !wanted[p] {
			page.Unreadable = append(page.Unreadable, p)
		}
	}

	lo, hi := listIndexKeyPrefix(want.Prefix), prefixEnd(listIndexKeyPrefix(want.Prefix))
	if want.After >= want.Prefix && want.After != "" {
		lo = listIndexKeyAfter(want.After)
	}
	if bytes.Compare(lo, hi) >= 0 || len(page.Unreadable) == len(want.Partitions) {
		return page, nil, nil
	}

	var visitErr error
	err = r.data.Scan(lo, hi, func(key, entry []byte) bool {
		var at partitionKey
		if at, visitErr = parseListIndexKey(key); visitErr != nil || !wanted[at.p] {
			return visitErr == nil && ctx.Err() == nil
		}
		if page.More = len(places) == want.Limit; page.More {
			return false
		}
		set, err := version.DecodeSet(entry)
		if err != nil {
			set = version.Set{}
		}
		places = append(places, at)
		page.States = append(page.States, State{Key: at.key, Set: withoutValues(set)})
		return true
	})
	return page, places, cmp.Or(err, visitErr, context.Cause(ctx))
}
