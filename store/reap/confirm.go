package reap

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// gatherAndStartSweep searches for tombstones and retired actors, confirms them with all owners and
// starts a sweep. It reports whether it has searched at all.
func (r *Reaper) gatherAndStartSweep(ctx context.Context) (searched bool, err error) {
	h := r.opts.Placement.Now()
	if !h.Joined() || !h.Settled() || !h.Coordinates(r.opts.Self) {
		return false, nil // try again later
	}

	l, left := h.Oldest().Layout, r.opts.KeysMax
	latest := r.opts.Clock.Now().Add(-r.opts.Grace).UnixNano()
	var held []confirmedBatch
	var errs []error
	for p := range ring.Partition(l.Partitions()) {
		owners := l.Owners(p)
		if len(owners) == 0 || owners[0] != r.opts.Self {
			continue
		}

		for _, page := range []pageScanner{
			func(after store.Key, limit int) (b confirmedBatch, next store.Key, err error) {
				leaves, next, err := r.opts.Local.Tombstones(ctx, p, latest, after, limit)
				if err == nil {
					leaves, err = r.confirmTombstones(ctx, h, p, owners, leaves)
				}
				return confirmedBatch{p, owners, leaves, nil}, next, err
			},
			func(after store.Key, limit int) (b confirmedBatch, next store.Key, err error) {
				retired, next, err := r.opts.Local.Retired(ctx, p, len(owners), after, limit)
				if err == nil {
					retired, err = r.confirmRetiredActors(ctx, h, p, owners, retired)
				}
				return confirmedBatch{p, owners, nil, retired}, next, err
			},
		} {
			found, err := r.scanPages(ctx, &left, page)
			held = append(held, found...)
			if err != nil {
				errs = append(errs, fmt.Errorf("partition %d: %w", p, err))
			}
		}
	}

	// If the layout has changed during the search, the results are invalid: a new owner may have
	// none of the records.
	if now := r.opts.Placement.Now(); now.Newest().ID != h.Newest().ID {
		return true, fmt.Errorf("the layout changed to version %d during the search", now.Newest().Number)
	}

	r.round = collectionRound{batches: held, confirmedAt: h.Oldest()}
	if len(held) > 0 {
		errs = append(errs, r.appendSweepVersion(ctx, h.Oldest().Number))
	}
	return true, errors.Join(errs...)
}

// A pageScanner examines records after a key. It returns up to limit of those that all owners agree
// on, and where to continue.
type pageScanner func(after store.Key, limit int) (found confirmedBatch, next store.Key, err error)

// scanPages searches a partition until left keys were found. It subtracts them from left.
func (r *Reaper) scanPages(ctx context.Context, left *int, scan pageScanner) (found []confirmedBatch, err error) {
	var after store.Key
	for more := true; more && *left > 0; more = after != "" {
		if err := r.opts.Admit(ctx, 0); err != nil {
			return found, err
		}
		b, next, err := scan(after, min(*left, r.opts.Page))
		if err != nil {
			return found, err
		}
		if n := len(b.leaves) + len(b.retired); n > 0 {
			*left -= n
			found = append(found, b)
			r.updateStats(func(s *Stats) { s.Confirmed += uint64(len(b.leaves)) })
		}
		after = next
	}
	return found, nil
}

// confirmTombstones returns the leaves that all owners have.
func (r *Reaper) confirmTombstones(
	ctx context.Context, h transition.History, p ring.Partition, owners []store.NodeID, leaves []merkle.Leaf,
) ([]merkle.Leaf, error) {
	for _, o := range owners {
		if len(leaves) == 0 {
			return nil, nil
		}

		var equal []bool
		var err error
		if o == r.opts.Self {
			equal, err = r.opts.Local.Confirm(ctx, p, leaves)
		} else {
			equal, err = r.opts.Peers.Confirm(ctx, h.Stamp(), o, p, leaves)
		}
		if err != nil {
			return nil, fmt.Errorf("ask %s: %w", o, err)
		}

		var agreed []merkle.Leaf
		for i, l := range leaves {
			if equal[i] {
				agreed = append(agreed, l)
			}
		}
		leaves = agreed
	}
	return leaves, nil
}

// confirmRetiredActors returns the entries that are retired on all owners.
func (r *Reaper) confirmRetiredActors(
	ctx context.Context, h transition.History, p ring.Partition, owners []store.NodeID, retired []storage.Retired,
) (_ []storage.Retired, err error) {
	for _, o := range owners {
		if len(retired) == 0 {
			return nil, nil
		}
		if o == r.opts.Self {
			retired, err = r.opts.Local.ConfirmRetired(ctx, p, retired)
		} else {
			retired, err = r.opts.Peers.ConfirmRetired(ctx, h.Stamp(), o, p, retired)
		}
		if err != nil {
			return nil, fmt.Errorf("ask %s: %w", o, err)
		}
	}
	return retired, nil
}
