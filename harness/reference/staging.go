package reference

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

// checkRandomStagedPlans makes a quiescent node stage random membership changes without committing
// them, and checks the plans against a model.
func (t *Target) checkRandomStagedPlans(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	_, err := callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (client.Members, error) {
		m, err := a.Members(ctx)
		if _, ok := memberOnMachine(m, n); err != nil || !ok || len(m.Live) > 1 || t.writeIDs == nil {
			return m, err
		}
		if _, err := a.Abort(ctx, 0); err != nil && !isUnexpectedError(err) { // a plan may be left over
			return m, err
		}
		return m, checkStaging(ctx, a, m, t.writeIDs.Named("plans of "+string(n)), func(p client.Plan) {
			t.checkMembershipPlan(n, p)
		})
	})

	if violation, ok := errors.AsType[stagingViolation](err); ok {
		t.recordViolation("plans-match-model", n, violation.Error())
		return nil
	}
	return err
}

// checkStaging stages random membership changes on a node and then discards them. Each batch must
// be either refused as a whole or added to the plan. No change may be pending, and nobody else may
// use the node's plan. onPlan is called with each plan. The error is a [stagingViolation], or that
// of a failed call.
func checkStaging(
	ctx context.Context, a *client.Admin, m client.Members, seed uint64, onPlan func(client.Plan),
) (err error) {
	p := &stagingCheck{Rand: rand.New(rand.NewPCG(seed, 1))}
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
			onPlan(plan)
		}
		if violation := p.expectError(err, want); violation != nil {
			return violation
		}
		if violation := p.checkPlan(plan, err); violation != nil {
			return violation
		}
	}

	// A commit with a stale or wrong version number must be refused.
	number := pick(p.Rand, m.Live[0].Number, m.Live[0].Number-1, m.Live[0].Number+1000)
	if _, err = a.Commit(ctx, number); err != nil && !errors.Is(err, store.ErrInvalid) {
		return err
	}
	p.logCall(err, "Commit(%d) after version %d", number, m.Live[0].Number)
	return p.expectError(err, store.ErrInvalid)
}

// A stagingViolation lists the calls so far, and says how the last response contradicts the model.
type stagingViolation string

func (v stagingViolation) Error() string { return string(v) }

// A stagingCheck is the state of [checkStaging].
type stagingCheck struct {
	*rand.Rand
	replicas int // a plan must leave so many members
	members  []store.NodeID
	now      planModel
	joiners  int
	calls    []string
}

func (p *stagingCheck) oneIn(n int) bool { return p.IntN(n) == 0 }

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func (p *stagingCheck) logCall(err error, format string, args ...any) {
	call := fmt.Sprintf(format, args...)
	if err != nil {
		call += ": " + err.Error()
	}
	p.calls = append(p.calls, call)
}

// expect returns a [stagingViolation] of the last call, unless holds is true.
func (p *stagingCheck) expect(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	text := strings.Join(p.calls, "; ") + ". " + fmt.Sprintf(format, args...)
	return stagingViolation(strings.ReplaceAll(text, "\n", "; "))
}

func (p *stagingCheck) expectError(err, want error) error {
	return p.expect(errors.Is(err, want), "Its error should be %v, but is %v", want, err)
}

// A planModel is the model of a plan: its wishes and the resulting roles.
type planModel struct {
	staged []client.Wish
	roles  map[store.NodeID]ring.Role
}

func (p *stagingCheck) drawStagedChange() client.Wish {
	w := client.Wish{
		Kind: pick(p.Rand, client.WishSet, client.WishSet, client.WishSet, client.WishSet,
			client.WishJoin, client.WishReplace, client.WishReplace, client.WishLeave),
		Node: pick(p.Rand, slices.Sorted(maps.Keys(p.now.roles))...),
	}
	if p.oneIn(12) {
		return client.Wish{Kind: client.WishForceRemove, Node: w.Node}
	}

	p.joiners++
	other := store.NodeID(fmt.Sprint("planned", p.joiners))
	if p.oneIn(10) {
		other = pick(p.Rand, p.members...)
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
		w.Address = p.now.roles[pick(p.Rand, slices.Sorted(maps.Keys(p.now.roles))...)].Address
	}
	if zone := pick(p.Rand, "", "a", "b", "c", "d"); p.oneIn(2) {
		w.Zone = &zone
	}
	w.Capacity = pick(p.Rand, 0, 0, 1, 2, 3, 7)
	return w
}

// expectedPlanWith returns the model's plan with more wishes added, or the error that the node must
// return.
func (p *stagingCheck) expectedPlanWith(more []client.Wish) (planModel, error) {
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
func (p *stagingCheck) checkPlan(plan client.Plan, stageErr error) error {
	if stageErr != nil {
		return nil
	}
	left := maps.Clone(p.now.roles)
	for _, s := range plan.Shares {
		r, stays := left[s.ID]
		if delete(left, s.ID); stays && r != s.Role || !stays && s.After > 0 {
			return p.expect(false, "The plan has %+v, and the role is %+v", s, r)
		}
	}
	return p.expect(len(left) == 0 && fmt.Sprint(plan.Wishes) == fmt.Sprint(p.now.staged),
		"The plan has the wishes %q and the shares %+v", plan.Wishes, plan.Shares)
}
