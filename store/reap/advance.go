package reap

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store/ring/transition"
)

// advanceRound takes the next step of a round that holds confirmed tombstones or retired actors.
func (r *Reaper) advanceRound(ctx context.Context) error {
	h := r.opts.Placement.Now()
	if r.round.nextStep(h) == stepAwaitMembersReady {
		if err := r.checkNoStaleData(ctx, h); err != nil {
			return err
		}
		r.round.readyAt = h.Oldest()
	}

	switch r.round.nextStep(h) {
	case stepAwaitSettledLayout:
		return fmt.Errorf("version %d of the layout is pending: not all members have acknowledged it",
			h.Newest().Number)
	case stepFirstSweep, stepSecondSweep:
		return r.appendSweepVersion(ctx, h.Oldest().Number)
	default:
		return r.dropConfirmed(ctx, h)
	}
}

// appendSweepVersion appends a sweep version to the layout history, unless a version newer than
// behind exists.
func (r *Reaper) appendSweepVersion(ctx context.Context, behind uint64) error {
	_, err := r.opts.Keeper.Change(ctx, func(h transition.History) (transition.History, error) {
		if h.Newest().Number > behind {
			return h, nil
		}
		return h.Sweep(r.opts.Self, behind+1)
	})
	return err
}

// dropConfirmed deletes what the round has confirmed. A later round repeats this for everything
// that an owner could not delete, or whose owners have changed.
func (r *Reaper) dropConfirmed(ctx context.Context, h transition.History) error {
	held := r.round.batches
	r.round = collectionRound{}
	var errs []error
	dropped, pruned := 0, 0
	for _, b := range held {
		if !slices.Equal(b.owners, h.Oldest().Layout.Owners(b.partition)) {
			continue
		}
		d, p, err := r.dropBatch(ctx, h, b)
		if dropped, pruned = dropped+d, pruned+p; err != nil {
			errs = append(errs, fmt.Errorf("partition %d: %w", b.partition, err))
		}
	}

	if dropped+pruned > 0 {
		r.log.Info("collected tombstones and retired actors",
			"keys", dropped, "entries", pruned, "version", h.Oldest().Number)
	}
	return errors.Join(errs...)
}

// checkNoStaleData returns nil if no member has data from before the version settled that could
// bring a deleted value back.
func (r *Reaper) checkNoStaleData(ctx context.Context, h transition.History) error {
	for _, m := range h.Waits() {
		var waits string
		var err error
		if m == r.opts.Self {
			waits, err = r.Ready(ctx, h.Stamp())
		} else {
			waits, err = r.opts.Peers.Ready(ctx, h.Stamp(), m)
		}
		if err != nil {
			return fmt.Errorf("ask %s: %w", m, err)
		}
		if waits != "" {
			return fmt.Errorf("%s holds %s", m, waits)
		}
	}
	return nil
}

// dropBatch makes all owners delete or prune the records of a batch. It returns what this node has
// deleted and pruned.
func (r *Reaper) dropBatch(
	ctx context.Context, h transition.History, b confirmedBatch,
) (dropped, pruned int, err error) {
	// Confirm again: an owner's disk may have been rolled back.
	leaves, err := r.confirmTombstones(ctx, h, b.partition, b.owners, b.leaves)
	if err != nil {
		return 0, 0, err
	}

	retired, err := r.confirmRetiredActors(ctx, h, b.partition, b.owners, b.retired)
	if err != nil {
		return 0, 0, err
	}

	// This node comes last, so that it finds the tombstone again if another owner fails.
	for _, o := range slices.Backward(b.owners) {
		local := o == r.opts.Self
		switch {
		case len(leaves) > 0 && local:
			dropped, err = r.Drop(ctx, h.Stamp(), b.partition, leaves)
		case len(leaves) > 0:
			_, err = r.opts.Peers.Drop(ctx, h.Stamp(), o, b.partition, leaves)
		case len(retired) > 0 && local:
			pruned, err = r.Prune(ctx, h.Stamp(), b.partition, retired)
		case len(retired) > 0:
			_, err = r.opts.Peers.Prune(ctx, h.Stamp(), o, b.partition, retired)
		}
		if err != nil {
			return dropped, pruned, fmt.Errorf("on %s: %w", o, err)
		}
	}
	return dropped, pruned, nil
}
