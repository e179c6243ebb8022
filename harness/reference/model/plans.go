package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

// CheckStaging stages random membership changes on a node and then discards them. Each batch must
// be either refused as a whole or added to the plan. No change may be pending, and nobody else may
// use the node's plan. judge is called with each plan. The error is a *[Mismatch], or that of a
// failed call.
func CheckStaging(
	ctx context.Context, a *client.Admin, m client.Members, seed uint64, judge func(client.Plan),
) (err error) {
	p := &membershipPlanEpisode{randomSource: randomSource{rand.New(rand.NewPCG(seed, 1))}}
	layout, err := a.Ring(ctx)
	if err != nil {
		return err
	}

	p.replicas = layout.Replicas
	p.now.roles = map[store.NodeID]ring.Role{}
	for _, s := range m.Nodes {
		p.now.roles[s.ID] = s.Role
		p.members = append(p.members, s.ID)
	}
	defer func() {
		if len(p.now.staged) > 0 {
			_, abortErr := a.Abort(ctx, 0)
			err = cmp.Or(err, abortErr)
		}
	}()

	for range 4 {
		wishes := make([]client.Wish, 1+p.IntN(4))
		for i := range wishes {
			wishes[i] = p.drawStagedChange()
		}
		next, want := p.expectedPlanWith(wishes)
		plan, err := a.Stage(ctx, wishes...)
		p.logCall(err, "Stage(%q)", wishes)
		if err != nil && !errors.Is(err, store.ErrInvalid) {
			return err
		}
		if err == nil {
			p.now = next
			judge(plan)
		}
		if err := cmp.Or(p.expectError(err, want), p.checkPlan(plan, err)); err != nil {
			return err
		}
	}

	// A commit with a stale or wrong version number must be refused.
	number := pick(p.randomSource, m.Live[0].Number, m.Live[0].Number-1, m.Live[0].Number+1000)
	if _, err = a.Commit(ctx, number); err != nil && !errors.Is(err, store.ErrInvalid) {
		return err
	}
	p.logCall(err, "Commit(%d) after version %d", number, m.Live[0].Number)
	return p.expectError(err, store.ErrInvalid)
}

type membershipPlanEpisode struct {
	replicas int // a plan must leave so many members
	randomSource
	transcript
	members []store.NodeID
	now     planModel
	joiners int
}

// A planModel is the model of a plan: its wishes and the resulting roles.
type planModel struct {
	staged []client.Wish
	roles  map[store.NodeID]ring.Role
}

func (p *membershipPlanEpisode) drawStagedChange() client.Wish {
	w := client.Wish{
		Kind: pick(p.randomSource, client.WishSet, client.WishSet, client.WishSet, client.WishSet,
			client.WishJoin, client.WishReplace, client.WishReplace, client.WishLeave),
		Node: pick(p.randomSource, slices.Sorted(maps.Keys(p.now.roles))...),
	}
	if p.oneIn(12) {
		return client.Wish{Kind: client.WishForceRemove, Node: w.Node}
	}

	p.joiners++
	other := store.NodeID(fmt.Sprint("planned", p.joiners))
	if p.oneIn(10) {
		other = pick(p.randomSource, p.members...)
	}

	switch w.Kind {
	case client.WishLeave:
		return w
	case client.WishJoin:
		w.Node, w.Address = other, fmt.Sprintf("planned%d:1", p.joiners)
	case client.WishReplace:
		w.Other, w.Address = other, fmt.Sprintf("planned%d:1", p.joiners)
	}

	if p.oneIn(12) {
		w.Address = p.now.roles[pick(p.randomSource, slices.Sorted(maps.Keys(p.now.roles))...)].Address
	}
	if zone := pick(p.randomSource, "", "a", "b", "c", "d"); p.oneIn(2) {
		w.Zone = &zone
	}
	w.Capacity = pick(p.randomSource, 0, 0, 1, 2, 3, 7)
	return w
}

// expectedPlanWith returns the model's plan with more wishes added, or the error that the node must
// return.
func (p *membershipPlanEpisode) expectedPlanWith(more []client.Wish) (planModel, error) {
	m, forced := planModel{slices.Concat(p.now.staged, more), maps.Clone(p.now.roles)}, 0
	for _, w := range more {
		r, ok := m.roles[w.Node]
		_, taken := m.roles[w.Other]
		if w.Kind == client.WishForceRemove { // a node may be force-removed twice
			ok = slices.Contains(p.members, w.Node)
		}
		if ok == (w.Kind == client.WishJoin) || taken {
			return m, store.ErrInvalid
		}
		delete(m.roles, w.Node)
		if w.Kind == client.WishLeave || w.Kind == client.WishForceRemove {
			continue
		}
		r.ID, r.Address = cmp.Or(w.Other, w.Node), cmp.Or(w.Address, r.Address)
		r.Zone, r.Capacity = *cmp.Or(w.Zone, &r.Zone), cmp.Or(w.Capacity, r.Capacity, 1)
		m.roles[r.ID] = r
	}

	for _, w := range m.staged {
		if w.Kind == client.WishForceRemove {
			forced++
		}
	}

	addresses := map[string]bool{}
	for _, r := range m.roles {
		addresses[r.Address] = true
	}

	if 0 < forced && forced < len(m.staged) || len(m.roles) < p.replicas || len(addresses) < len(m.roles) {
		return m, store.ErrInvalid
	}
	return m, nil
}

// checkPlan checks that a plan has the model's wishes, a share for each role, and no partitions for
// other nodes.
func (p *membershipPlanEpisode) checkPlan(plan client.Plan, stageErr error) error {
	if stageErr != nil {
		return nil
	}
	left := maps.Clone(p.now.roles)
	for _, s := range plan.Shares {
		r, stays := left[s.ID]
		if delete(left, s.ID); stays && r != s.Role || !stays && s.After > 0 {
			return p.expect(false, "The plan has %+v, and the role is %+v.", s, r)
		}
	}
	return p.expect(len(left) == 0 && fmt.Sprint(plan.Wishes) == fmt.Sprint(p.now.staged),
		"The plan has the wishes %q and the shares %+v.", plan.Wishes, plan.Shares)
}
