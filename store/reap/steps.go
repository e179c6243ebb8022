package reap

import (
	"context"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// settledHistory returns the current history if no change is pending and at is the version in use.
func (r *Reaper) settledHistory(at transition.Stamp) (transition.History, error) {
	h := r.opts.Placement.Now()
	if !h.Joined() || !h.Settled() || h.Stamp() != at {
		return h, fmt.Errorf("version %d of the layout is not settled on %s: %w",
			at.Number, r.opts.Self, store.ErrWrongRing)
	}
	return h, nil
}

// Confirm reports which leaves of a partition match this node's records on disk. The keys must
// ascend.
func (r *Reaper) Confirm(
	ctx context.Context, at transition.Stamp, p ring.Partition, leaves []merkle.Leaf,
) (equal []bool, err error) {
	if _, err := r.settledHistory(at); err != nil {
		return nil, err
	}
	return r.opts.Local.Confirm(ctx, p, leaves)
}

// Ready returns what this node still has from before the version settled that could bring a
// deleted value back, or "" if there is nothing. It first waits until data from other nodes that
// arrived before is stored.
func (r *Reaper) Ready(ctx context.Context, at transition.Stamp) (waitsFor string, err error) {
	h, err := r.settledHistory(at)
	if err != nil {
		return "", err
	}
	if err := r.opts.Placement.JoinsEnded(ctx, h.Oldest()); err != nil {
		return "", fmt.Errorf("wait for what is being stored on %s: %w", r.opts.Self, err)
	}
	if n := r.opts.Local.HintsHeld(); n > 0 {
		return fmt.Sprintf("%d hints", n), nil
	}

	foreign := r.opts.Local.Trees(func(p ring.Partition) bool { return !h.Owns(r.opts.Self, p) })
	if len(foreign) > 0 {
		return fmt.Sprintf("records of %d partitions that others own", len(foreign)), nil
	}
	return "", nil
}

// Drop deletes the records of a partition that still have these leaves, and returns their number.
// The keys must ascend.
func (r *Reaper) Drop(
	ctx context.Context, at transition.Stamp, p ring.Partition, leaves []merkle.Leaf,
) (dropped int, err error) {
	if _, err := r.settledHistory(at); err != nil {
		return 0, err
	}
	dropped, err = r.opts.Local.DropAll(ctx, p, leaves)
	r.updateStats(func(s *Stats) { s.Collected += uint64(dropped) })
	return dropped, err
}

// ConfirmRetired returns those of the given entries that are also retired in this node's records
// on disk. The keys must ascend.
func (r *Reaper) ConfirmRetired(
	ctx context.Context, at transition.Stamp, p ring.Partition, asked []storage.Retired,
) (agreed []storage.Retired, err error) {
	if _, err := r.settledHistory(at); err != nil {
		return nil, err
	}
	return r.opts.Local.ConfirmRetired(ctx, p, asked)
}

// Prune removes the entries from the vectors of this node's records that still have them, and
// returns their number. The keys must ascend.
func (r *Reaper) Prune(
	ctx context.Context, at transition.Stamp, p ring.Partition, known []storage.Retired,
) (pruned int, err error) {
	if _, err := r.settledHistory(at); err != nil {
		return 0, err
	}
	pruned, err = r.opts.Local.Prune(ctx, p, known)
	r.updateStats(func(s *Stats) { s.Pruned += uint64(pruned) })
	return pruned, err
}
