package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// refillLostPartitions copies the partitions that this node has lost from all their other
// owners. If an owner is unreachable, the next round tries again, and copies only what the hash
// trees show to be missing. Only a confirmed layout shows who the owners are, so no refill ends
// without one.
func (t *Transfers) refillLostPartitions(ctx context.Context) (err error) {
	local, ok := t.opts.Local.(Recoverer)
	if !ok {
		return nil
	}

	lost := local.Lost()
	if len(lost) == 0 || !t.opts.Placement.Now().Joined() {
		return nil
	}

	// Lock first. Gossip may end at the instant at which a layout change begins its own transfer, and
	// a race for the lock would keep simulations from repeating.
	if err := t.lockTransfers(ctx); err != nil {
		return err
	}
	defer t.unlockTransfers()

	unconfirmed := t.opts.ConfirmLayout(ctx)
	defer func() { t.endWork(err) }()

	var errs []error
	h := t.opts.Placement.Now()
	existing, _ := slices.BinarySearch(lost, ring.Partition(h.Newest().Layout.Partitions()))
	for i, p := range lost {
		var err error
		owners := t.otherOwners(h, p)
		for _, from := range owners {
			t.setWork(admin.Transfer{
				Kind: "refill", Version: h.Newest().Number, Done: i, All: existing,
				Partition: p, Peer: from,
			})
			if err = t.copyPartition(ctx, h.Newest(), partitionJob{p, from}); err != nil {
				err = fmt.Errorf("refill partition %d: %w", p, err)
				break
			}
		}

		if err == nil {
			err = t.copyPrunedEntries(ctx, p, owners...)
		}

		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err == nil && unconfirmed == nil && slices.Equal(owners, t.otherOwners(t.opts.Placement.Now(), p)) {
			err = local.Recovered(ctx, p)
		}
		errs = append(errs, err)
	}
	return errors.Join(append(errs, unconfirmed)...)
}

// Copy fetches the records of a partition that another node has and this node lacks.
func (t *Transfers) Copy(ctx context.Context, p ring.Partition, from store.NodeID) (err error) {
	if err := t.lockTransfers(ctx); err != nil {
		return err
	}
	defer t.unlockTransfers()
	defer func() { t.endWork(err) }()
	v := t.opts.Placement.Now().Newest()
	t.setWork(admin.Transfer{Kind: "refill", Version: v.Number, All: 1, Partition: p, Peer: from})
	return t.copyPartition(ctx, v, partitionJob{p, from})
}

// otherOwners returns the other owners of a partition in all live versions. If this node is not an
// owner, it needs nothing from them.
func (t *Transfers) otherOwners(h transition.History, p ring.Partition) []store.NodeID {
	if int(p) >= h.Newest().Layout.Partitions() || !h.Owns(t.opts.Self, p) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.Owners(p)), func(o store.NodeID) bool {
		return o == t.opts.Self || h.Fenced(o)
	})
}
