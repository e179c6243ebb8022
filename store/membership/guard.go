package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/ring/transition"
)

// A Guard acts when the history of another node shows that this node's disk is old.
type Guard struct {
	Self    store.NodeID
	HasData func() bool // reports whether the disk has data that other nodes may have deleted
	// called before Holds. A disk without such data must accept none for as long as while reports
	// true, because a copy from another old disk may still be in flight; default none
	Refuse func(while func() bool)
	// called if Holds has reported true, to rule out data by asking the members of current; default
	// none
	AskMembers func(ctx context.Context, current transition.History)
	// called each time that the disk is found to have such data and to have missed a sweep; from
	// then on the node must not return or send any of that data
	Fence func(err error)
	// called after Fence with the current history, encoded, for the node's next start without its
	// data. With its old history it could be fenced again, as soon as it has received a write;
	// default none
	Keep func(ctx context.Context, history []byte) error
	// called if the disk lacks a version of the layout that this node has acked; default none
	Refill func(ctx context.Context) error
}

// Watch sets the guard. Call it before the first Merge.
func (k *Keeper) Watch(g Guard) { k.guard = g }

// Merge merges the history of another node. It fails with transition.ErrOutdated if that history
// proves that this node's data must be fenced. Otherwise the other nodes would trust this node
// again, and its data includes values that they have deleted.
func (k *Keeper) Merge(ctx context.Context, other transition.History) (transition.History, error) {
	g, needsRefill := k.guard, false
	now, err := k.Change(ctx, func(h transition.History) (transition.History, error) {
		merged, err := transition.Merge(h, other)
		switch {
		case g.HasData == nil:
		case err == nil:
			err = k.fenceIfOutdated(ctx, h, merged, other.SweptBy(g.Self, h))
		case other.Cluster() == h.Cluster() && other.Coordinates(g.Self): // an old disk has forked the history
			err = cmp.Or(k.fenceIfOutdated(ctx, h, other, other.SweptBy(g.Self, h)), err)
		}

		needsRefill = g.Refill != nil && merged.Notes(g.Self).Acked > h.Notes(g.Self).Acked
		if err == nil && needsRefill {
			err = g.Refill(ctx) // first, because the merged history replaces the evidence
		}
		return merged, err
	})

	if err == nil && needsRefill { // meanwhile, a refill may have ended under the old layout
		err = g.Refill(ctx)
	}
	return now, err
}

// fenceIfOutdated fences the data if package trust says so. h is the history on the disk, and swept
// the newest sweep that has settled or that this node has noted.
func (k *Keeper) fenceIfOutdated(ctx context.Context, h, merged transition.History, swept uint64) error {
	g := k.guard
	data := trust.Data{MissedSweep: h.Outdated(g.Self, swept), Removed: merged.Fenced(g.Self)}
	if data.MissedSweep {
		if g.Refuse != nil {
			g.Refuse(func() bool { return k.placement.PredatesSweep(merged.Swept()) })
		}
		if g.AskMembers != nil && g.HasData() {
			g.AskMembers(ctx, merged)
		}
		data.EarlierWrites = g.HasData()
	}
	if trust.DecideFencing(data) == trust.Use {
		return nil
	}

	err := fmt.Errorf("the disk knows version %d of the layout, and has missed the sweep of version %d: %w",
		h.Newest().Number, swept, transition.ErrOutdated)
	if g.Fence(err); g.Keep != nil {
		err = errors.Join(err, g.Keep(ctx, merged.Encode()))
	}
	return err
}
