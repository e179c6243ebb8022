package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/parallel"
)

// The membership of a third-party store is changed by commands from its target file. Such a store
// may need a new node to be announced before it starts, and a non-member may exit or give
// arbitrary answers. So only members are queried, and the registry tolerates the exit of nodes
// that join or leave.

// A membershipCommandStore is a store whose members change by commands.
type membershipCommandStore interface {
	commandDrivenStore
	harness.Admitter
	// MembersListedBy is a cheaper View, which does not ask whether the node has data to move.
	MembersListedBy(ctx context.Context, c harness.Cluster, n harness.NodeID) ([]harness.NodeID, error)
}

// kindForMembershipCommands returns the changes that a store has commands and enough nodes for.
func kindForMembershipCommands(store membershipCommandStore, c harness.Cluster) (Kind, error) {
	names, err := store.Faults(c, MembershipKind)
	k := membershipFaults
	k.Faults = nil
	for _, m := range membershipFaults.Faults {
		if slices.Contains(names, membershipOperation(harness.Fault{Name: m.Name})) {
			m.Nodes = min(m.Nodes, 3) // the remaining two are a majority
			k.Faults = append(k.Faults, m)
		}
	}
	return k, err
}

// checkCommands requires a cluster that can add machines, and commands for the named changes.
func (m *Membership) checkCommands(c harness.Cluster) error {
	k, err := kindForMembershipCommands(m.commands, c)
	m.supported = k
	if !k.IsSupportedBy(c) {
		k.Faults = membershipFaults.Faults
		return k.checkSupported(c, nil)
	}
	if err != nil {
		return fmt.Errorf("nemesis %s: %w", MembershipKind, err)
	}

	const why = "leave needs 3 nodes and more than the store's minimum, " +
		"replace needs 3 nodes and the command membership.remove"
	m.skipped = nil
	for _, name := range []string{"leave", "replace"} {
		names := func(n string) bool { return strings.HasSuffix(n, name) }
		switch {
		case k.Fits([]string{name}, len(c.Nodes())):
		case len(m.Names) == 0:
			m.skipped = append(m.skipped, harness.Skip{Kind: MembershipKind, Name: name, Why: why})
		case slices.ContainsFunc(m.Names, names):
			return fmt.Errorf("nemesis %s=%s: %s", MembershipKind, name, why)
		}
	}
	return k.checkSupported(c, m.Names)
}

// Skipped lists the default changes for which the store lacks commands or nodes.
func (m *Membership) Skipped() []harness.Skip { return m.skipped }

// supportedKind returns the kind from which a plan draws.
func (m *Membership) supportedKind() Kind {
	if m.commands == nil {
		return membershipFaults
	}
	return m.supported
}

// A commandDrivenChange makes or reverts one membership change of a third-party store. Its methods
// are called with the registry's lock held.
type commandDrivenChange struct {
	membershipChange
	commands membershipCommandStore
}

// inject makes the change. It verifies that a majority of the members reported the old membership
// before, and that a majority of the new members reports the new one afterwards.
func (ch commandDrivenChange) inject(ctx context.Context) error {
	if err := ch.expectOriginalMembers(ctx); err != nil {
		return err
	}

	began := ch.now()
	err := ch.apply(ctx)
	if err == nil {
		err = ch.awaitMajorityView(ctx, ch.membersDuring(), false)
		ch.recordMembersProbe(phaseDuring, ch.membersDuring(), err)
	}

	ch.reg.running.Delete(MembershipKind)
	if err != nil {
		ch.addProblem("the members were not changed: %v", ch.recordChangeEnd(ctx, err))
		return err
	}

	ch.Injected = began
	return nil
}

func (ch commandDrivenChange) apply(ctx context.Context) error {
	f := ch.fault
	if membershipOperation(f) == "leave" {
		return ch.removeMember(ctx, f.Nodes[0])
	}
	if err := ch.Add(ctx, f.Spare); err != nil {
		return err
	}
	if membershipOperation(f) == "join" {
		return ch.addMember(ctx, f.Spare, "")
	}

	// The old node's disk is wiped later, once the store has certainly removed it.
	ch.reg.markDead(f.Nodes[0], f.ID)
	if err := ch.Kill(ctx, f.Nodes[0]); err != nil {
		return err
	}
	return ch.addMember(ctx, f.Spare, f.Nodes[0])
}

// heal reverts the change, even a partial one. It verifies that all running members report the old
// membership again, and have no data left to move.
func (ch commandDrivenChange) heal(ctx context.Context) error {
	defer ch.reg.running.Delete(MembershipKind)
	if err := ch.revert(ctx); err != nil {
		ch.addProblem("the members were not restored: %v", ch.recordChangeEnd(ctx, err))
		return err
	}
	ch.Healed = ch.now()
	return nil
}

func (ch commandDrivenChange) revert(ctx context.Context) error {
	f := ch.fault
	if ch.Injected > 0 {
		if err := ch.awaitSettled(ctx, ch.membersDuring()); err != nil {
			return err
		}
	}

	for _, n := range f.Nodes {
		if err := ch.readmitNode(ctx, n); err != nil {
			return err
		}
	}

	added := slices.Contains(ch.Spares(), f.Spare)
	if added {
		if err := ch.removeMember(ctx, f.Spare); err != nil {
			return err
		}
	}
	if err := ch.awaitSettled(ctx, ch.membersBefore()); err != nil {
		return err
	}

	ch.reg.running.Delete(MembershipKind)
	ch.addProbe(phaseAfter, fmt.Sprintf("members %v known to all, no data to move", ch.membersBefore()), true, true)
	if !added {
		return nil
	}

	return ch.reg.retry(ctx, func() error {
		if ch.isStoppedByOtherFault(f.Spare) {
			return fmt.Errorf("remove %s: %w", f.Spare, errRequiredNodesStopped)
		}
		ch.reg.stopToleratingExit(f.Spare, f.ID)
		return ch.Remove(ctx, f.Spare)
	})
}

// readmitNode makes a node that was removed a member again, with an empty disk. After a change that
// failed the node may still be a member, and then keeps its disk. Clients stay away from it,
// because a command that timed out may yet remove it.
func (ch commandDrivenChange) readmitNode(ctx context.Context, n harness.NodeID) error {
	removed := ch.Injected > 0
	if !removed {
		others := slices.DeleteFunc(ch.membersBefore(), func(m harness.NodeID) bool { return m == n })
		if err := ch.retry(ctx, func() error {
			views, err := ch.fetchViews(ctx, others, false)
			listed := 0
			for _, v := range views {
				if slices.Contains(v.Members, n) {
					listed++
				}
			}
			if removed = listed == 0; err == nil && !removed && listed < len(others) {
				err = fmt.Errorf("the members disagree on whether %s is a member", n)
			}
			return err
		}); err != nil {
			return err
		}
	}

	if !removed {
		return restartDeadNode(ctx, ch.reg, ch.Killer, n, ch.fault)
	}
	if err := ch.killAndWipe(ctx, n); err != nil {
		return err
	}
	return ch.addMember(ctx, n, "")
}

// removeMember removes a running member. The node keeps running with its data, unless it exits by
// itself.
func (ch commandDrivenChange) removeMember(ctx context.Context, n harness.NodeID) error {
	ch.recordChangeStart("leave", n)
	ch.reg.tolerateExit(n, ch.fault.ID, ch.Killer)
	return ch.requestUntilAccepted(ctx, func() error {
		if store, ok := ch.commands.(clientDrainer); ok { // aimed faults count from the command
			store.Withdraw(ctx, ch.cluster, n)
		}
		ch.reg.noteRunningCommand(ch.fault, n)
		return ch.store.Leave(ctx, ch.cluster, n)
	})
}

// A clientDrainer is a store that waits for a node's clients before the node leaves.
type clientDrainer interface {
	Withdraw(ctx context.Context, c harness.Cluster, n harness.NodeID)
}

// addMember makes a node with an empty disk a member. If gone is set, the node replaces that
// member.
func (ch commandDrivenChange) addMember(ctx context.Context, n, gone harness.NodeID) error {
	if gone == "" {
		ch.recordChangeStart("join", n)
	} else {
		ch.recordChangeStart("replace", n)
	}
	if err := ch.requestUntilAccepted(ctx, func() error {
		return ch.commands.Admit(ctx, ch.cluster, n, gone)
	}); err != nil {
		return err
	}

	id := ch.fault.ID // the node may exit if it cannot reach the others; it is then restarted
	ch.reg.tolerateExit(n, id, ch.Killer)
	return ch.retry(ctx, func() error {
		if ch.isStoppedByOtherFault(n) {
			return fmt.Errorf("start %s: %w", n, errRequiredNodesStopped)
		}
		if err := ch.Restart(ctx, n); err != nil {
			return err
		}
		removeFaultMark(ch.reg.dead, n, id)
		ch.reg.noteRunningCommand(ch.fault, n)
		err := ch.reg.withoutLock(ctx, func() error { return ch.store.Join(ctx, ch.cluster, n) })
		if err == nil {
			ch.reg.stopToleratingExit(n, id)
		}
		return err
	})
}

// isStoppedByOtherFault reports whether another fault keeps a node dead or paused.
func (ch commandDrivenChange) isStoppedByOtherFault(n harness.NodeID) bool {
	return ch.reg.isPaused(n) ||
		slices.ContainsFunc(ch.reg.dead[n], func(faultID string) bool { return faultID != ch.fault.ID })
}

func (ch commandDrivenChange) retry(ctx context.Context, do func() error) error {
	return ch.reg.retryCommand(ctx, ch.commands, ch.cluster, do)
}

// requestUntilAccepted retries a call of the store, without the registry's lock.
func (ch commandDrivenChange) requestUntilAccepted(ctx context.Context, do func() error) error {
	return ch.retry(ctx, func() error { return ch.reg.withoutLock(ctx, do) })
}

// A resizedCluster is a cluster as it would be if it had begun with other members.
type resizedCluster struct {
	harness.Cluster
	members []harness.NodeID
}

func (c resizedCluster) Nodes() []harness.NodeID { return c.members }

// checkEnoughMembers returns an error if the active changes have left too few members for this one.
func (ch commandDrivenChange) checkEnoughMembers() error {
	members, name := ch.membersBefore(), membershipOperation(ch.fault)
	k, err := kindForMembershipCommands(ch.commands, resizedCluster{ch.cluster, members})
	if err == nil && !k.Fits([]string{name}, len(members)) {
		return fmt.Errorf("the members %v are too few for a %s: begin with more nodes", members, name)
	}
	return err
}

// expectOriginalMembers records whether a majority of the members reports the old membership. If
// other changes are active, it waits until those have settled.
func (ch commandDrivenChange) expectOriginalMembers(ctx context.Context) error {
	err := ch.checkEnoughMembers()
	if err == nil {
		err = ch.awaitMajorityView(ctx, ch.membersBefore(), len(ch.active) > 0)
	}
	ch.recordMembersProbe(phaseBefore, ch.membersBefore(), err)
	if err != nil {
		ch.addProblem("%s: %v", phaseBefore, err)
	}
	return err
}

func (ch commandDrivenChange) recordMembersProbe(when string, members []harness.NodeID, err error) {
	ch.addProbe(when, fmt.Sprintf("members %v known to a majority", members), true, err == nil)
}

// recordChangeStart records that the store is asked for a change.
func (ch commandDrivenChange) recordChangeStart(name string, n harness.NodeID) {
	ch.Changes = append(ch.Changes, harness.MemberChange{Name: name, Node: n, Began: ch.now()})
}

// isChangePending reports whether the harness is waiting for a change.
func (ch commandDrivenChange) isChangePending() bool {
	return len(ch.Changes) > 0 && ch.Changes[len(ch.Changes)-1].Ended == 0
}

// recordChangeEnd records how the wait for the changes has ended. It returns err, which then says
// if the last change ran out of time without a refusal.
func (ch commandDrivenChange) recordChangeEnd(ctx context.Context, err error) error {
	if !ch.isChangePending() {
		return err
	}

	for i := range ch.Changes {
		if c := &ch.Changes[i]; c.Ended == 0 {
			c.Ended, c.Completed = ch.now(), err == nil
		}
	}

	last := &ch.Changes[len(ch.Changes)-1]
	last.Pending = errors.Is(ctx.Err(), context.DeadlineExceeded) &&
		(errors.Is(err, harness.ErrPending) || errors.Is(err, context.DeadlineExceeded))
	if !last.Pending {
		return err
	}
	return fmt.Errorf("the %s of %s neither ended nor was refused in %v: %w",
		last.Name, last.Node, (last.Ended - last.Began).Round(time.Second), err)
}

// awaitSettled waits until the changes have completed with this membership.
func (ch commandDrivenChange) awaitSettled(ctx context.Context, members []harness.NodeID) error {
	if err := ch.awaitMajorityView(ctx, members, true); err != nil {
		return err
	}
	return ch.recordChangeEnd(ctx, nil)
}

// awaitMajorityView waits until a majority of the members reports this membership. If settled is
// set, all running members must report it and have no data left to move.
func (ch commandDrivenChange) awaitMajorityView(ctx context.Context, members []harness.NodeID, settled bool) error {
	// Commands take processor time from the store, so the others are asked only once one node
	// agrees. That is the last to disagree or, where a majority is enough, each in turn.
	first := 0
	return ch.retry(ctx, func() error {
		running := slices.DeleteFunc(slices.Clone(members), func(n harness.NodeID) bool {
			return !ch.reg.isRunning(n)
		})
		if 2*len(running) <= len(members) {
			return fmt.Errorf("of the members %v only %v run: %w", members, running, errRequiredNodesStopped)
		}
		if !settled {
			first++
		}

		one := running[first%len(running)]
		if views, err := ch.fetchViews(ctx, []harness.NodeID{one}, settled); err == nil {
			err = ch.checkView(one, views[one], members, settled)
			if errors.Is(err, harness.ErrPending) {
				return err
			}
		}

		views, err := ch.fetchViews(ctx, running, settled)
		agreed := 0
		for i, n := range running {
			v, answered := views[n]
			switch mismatchErr := ch.checkView(n, v, members, settled); {
			case !answered:
			case mismatchErr == nil:
				agreed++
			case !v.Settled || err == nil:
				first, err = i, mismatchErr
			}
		}

		if !settled && 2*agreed > len(members) {
			return nil
		}
		return err
	})
}

// checkView returns an error unless a node's view is what [commandDrivenChange.awaitMajorityView]
// waits for.
func (ch commandDrivenChange) checkView(
	n harness.NodeID, v harness.MemberView, members []harness.NodeID, settled bool,
) error {
	switch {
	case slices.Equal(v.Members, members) && (v.Settled || !settled):
		return nil
	case !v.Settled:
		return fmt.Errorf("%s prints the members %v, and has data to move: %w", n, v.Members, harness.ErrPending)
	case ch.isChangePending(): // the store has accepted the command
		return fmt.Errorf("%s prints the members %v, not %v: %w", n, v.Members, members, harness.ErrPending)
	}
	return fmt.Errorf("%s prints the members %v, not %v", n, v.Members, members)
}

// fetchViews asks nodes for the members, all at once. It returns the answers, and the first error.
// Unless asksSettled is set, each node counts as settled.
func (ch commandDrivenChange) fetchViews(
	ctx context.Context, nodes []harness.NodeID, asksSettled bool,
) (map[harness.NodeID]harness.MemberView, error) {
	got, errs := make([]harness.MemberView, len(nodes)), make([]error, len(nodes))
	_ = ch.reg.withoutLock(ctx, func() error {
		parallel.Each(nodes, func(i int, n harness.NodeID) {
			if asksSettled {
				got[i], errs[i] = ch.store.View(ctx, ch.cluster, n)
				return
			}
			got[i].Settled = true
			got[i].Members, errs[i] = ch.commands.MembersListedBy(ctx, ch.cluster, n)
		})
		return nil
	})

	views := make(map[harness.NodeID]harness.MemberView)
	var firstErr error
	for i, n := range nodes {
		if errs[i] == nil {
			views[n] = got[i]
		} else if firstErr == nil {
			firstErr = errs[i]
		}
	}
	return views, firstErr
}

var errEarlierChange = errors.New("it was not injected, because an earlier change has failed")
