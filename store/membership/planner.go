package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// wishesMax is the largest number of wishes in a plan.
const wishesMax = 1000

// A Planner stages operators' changes (wishes) until they are committed. They exist only in this
// node's memory. A commit names the number of the new version, so a plan that was made for another
// layout is refused.
type Planner struct {
	// Replicas is the configured N. A cluster that started with fewer nodes keeps fewer copies,
	// and adds one for each node that joins. 0 leaves the number of copies unchanged.
	Replicas int

	self    store.NodeID
	keeper  *Keeper
	waiting func() []store.Member // nodes that wait for a role

	mu               sync.Mutex // guards what follows; never held during a wait
	wishes           []Wish
	abortedPlanCount uint64 // number of plans deleted so far
}

// NewPlanner returns a planner without wishes. waiting returns the nodes that wait for a role.
func NewPlanner(self store.NodeID, k *Keeper, waiting func() []store.Member) *Planner {
	return &Planner{self: self, keeper: k, waiting: waiting}
}

// A Preview shows what a plan would change.
type Preview struct {
	Number   uint64 // number of the version that a commit would create
	Wishes   []Wish // empty: nothing is planned
	From, To *ring.Layout
}

// Stage adds wishes, all or none, and returns a preview of the plan.
func (p *Planner) Stage(wishes []Wish) (Preview, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := slices.Concat(p.wishes, wishes)
	if len(all) > wishesMax {
		return Preview{}, fmt.Errorf("stage: %d changes, %d at most: commit or abort some: %w",
			len(all), wishesMax, store.ErrInvalid)
	}
	v, err := p.preview(all)
	if err != nil {
		return Preview{}, fmt.Errorf("stage: %w", err)
	}
	p.wishes = all
	return v, nil
}

// Preview returns a preview of the plan.
func (p *Planner) Preview() (Preview, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	v, err := p.preview(p.wishes)
	if err != nil {
		if len(p.wishes) > 0 {
			err = fmt.Errorf("the plan does not fit the current members any more, delete it with 'abort': %w", err)
		}
		return Preview{}, fmt.Errorf("plan: %w", err)
	}
	return v, nil
}

func (p *Planner) preview(wishes []Wish) (Preview, error) {
	h := p.keeper.Now()
	if !h.Joined() {
		return Preview{}, fmt.Errorf("%s has not joined a cluster, ask a member: %w", p.self, store.ErrNotMember)
	}

	from := h.Newest().Layout
	v := Preview{Number: h.Newest().Number + 1, Wishes: slices.Clone(wishes), From: from, To: from}
	if len(wishes) == 0 {
		return v, nil
	}

	planned, err := applyWishes(from.Roles(), wishes, p.waiting())
	if err != nil {
		return Preview{}, err
	}

	for _, n := range planned.forced {
		if !slices.Contains(h.Waits(), n) {
			return Preview{}, fmt.Errorf("%s is no member: %w", n, store.ErrInvalid)
		}
	}

	for _, r := range planned.roles {
		if h.Fenced(r.ID) {
			return Preview{}, fmt.Errorf(
				"%s was removed, and its name never comes back: wipe it and join it under a new one: %w",
				r.ID, transition.ErrRemoved)
		}
	}

	if v.To, err = from.Grow(planned.roles, max(from.Replicas(), p.replicaCount(planned.roles))); err != nil {
		return Preview{}, fmt.Errorf("%w: %w", store.ErrInvalid, err)
	}
	return v, nil
}

// replicaCount returns the configured N, capped at the number of roles.
func (p *Planner) replicaCount(roles []ring.Role) int { return min(p.Replicas, len(roles)) }

// Commit turns the plan into the layout version with the given number, and clears the plan. It
// returns once the version is on this node's disk. Gossip spreads it to the other nodes.
func (p *Planner) Commit(ctx context.Context, number uint64) (transition.Version, error) {
	p.mu.Lock()
	wishes, aborted := p.wishes, p.abortedPlanCount
	p.mu.Unlock()

	if len(wishes) == 0 {
		return transition.Version{}, fmt.Errorf(
			"commit: nothing is planned on %s: stage join, leave, replace, set or force-remove on it first: %w",
			p.self, store.ErrInvalid)
	}

	h, err := p.keeper.Change(ctx, func(h transition.History) (transition.History, error) {
		if !h.Joined() {
			return h, fmt.Errorf("commit: %s has not joined a cluster: %w", p.self, store.ErrNotMember)
		}
		planned, err := applyWishes(h.Newest().Layout.Roles(), wishes, p.waiting())
		switch {
		case err != nil:
			return h, err
		case len(planned.forced) > 0:
			return h.ForceRemove(p.self, number, planned.forced...)
		}
		return h.Grow(p.self, number, planned.roles, p.replicaCount(planned.roles))
	})
	if err != nil {
		return transition.Version{}, withOperatorAdvice(err)
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	if p.abortedPlanCount == aborted { // otherwise p.wishes belongs to a newer plan
		// Keep the wishes that were staged during the commit.
		p.wishes = slices.Clone(p.wishes[len(wishes):])
	}

	for _, v := range h.Live() {
		if v.Number == number {
			return v, nil
		}
	}
	return h.Oldest(), nil // the version has already settled and was replaced by another
}

// Abort removes the wishes, if there are any, and returns 0. Otherwise it aborts the pending
// change by a new version with that number, and returns the number.
func (p *Planner) Abort(ctx context.Context, number uint64) (uint64, error) {
	p.mu.Lock()
	had := len(p.wishes) > 0
	p.wishes = nil
	p.abortedPlanCount++
	p.mu.Unlock()

	if had {
		return 0, nil
	}
	if _, err := p.keeper.Change(ctx, func(h transition.History) (transition.History, error) {
		return h.Abort(p.self, number)
	}); err != nil {
		return 0, withOperatorAdvice(err)
	}
	return number, nil
}

// withOperatorAdvice adds to an error what an operator can do about it.
func withOperatorAdvice(err error) error {
	for _, a := range []struct {
		sentinel error
		hint     string
	}{
		{transition.ErrPending, "wait until 'members' shows that it has settled, or abort it"},
		{transition.ErrVersion, "look at 'plan' again: the layout has changed since"},
		{transition.ErrRemoved, "wipe it and join it under a new name"},
		{transition.ErrNothingPending, "undo a settled change by a new plan"},
	} {
		if errors.Is(err, a.sentinel) {
			return fmt.Errorf("%w; %s: %w", err, a.hint, store.ErrInvalid)
		}
	}
	return err
}
