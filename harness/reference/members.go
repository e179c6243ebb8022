package reference

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
)

// machineOfNode returns the machine on which a node runs.
func machineOfNode(n store.NodeID) harness.NodeID { return harness.MachineOf(harness.NodeID(n)) }

func machinesOfNodes(nodes []store.NodeID) (out []harness.NodeID) {
	for _, n := range nodes {
		out = append(out, machineOfNode(n))
	}
	return out
}

// allMachines lists all machines, including spares.
func allMachines(c harness.Cluster) []harness.NodeID {
	out := c.Nodes()
	if r, ok := c.(harness.Resizer); ok {
		out = append(out, r.Spares()...)
	}
	return out
}

// memberMachines lists the machines whose nodes have not left, and have not been replaced.
func (t *Target) memberMachines(c harness.Cluster) []harness.NodeID {
	return slices.DeleteFunc(allMachines(c), func(n harness.NodeID) bool {
		_, isVacated := t.vacated.Load(n)
		return isVacated
	})
}

// Join makes the node on a machine a member.
func (t *Target) Join(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	t.vacated.Delete(n)
	return t.changeMembership(ctx, c, func(m client.Members) ([]client.Wish, error) {
		if _, isMember := memberOnMachine(m, n); isMember {
			return nil, nil
		}
		who, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Members))
		if err != nil {
			return nil, err
		}
		return []client.Wish{{Kind: client.WishJoin, Node: who.Node}}, nil
	})
}

// Leave removes the node on a machine from the members.
func (t *Target) Leave(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	var id store.NodeID
	err := t.changeMembership(ctx, c, func(m client.Members) ([]client.Wish, error) {
		var isMember bool
		if id, isMember = memberOnMachine(m, n); !isMember {
			return nil, nil
		}
		return []client.Wish{{Kind: client.WishLeave, Node: id}}, nil
	})
	if err == nil {
		t.vacated.Store(n, true)
	}
	return t.recordDeparture(id, err)
}

// recordDeparture records for the audit that a node has left, unless err is set. It returns err.
func (t *Target) recordDeparture(n store.NodeID, err error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil && n != "" {
		if t.departed == nil {
			t.departed = map[store.NodeID]bool{}
		}
		t.departed[n] = true
	}
	return err
}

// departedNodes returns the nodes that have left, sorted.
func (t *Target) departedNodes() []store.NodeID {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Sorted(maps.Keys(t.departed))
}

// Replace makes a node a member in the place of one that is lost for good. It then removes the
// lost node by force, because that node cannot hand over its data, and others would wait for it.
func (t *Target) Replace(ctx context.Context, c harness.Cluster, gone, by harness.NodeID) error {
	who, err := callAdmin(ctx, c, by, adaptAdminMethod((*client.Admin).Members))
	if err != nil {
		return err
	}

	var lost store.NodeID
	err = t.changeMembership(ctx, c, func(m client.Members) ([]client.Wish, error) {
		id, isMember := memberOnMachine(m, gone)
		if at, joined := memberOnMachine(m, by); !isMember || joined && (at == who.Node || by != gone) {
			return nil, nil
		}
		return []client.Wish{{Kind: client.WishReplace, Node: id, Other: who.Node}}, nil
	})
	if err != nil {
		return err
	}

	err = t.changeMembership(ctx, c, func(m client.Members) ([]client.Wish, error) {
		for _, s := range m.Nodes { // the lost node is leaving by now
			if machineOfNode(s.ID) == gone && s.ID != who.Node && s.State != removedByForce {
				lost = s.ID
			}
		}
		if lost == "" {
			return nil, nil
		}
		// Wait until this node knows of the replacement. Otherwise the removal would conflict with
		// it, and one of the two changes would be discarded.
		successor, _ := memberOnMachine(m, by)
		if _, stays := memberOnMachine(m, gone); stays && successor != who.Node {
			return nil, fmt.Errorf("%s has not heard that %s is replaced", m.Node, gone)
		}
		return []client.Wish{{Kind: client.WishForceRemove, Node: lost}}, nil
	})
	if err == nil && gone != by {
		t.vacated.Store(gone, true)
	}
	return t.recordDeparture(lost, err)
}

// Weigh gives a member another zone and capacity. Data moves as after any change of members.
func (t *Target) Weigh(ctx context.Context, c harness.Cluster, n harness.NodeID, zone string, capacity int) error {
	return t.changeMembership(ctx, c, func(m client.Members) ([]client.Wish, error) {
		id, isMember := memberOnMachine(m, n)
		if !isMember {
			return nil, harness.NotDone(fmt.Errorf("%s is no member", n))
		}
		for _, s := range m.Nodes {
			if s.ID == id && s.Zone == zone && s.Capacity == capacity {
				return nil, nil
			}
		}
		return []client.Wish{{Kind: client.WishSet, Node: id, Zone: &zone, Capacity: capacity}}, nil
	})
}

// States of members, as the store names them.
const (
	leaving        = "leaving"
	removedByForce = "removed by force"
)

// memberOnMachine returns the member that runs on a machine, according to the newest layout.
func memberOnMachine(m client.Members, n harness.NodeID) (store.NodeID, bool) {
	for _, s := range m.Nodes {
		if machineOfNode(s.ID) == n && s.State != leaving && s.State != removedByForce {
			return s.ID, true
		}
	}
	return "", false
}

// changeMembership stages and commits a membership change on the node with the newest layout.
// wishes receives that node's view and returns the change, or an empty list if there is nothing to
// do.
func (t *Target) changeMembership(
	ctx context.Context, c harness.Cluster, wishes func(client.Members) ([]client.Wish, error),
) error {
	at, known, err := t.nodeWithNewestLayout(ctx, c)
	if err != nil {
		return err
	}

	list, err := wishes(known)
	if err != nil || len(list) == 0 {
		return err
	}

	number, err := t.stagePlan(ctx, c, at, list)
	if err != nil {
		return err
	}
	if seen := newestLayoutNumber(known); number <= seen { // its disk has just been replaced
		return fmt.Errorf("%s no longer knows layout %d, on which the change rests", at, seen)
	}

	if err = t.commitPlan(ctx, c, at, number); err == nil && list[0].Kind == client.WishForceRemove {
		// A forced removal cannot be aborted. Try anyway: if the node allows it, the audit finds
		// the removed member.
		_, _ = callAdmin(ctx, c, at, func(ctx context.Context, a *client.Admin) (uint64, error) {
			return a.Abort(ctx, number+1)
		})
	}
	return err
}

// stagePlan replaces a node's plan with the wishes, and returns the plan's version number.
func (t *Target) stagePlan(
	ctx context.Context, c harness.Cluster, at harness.NodeID, wishes []client.Wish,
) (uint64, error) {
	return callAdmin(ctx, c, at, func(ctx context.Context, a *client.Admin) (uint64, error) {
		plan, err := a.Plan(ctx)
		// An old plan that does not fit the members any more is an error. It is discarded, too.
		stale := errors.Is(err, store.ErrInvalid)
		if err == nil && len(plan.Wishes) > 0 || stale { // left over from an interrupted attempt
			_, err = a.Abort(ctx, plan.Number)
		}
		if err == nil {
			plan, err = a.Stage(ctx, wishes...)
		}
		if err == nil {
			t.checkMembershipPlan(at, plan)
		}
		return plan.Number, err
	})
}

func (t *Target) commitPlan(ctx context.Context, c harness.Cluster, at harness.NodeID, number uint64) error {
	_, err := callAdmin(ctx, c, at, func(ctx context.Context, a *client.Admin) (struct{}, error) {
		committed, err := a.Commit(ctx, number)
		t.expectContract(at, err != nil || committed.Number >= number, "plan %d became version %d",
			number, committed.Number)
		return struct{}{}, err
	})
	return err
}

// nodeWithNewestLayout returns the member with the newest layout. If several have it, it returns
// the one that believes most nodes to be up. During a partition an operator would choose that one,
// too.
func (t *Target) nodeWithNewestLayout(
	ctx context.Context, c harness.Cluster,
) (at harness.NodeID, known client.Members, err error) {
	var errs []error
	for _, n := range allMachines(c) {
		m, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Members))
		if err != nil {
			errs = append(errs, err)
			continue
		}
		better := newestLayoutNumber(m) > newestLayoutNumber(known) ||
			newestLayoutNumber(m) == newestLayoutNumber(known) && countUpNodes(m) > countUpNodes(known)
		if id, isMember := memberOnMachine(m, n); isMember && id == m.Node && better {
			at, known = n, m
		}
	}

	if at == "" {
		return "", client.Members{}, fmt.Errorf("no member answers: %w", errors.Join(errs...))
	}
	return at, known, nil
}

// countUpNodes counts the nodes that a node believes to be up.
func countUpNodes(m client.Members) (up int) {
	for _, s := range m.Nodes {
		if s.Up {
			up++
		}
	}
	return up
}

func newestLayoutNumber(m client.Members) uint64 {
	if len(m.Live) == 0 {
		return 0
	}
	return m.Live[len(m.Live)-1].Number
}

// View returns the members as the node on a machine sees them. A change is complete for the node
// when it uses only one layout and holds no data that belongs to others. A node that has left
// keeps its records, which nobody reads any more. Only its hints count.
func (t *Target) View(ctx context.Context, c harness.Cluster, n harness.NodeID) (harness.MemberView, error) {
	m, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Members))
	if err != nil {
		return harness.MemberView{}, err
	}

	moves, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Transfers))
	if err != nil {
		return harness.MemberView{}, err
	}

	held := moves.Held
	if _, isMember := memberOnMachine(m, n); !isMember {
		held = moves.Hints
	}

	v := harness.MemberView{Settled: len(m.Live) == 1 && held == 0}
	for _, s := range m.Nodes {
		if s.State != leaving && s.State != removedByForce {
			v.Nodes = append(v.Nodes, harness.NodeID(s.ID))
		}
	}

	slices.SortFunc(v.Nodes, func(a, b harness.NodeID) int {
		return strings.Compare(string(harness.MachineOf(a)), string(harness.MachineOf(b)))
	})
	for _, n := range v.Nodes {
		v.Members = append(v.Members, harness.MachineOf(n))
	}
	return v, nil
}

var _ harness.MemberChanger = (*Target)(nil)
