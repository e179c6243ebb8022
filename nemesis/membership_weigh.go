package nemesis

import (
	"context"

	"cartwheel/harness"
)

// increaseCapacity increases the capacity of the fault's member. For rivals, two operators do so at
// once; for abort, the operator then cancels the change.
func (ch membershipChange) increaseCapacity(ctx context.Context) error {
	r, able := ch.store.(harness.ConflictingChanger)
	if ch.fault.Name != weighName && !able {
		return errNoMembership
	}
	if ch.fault.Name == rivalsName {
		return ch.requestOnce(ctx, func() error {
			return r.CommitConflictingCapacities(ctx, ch.cluster, ch.fault.Nodes[0])
		})
	}
	if err := ch.setZoneAndCapacity(ctx, "apart", 2); err != nil || ch.fault.Name != abortName {
		return err
	}
	return ch.requestOnce(ctx, func() error { return r.Abort(ctx, ch.cluster) })
}

// setZoneAndCapacity gives the fault's member a zone and a capacity.
func (ch membershipChange) setZoneAndCapacity(ctx context.Context, zone string, capacity int) error {
	return ch.requestUntilAccepted(ctx, func(ctx context.Context) error {
		w, able := ch.store.(harness.Weigher)
		if !able {
			return errNoMembership
		}
		return w.Weigh(ctx, ch.cluster, ch.fault.Nodes[0], zone, capacity)
	})
}

// runAddressChangeStep runs one step of changing the address of the fault's member.
func (ch membershipChange) runAddressChangeStep(
	ctx context.Context, step func(harness.Mover, context.Context, harness.Cluster, harness.NodeID) error,
) error {
	m, able := ch.store.(harness.Mover)
	if !able {
		return errNoMembership
	}
	return ch.requestOnce(ctx, func() error { return step(m, ctx, ch.cluster, ch.fault.Nodes[0]) })
}
