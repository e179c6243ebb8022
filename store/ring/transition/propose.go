package transition

import (
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// LiveMax limits the number of live versions: the settled one, a plan, its abort and a removal by
// force.
const LiveMax = 4

// Errors of proposals and merges.
var (
	// wait until the pending change has settled, or abort it
	ErrPending = errors.New("a change is pending")
	// another version was committed since the plan was made: plan again
	ErrVersion = errors.New("not the next version")
	// a removed id cannot be used again: join under a new one
	ErrRemoved = errors.New("node was removed")
	// the histories are of different clusters, or diverged after a forced removal
	ErrForked         = errors.New("histories of two clusters")
	ErrNothingPending = errors.New("nothing pending to be undone") // the change has settled

	// ErrOutdated means that the disk of this node has missed a sweep (see [History.Outdated]).
	ErrOutdated = errors.New("it may hold values that were deleted")
)

// Commit appends a planned version. [ring.Layout.Change] computes its layout from the newest one
// and the roles. self must be a member, and number must be the next version number.
//
// No change may be pending, except one sweep. A sweep has the same owners, so data can be copied
// from them. It may also be waiting for the very node that the new version replaces.
func (h History) Commit(self store.NodeID, number uint64, roles []ring.Role) (History, error) {
	return h.Grow(self, number, roles, 0)
}

// Grow is like Commit but also raises the number of owners per partition to replicas, if that is
// higher than the current number.
func (h History) Grow(self store.NodeID, number uint64, roles []ring.Role, replicas int) (History, error) {
	if err := h.checkMayPropose(self, number); err != nil {
		return h, fmt.Errorf("commit version %d: %w", number, err)
	}
	if !h.Settled() && (len(h.live) > 2 || h.Newest().Kind != Sweep) {
		return h, fmt.Errorf("commit version %d: %w: %d of %d live", number, ErrPending, h.Newest().Number, len(h.live))
	}

	for _, r := range roles {
		if h.Fenced(r.ID) {
			return h, fmt.Errorf("commit version %d: %s: %w", number, r.ID, ErrRemoved)
		}
	}

	l, err := h.Newest().Layout.Grow(roles, max(replicas, h.Newest().Layout.Replicas()))
	if err != nil {
		return h, fmt.Errorf("commit version %d: %w", number, err)
	}
	return h.withNewVersion(number, Planned, l, nil), nil
}

// Sweep appends a version with the same owners. Once it has settled, every write that began before
// it has ended, and replicas refuse late messages of such writes. Tombstones can then be deleted
// (package reap). self must be a member, no change may be pending, and number must be the next
// version number.
func (h History) Sweep(self store.NodeID, number uint64) (History, error) {
	if err := h.checkMayPropose(self, number); err != nil {
		return h, fmt.Errorf("sweep as version %d: %w", number, err)
	}
	if !h.Settled() {
		return h, fmt.Errorf("sweep as version %d: %w: %d of %d live",
			number, ErrPending, h.Newest().Number, len(h.live))
	}
	return h.withNewVersion(number, Sweep, h.Newest().Layout, nil), nil
}

// Abort appends a version with the owners of the oldest live one. Writes still go to the owners of
// the aborted version until all nodes know of the abort.
func (h History) Abort(self store.NodeID, number uint64) (History, error) {
	if err := h.checkMayPropose(self, number); err != nil {
		return h, fmt.Errorf("abort as version %d: %w", number, err)
	}
	// Once this node has sync-acked, others may already have settled the change.
	if h.Settled() || h.Newest().Kind != Planned && h.Newest().Kind != Sweep || h.syncAck[self] >= h.Newest().Number {
		return h, fmt.Errorf("abort as version %d: %w", number, ErrNothingPending)
	}
	return h.withNewVersion(number, Abort, h.Oldest().Layout, nil), nil
}

// ForceRemove appends a version without nodes that will not come back. It is allowed while a
// change is pending, because the change may be waiting for these nodes. Writes that only they hold
// are lost.
func (h History) ForceRemove(self store.NodeID, number uint64, nodes ...store.NodeID) (History, error) {
	if err := h.checkMayPropose(self, number); err != nil {
		return h, fmt.Errorf("remove by force as version %d: %w", number, err)
	}

	base, waits := h.Newest().Layout, h.Waits()
	for _, n := range nodes {
		if !slices.Contains(waits, n) || n == self {
			return h, fmt.Errorf("remove %s by force, on %s: want another member: %w", n, self, store.ErrInvalid)
		}
	}

	roles := slices.DeleteFunc(slices.Clone(base.Roles()), func(r ring.Role) bool {
		return slices.Contains(nodes, r.ID)
	})
	l, err := base.Change(roles)
	if err != nil {
		return h, fmt.Errorf("remove by force as version %d: %w", number, err)
	}
	return h.withNewVersion(number, Forced, l, nodes), nil
}

func (h History) checkMayPropose(self store.NodeID, number uint64) error {
	if len(h.live) == 0 {
		return fmt.Errorf("%s has not joined a cluster: %w", self, store.ErrInvalid)
	}
	if _, ok := h.Newest().Layout.Member(self); !ok || h.Fenced(self) {
		return fmt.Errorf("%s is no member, ask one that stays: %w", self, store.ErrInvalid)
	}
	if next := h.Newest().Number + 1; number != next {
		return fmt.Errorf("%w, which is %d", ErrVersion, next)
	}
	if len(h.live) >= LiveMax {
		return fmt.Errorf("%w: %d versions are live", ErrPending, len(h.live))
	}
	return nil
}

func (h History) withNewVersion(number uint64, kind Kind, l *ring.Layout, forced []store.NodeID) History {
	h.live = append(slices.Clone(h.live), newVersion(h.Newest().ID, number, kind, l, forced))
	return h
}
