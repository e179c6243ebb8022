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

// Plan stages random membership changes on a node and then discards them. Each batch must be
// either refused as a whole or added to the plan. No change may be pending, and nobody else may
// use the node's plan. judge is called with each plan. The error is a *[Wrong], or that of a
// failed call.
func Plan(ctx context.Context, a *client.Admin, m client.Members, seed uint64,
	judge func(client.Plan),
) (err error) {
	p := &planner{dice: dice{rand.New(rand.NewPCG(seed, 1))}}
	p.now.roles = map[store.NodeID]ring.Role{}
	for _, s := range m.Nodes {
		p.now.roles[s.ID] = s.Role
		p.members = append(p.members, s.ID)
	}
	defer func() {
		if len(p.now.wishes) > 0 {
			_, aborted := a.Abort(ctx, 0)
			err = cmp.Or(err, aborted)
		}
	}()
	for range 4 {
		wishes := make([]client.Wish, 1+p.IntN(4))
		for i := range wishes {
			wishes[i] = p.draw()
		}
		next, want := p.with(wishes)
		plan, err := a.Stage(ctx, wishes...)
		p.note(err, "Stage(%q)", wishes)
		if err != nil && !errors.Is(err, store.ErrInvalid) {
			return err
		}
		if err == nil {
			p.now = next
			judge(plan)
		}
		if err := cmp.Or(p.ended(err, want), p.shown(plan, err)); err != nil {
			return err
		}
	}
	// A commit with a stale or wrong version number must be refused.
	number := pick(p.dice, m.Live[0].Number, m.Live[0].Number-1, m.Live[0].Number+1000)
	if _, err = a.Commit(ctx, number); err != nil && !errors.Is(err, store.ErrInvalid) {
		return err
	}
	p.note(err, "Commit(%d) after version %d", number, m.Live[0].Number)
	return p.ended(err, store.ErrInvalid)
}

type planner struct {
	dice
	transcript
	members []store.NodeID
	now     draft
	joiners int
}

// A draft is the model of a plan: its wishes and the resulting roles.
type draft struct {
	wishes []client.Wish
	roles  map[store.NodeID]ring.Role
}

func (p *planner) draw() client.Wish {
	w := client.Wish{
		Kind: pick(p.dice, client.WishSet, client.WishSet, client.WishSet, client.WishSet,
			client.WishJoin, client.WishReplace, client.WishReplace, client.WishLeave),
		Node: pick(p.dice, slices.Sorted(maps.Keys(p.now.roles))...),
	}
	if p.oneIn(12) {
		return client.Wish{Kind: client.WishForceRemove, Node: w.Node}
	}
	p.joiners++
	other := store.NodeID(fmt.Sprint("planned", p.joiners))
	if p.oneIn(10) {
		other = pick(p.dice, p.members...)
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
		w.Address = p.now.roles[pick(p.dice, slices.Sorted(maps.Keys(p.now.roles))...)].Address
	}
	if zone := pick(p.dice, "", "a", "b", "c", "d"); p.oneIn(2) {
		w.Zone = &zone
	}
	w.Capacity = pick(p.dice, 0, 0, 1, 2, 3, 7)
	return w
}

// with returns the model's plan with more wishes added, or the error that the node must return.
func (p *planner) with(more []client.Wish) (draft, error) {
	d, forced := draft{slices.Concat(p.now.wishes, more), maps.Clone(p.now.roles)}, 0
	for _, w := range more {
		r, is := d.roles[w.Node]
		_, taken := d.roles[w.Other]
		if w.Kind == client.WishForceRemove { // a node may be force-removed twice
			is = slices.Contains(p.members, w.Node)
		}
		if is == (w.Kind == client.WishJoin) || taken {
			return d, store.ErrInvalid
		}
		delete(d.roles, w.Node)
		if w.Kind == client.WishLeave || w.Kind == client.WishForceRemove {
			continue
		}
		r.ID, r.Address = cmp.Or(w.Other, w.Node), cmp.Or(w.Address, r.Address)
		r.Zone, r.Capacity = *cmp.Or(w.Zone, &r.Zone), cmp.Or(w.Capacity, r.Capacity, 1)
		d.roles[r.ID] = r
	}
	for _, w := range d.wishes {
		if w.Kind == client.WishForceRemove {
			forced++
		}
	}
	addresses := map[string]bool{}
	for _, r := range d.roles {
		addresses[r.Address] = true
	}
	if 0 < forced && forced < len(d.wishes) || len(d.roles) < ring.DefaultReplicas ||
		len(addresses) < len(d.roles) {
		return d, store.ErrInvalid
	}
	return d, nil
}

// shown checks that a plan has the model's wishes, a share for each role, and no partitions for
// other nodes.
func (p *planner) shown(plan client.Plan, refused error) error {
	if refused != nil {
		return nil
	}
	left := maps.Clone(p.now.roles)
	for _, s := range plan.Shares {
		r, stays := left[s.ID]
		if delete(left, s.ID); stays && r != s.Role || !stays && s.After > 0 {
			return p.expect(false, "The plan has %+v, and the role is %+v.", s, r)
		}
	}
	return p.expect(len(left) == 0 && fmt.Sprint(plan.Wishes) == fmt.Sprint(p.now.wishes),
		"The plan has the wishes %q and the shares %+v.", plan.Wishes, plan.Shares)
}
