package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/ring/transition"
)

// A GuardedDisk is the storage of a node. [storage.Replica] describes the methods.
type GuardedDisk interface {
	HoldsEarlierWrites() bool
	RefuseEarlierWrites(while func() bool)
	NoteNewDisk(number uint64)
	Refill(ctx context.Context) error

	Fence(ctx context.Context, cause error) error
	Fenced() error
	Unfence(ctx context.Context) error
	Discard(ctx context.Context, history []byte) error
}

// A Guard fences a disk when the history of another node shows that it is old. The disk then keeps
// its own history, and tells it to nobody, until an operator keeps or discards its data.
type Guard struct {
	Self        store.Member
	ClusterName string // from the node's settings; may be empty
	Disk        GuardedDisk
	// Ask asks nodes about their disks. It returns the states of those that have answered.
	Ask func(ctx context.Context, nodes ...store.Member) []trust.PeerDisk
}

// Watch sets the guard. Call it before the first Merge.
func (k *Keeper) Watch(g Guard) { k.guard = g }

// Merge merges the history of another node. It fails while the disk is fenced, and with
// transition.ErrForked if the histories do not merge.
func (k *Keeper) Merge(ctx context.Context, from store.Member, other transition.History) (transition.History, error) {
	if k.guard.Disk == nil {
		return k.Change(ctx, func(h transition.History) (transition.History, error) {
			return transition.Merge(h, other)
		})
	}

	return k.changeAndRefill(ctx, func(h transition.History) (transition.History, error) {
		g := k.guard
		if err := g.checkName(other); err != nil {
			return h, fmt.Errorf("%w: %w", transition.ErrForked, err)
		}

		next, cause := transition.Merge(h, other)
		switch swept := other.SweptBy(g.Self.ID, h); {
		case cause != nil && !g.isAbandoned(ctx, h, other):
			return h, cause
		case cause != nil:
			next, cause = other, fmt.Errorf(
				"the other members continue another history than its disk, and keep-data would merge the two: %w", cause)
		case h.Outdated(g.Self.ID, swept) && !next.Fenced(g.Self.ID): // nobody accepts the data of a removed node
			cause = fmt.Errorf("its disk knows version %d of the layout, and has missed the sweep of version %d: %w",
				h.Newest().Number, swept, transition.ErrOutdated)
		}

		var err error
		if cause != nil && k.mayHoldDeletedValues(ctx, next) {
			err = g.Disk.Fence(context.WithoutCancel(ctx), cause)
		}

		fence := g.Disk.Fenced()
		switch {
		case fence == nil:
			return next, nil
		case errors.Is(fence, trust.ErrUnconfirmed) && g.isConfirmedBy(ctx, from, next):
			k.log.Info("an intact member has confirmed the disk", "peer", from.ID)
			return next, g.Disk.Unfence(ctx)
		}
		k.heard = mergeOrReplace(k.heard, other)
		return h, errors.Join(fence, err)
	})
}

// KeepData ends the fence. The node continues with its data, and with the history of the others.
func (k *Keeper) KeepData(ctx context.Context) error {
	_, err := k.changeAndRefill(ctx, func(h transition.History) (transition.History, error) {
		next := mergeOrReplace(h, k.heard)
		if err := errors.Join(k.guard.checkFenced(), k.guard.CheckSettings(next)); err != nil {
			return h, err
		}
		k.heard = transition.History{}
		return next, k.guard.Disk.Unfence(ctx)
	})
	return err
}

// DiscardData ends the fence at the next start. The node continues without its data, and with the
// history of the others.
func (k *Keeper) DiscardData(ctx context.Context) error {
	_, err := k.Change(ctx, func(h transition.History) (transition.History, error) {
		if err := k.guard.checkFenced(); err != nil {
			return h, err
		}

		var history []byte
		if next := mergeOrReplace(h, k.heard); next.Joined() && k.guard.CheckSettings(next) == nil {
			history = next.Encode()
		}
		return h, k.guard.Disk.Discard(ctx, history)
	})
	return err
}

// CheckSettings returns an error if a history contradicts the node's address or its cluster's name.
func (g Guard) CheckSettings(h transition.History) error {
	return cmp.Or(g.checkName(h), CheckAddress(h, g.Self))
}

func (g Guard) checkName(h transition.History) error {
	if g.ClusterName == "" || !h.Joined() || h.HasName(g.ClusterName) {
		return nil
	}
	return fmt.Errorf("the layout is not that of the cluster %q (if --cluster-name is wrong, correct or remove it, "+
		"and discard nothing): %w", g.ClusterName, store.ErrInvalid)
}

// CheckAddress returns an error if the history knows a node only at another address.
func CheckAddress(h transition.History, self store.Member) error {
	known, isMember := h.Member(self.ID)
	for _, v := range h.Live() {
		if m, _ := v.Layout.Member(self.ID); m == self {
			return nil
		}
	}

	if !isMember || self.Address == "" {
		return nil
	}
	return fmt.Errorf("the layout has %s at %s, and not at %s: %w", self.ID, known.Address, self.Address, store.ErrInvalid)
}

// changeAndRefill is Change, and begins a refill if the new history shows that the disk lacks a
// version of the layout that this node has acked.
func (k *Keeper) changeAndRefill(
	ctx context.Context, f func(transition.History) (transition.History, error),
) (transition.History, error) {
	self, needsRefill := k.guard.Self.ID, false
	now, err := k.Change(ctx, func(h transition.History) (transition.History, error) {
		next, err := f(h)
		needsRefill = err == nil && next.Notes(self).Acked > 0 &&
			(next.Notes(self).Acked > h.Notes(self).Acked || next.Cluster() != h.Cluster())
		if needsRefill {
			err = k.guard.Disk.Refill(ctx) // first, because the new history replaces the evidence
		}
		return next, err
	})

	if err == nil && needsRefill { // meanwhile, a refill may have ended under the old layout
		err = k.guard.Disk.Refill(ctx)
	}
	return now, err
}

// mayHoldDeletedValues reports whether a disk that has missed the sweeps of next has writes from
// before them. If it has none, it accepts none, because a copy from an old disk may be in flight.
func (k *Keeper) mayHoldDeletedValues(ctx context.Context, next transition.History) bool {
	g := k.guard
	g.Disk.RefuseEarlierWrites(func() bool { return k.placement.PredatesSweep(next.Swept()) })
	if g.Disk.Fenced() == nil && g.Disk.HoldsEarlierWrites() {
		g.askMembers(ctx, next)
	}
	return g.Disk.HoldsEarlierWrites()
}

// isAbandoned reports whether the cluster continues other, and not h, which does not merge with it.
// One node with a wrong disk or a wrong address must never convince the others of that.
func (g Guard) isAbandoned(ctx context.Context, h, other transition.History) bool {
	if _, isMember := other.Oldest().Layout.Member(g.Self.ID); !isMember || CheckAddress(other, g.Self) != nil ||
		other.IsInitial() || other.Oldest().Layout.Partitions() != h.Oldest().Layout.Partitions() {
		return false
	}

	hasRunAlone := other.Cluster() == h.Cluster() && len(h.Members()) == 1 // on a disk from before the cluster grew
	if hasRunAlone || g.checkName(h) != nil {
		return true
	}

	// Only its own members count, because another cluster may have this node's address by mistake.
	agreeing := 0
	for _, d := range g.askMembers(ctx, h) {
		isNewest := func(v transition.Version) bool { return v.ID == d.LayoutID }
		if slices.ContainsFunc(other.Live(), isNewest) && !slices.ContainsFunc(h.Live(), isNewest) {
			agreeing++
		}
	}

	isEmpty := h.IsInitial() && !g.Disk.HoldsEarlierWrites()
	return agreeing > len(h.Members())/2 || agreeing > 0 && isEmpty
}

// askMembers asks all members about their disks, and notes those whose writes are too new to have
// been collected.
func (g Guard) askMembers(ctx context.Context, h transition.History) []trust.PeerDisk {
	disks := g.Ask(ctx, h.Members()...)
	for _, d := range disks {
		g.Disk.NoteNewDisk(d.NewNumber) // no version has the number 0
	}
	return disks
}

// isConfirmedBy reports whether a member that lacks nothing has told this node the history next.
// That member has taken part in every sweep, so a backup that is ahead of it is not confirmed.
func (g Guard) isConfirmedBy(ctx context.Context, from store.Member, next transition.History) bool {
	if !next.Coordinates(from.ID) || g.CheckSettings(next) != nil {
		return false
	}
	disks := g.Ask(ctx, from)
	return len(disks) == 1 && disks[0].IntactAt >= next.Oldest().Number
}

func (g Guard) checkFenced() error {
	if cause := g.Disk.Fenced(); cause == nil || errors.Is(cause, trust.ErrDiscarded) {
		return fmt.Errorf("%s has no fenced data: %w", g.Self.ID, store.ErrInvalid)
	}
	return nil
}

// mergeOrReplace merges two histories, or returns the later one if they do not merge.
func mergeOrReplace(earlier, later transition.History) transition.History {
	if merged, err := transition.Merge(earlier, later); err == nil {
		return merged
	}
	return later
}
