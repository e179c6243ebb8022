package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
)

// acceptsWrites reports whether a node may coordinate a write. While the local disk rejects writes,
// this node counts as down and forwards them. Other nodes check their own disks.
func (c *Coordinator) acceptsWrites(n store.NodeID) bool {
	if disk, ok := c.opts.Local.(store.HealthReporter); ok && n == c.opts.Self && disk.Healthy() != nil {
		return false
	}
	return c.isUp(n)
}

// canCoordinate reports whether a node is eligible to coordinate a write. A leaving node is not:
// it could be removed, and its messages rejected, before every owner has the write or a hint.
func (p placement) canCoordinate(node store.NodeID, mode store.Mode) bool {
	return !p.isLeaving(node) && (p.isOwner(node) || mode != store.Strict && p.isFallback(node))
}

// coordinatorCandidates returns the nodes that may coordinate a write received by self, in the
// order to try them. If self is eligible, only self is returned, which saves a network hop.
//
// In strict mode only owners are eligible. In sloppy mode the first N reachable nodes are, so the
// coordinator always counts toward the quorum. hint is the replica that answered the client's read
// fastest, and is tried first (paper, section 5).
func coordinatorCandidates(
	p placement, self, hint store.NodeID, mode store.Mode, up func(store.NodeID) bool,
) []store.NodeID {
	var eligible []store.NodeID
	for _, n := range p.list {
		if len(eligible) < p.ownerCount && up(n) && p.canCoordinate(n, mode) {
			eligible = append(eligible, n)
		}
	}
	if slices.Contains(eligible, self) {
		return []store.NodeID{self}
	}
	if i := slices.Index(eligible, hint); i > 0 && p.isOwner(hint) {
		eligible = slices.Insert(slices.Delete(eligible, i, i+1), 0, hint)
	}
	return eligible
}

// hintedOwner returns the owner for which self stores a hint when it coordinates, or "" if self is
// an owner. Failure detectors can disagree: a fallback node that receives a forwarded write but
// sees all owners up substitutes for the last owner.
func hintedOwner(p placement, self store.NodeID, up func(store.NodeID) bool) store.NodeID {
	if p.isOwner(self) {
		return ""
	}
	for _, o := range p.owners() {
		if !up(o) {
			return o
		}
	}
	return p.list[p.ownerCount-1]
}

// forward sends the write to the first node that accepts it. It tries the next node only after an
// error that proves the write was not stored, because two coordinators would create two versions
// of one write.
func (c *Coordinator) forward(
	ctx context.Context, w store.Write, to []store.NodeID, rep requestReport,
) (store.WriteResult, error) {
	c.stats.forwarded.Add(1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)() // Close does not wait for another node

	var refusals error
	for _, n := range to {
		res, err := c.opts.Peers.Forward(ctx, n, w)
		if err == nil {
			if err = c.checkSize(w.Key, siblingBytes(res.Siblings)); err == nil {
				return res, nil
			}
			err = fmt.Errorf("dropped the reply: %v", err) // not wrapped: it would pass for a refusal
		}
		err = fmt.Errorf("forward: %w", err)
		missed, isQuorumError := errors.AsType[*store.QuorumError](err)
		switch {
		case isQuorumError && missed.Sent > 0, isFinalRefusal(err):
			return store.WriteResult{}, err
		case !store.Definite(err):
			rep.sent++
			c.stats.failed.Add(1)
			return store.WriteResult{}, fmt.Errorf("%w: %w", rep.quorumError(0), err)
		}
		refusals = errors.Join(refusals, err)
	}

	c.stats.failed.Add(1)
	if refusals == nil {
		return store.WriteResult{}, fmt.Errorf("nobody to coordinate it is up: %w", rep.quorumError(0))
	}
	return store.WriteResult{}, fmt.Errorf("%w: %w", rep.quorumError(0), refusals)
}

func siblingBytes(siblings []store.Sibling) (n int) {
	for _, s := range siblings {
		n += len(s.Value)
	}
	return n
}

// isFinalRefusal reports whether every other coordinator would return the same error.
func isFinalRefusal(err error) bool {
	return errors.Is(err, store.ErrInvalid) || errors.Is(err, store.ErrTooLarge) ||
		errors.Is(err, store.ErrBadContext) || errors.Is(err, store.ErrSiblings)
}
