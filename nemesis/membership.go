package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/schedule"
)

// MembershipKind is the kind of a [Membership]'s faults.
const MembershipKind = "membership"

// A Membership changes the membership while the store serves and other faults are active: join (an
// added machine becomes a member), leave (a member hands off its data) and replace (a member is
// lost with its disk, and an added machine takes its place). The zero value injects all three, one
// at a time. Healing waits until all data has moved. Unless the change [harness.Fault.Stays], it
// then reverts the change, and removes added machines.
//
// Names may select other changes:
//
//   - tour: overlapping changes. Two machines join and leave again; then a member leaves, and
//     another is replaced. So five members become seven and then four.
//   - late-leave, late-rebuild: the change begins when a partition has just ended.
//   - amid-leave: a partition begins just before the change and ends with it (see [Compose]).
//     The member that leaves is the most isolated one.
//   - rebuild: a member loses its disk, and the node that starts afresh on the same machine takes
//     its place for good. Undoing it would copy the data once more, and hide what was lost.
//   - zombie: a dead member is replaced, comes back with its disk and asks for its place.
//   - evict: a healthy member is replaced as if it were lost, and has to notice.
//   - weigh: a member gets a zone of its own and twice the capacity, so it owns far more.
//   - abort: the same, and the operator aborts the change at once.
//   - rivals: two operators commit different capacities at two nodes at the same moment.
//   - move: a member gets another address for good. The heal takes the old one away.
//   - rewind: a member gets back the disk that it had when the fault began, runs for a while,
//     and is replaced. Its stale data must not spread.
//
// A majority of the nodes must know of each change before it is reverted, and all nodes must agree
// afterwards. A majority is enough because other faults may stop or partition the rest.
type Membership struct {
	Names []string // the changes to make; default join, leave and replace
	// fault durations and gaps; by default a change lasts 8 to 12 seconds, with gaps of 15 to 25
	// seconds, because reverting it takes as long
	Timing schedule.Timing
	// Cumulative lets a change begin once the previous one has settled, without reverting that one.
	// The caller must revert them in reverse order.
	Cumulative bool

	store harness.MemberChanger // nil: the target has none
	// nil unless the store is a third-party one, see membership_commands.go
	commands  membershipCommandStore
	supported Kind // the changes that the store has commands for; set by Check
	skipped   []harness.Skip
	failed    bool // a change by commands was not verified; guarded by the registry's lock
	// held from Inject to the end of Heal; if changes overlap, only during each of the two calls
	turn     contextLock
	active   []harness.Fault // changes that have not been reverted; guarded by the registry's lock
	standing sync.Map        // has the IDs of those that have been healed, and stay
	// for each rebuild fault, the node that lost its disk; guarded by the registry's lock
	wipedNodeByFault map[string]harness.NodeID
	lastRequest      acceptedRequest // guarded by the registry's lock
	registryHolder
}

// An acceptedRequest is a membership request that a node has accepted. Until gossip has spread it,
// it is only on that node's disk.
type acceptedRequest struct {
	repeat        func(context.Context) error // does nothing if the store knows of the change
	replacedDisks int                         // the registry's count before it was sent
}

var membershipFaults = Kind{
	Name: MembershipKind,
	Faults: []schedule.Maker{
		targetNone.faultMaker("join", nil),
		targetOneWithMinNodes(4).faultMaker("leave", nil), // three must remain, one for each replica
		targetOneWithMinNodes(4).faultMaker("replace", nil),
		asOptIn(
			"five members grow to seven, then shrink to four",
			nodeSelector{5, targetAll.count}.faultMaker(Tour, nil),
		),
		asOptIn("during a partition", targetOneWithMinNodes(4).faultMaker(amidPrefix+"leave", nil)),
		asOptIn("as a partition ends", targetOneWithMinNodes(4).faultMaker(latePrefix+"leave", nil)),
		asOptIn("a node loses its disk and is rebuilt in place", targetOneWithMinNodes(4).faultMaker(rebuildName, nil)),
		asOptIn("a rebuild as a partition ends", targetOneWithMinNodes(4).faultMaker(latePrefix+rebuildName, nil)),
		asOptIn("a replaced node comes back", targetOneWithMinNodes(4).faultMaker(zombieName, nil)),
		asOptIn("a healthy member is replaced", targetOneWithMinNodes(4).faultMaker(evictName, nil)),
		asOptIn("a member moves to another zone and owns more", targetOneWithMinNodes(4).faultMaker(weighName, nil)),
		asOptIn("simulated only: a member comes back with an old disk",
			targetOneWithMinNodes(4).faultMaker(rewindName, nil)),
		asOptIn("a change is aborted", targetOneWithMinNodes(4).faultMaker(abortName, nil)),
		asOptIn("two operators commit at once", targetOneWithMinNodes(4).faultMaker(rivalsName, nil)),
		asOptIn("simulated only: a member gets another address", targetOneWithMinNodes(4).faultMaker(moveName, nil)),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Membership{Names: names, Timing: t}
	},
	Containers:   "pods are added, wiped and removed",
	Simulated:    "the same with simulated machines",
	Verification: "the member list of a majority of the nodes",
	IsSupportedBy: hasCapability[interface {
		harness.Resizer
		harness.Killer
	}],
	capability:     "add machines and kill nodes",
	whyUnsupported: "only nodes that the run starts can join and leave",
}

// Name returns "membership", followed by the selected fault names, if any.
func (m *Membership) Name() string { return membershipFaults.flagValue(m.Names) }

func (m *Membership) kinds() []string { return []string{MembershipKind} }

// SetTarget records the target whose membership changes.
func (m *Membership) SetTarget(t harness.Target) {
	m.store, _ = t.(harness.MemberChanger)
	m.commands, _ = t.(membershipCommandStore)
}

// Check requires a cluster that can add machines and kill nodes, a target that can change its
// membership, and known fault names.
func (m *Membership) Check(c harness.Cluster) error {
	if m.commands != nil {
		return m.checkCommands(c)
	}

	err := membershipFaults.checkSupported(c, m.Names)
	if len(m.Names) > 1 && slices.Contains(m.Names, Tour) {
		err = errors.Join(err, fmt.Errorf("nemesis %s: a tour makes every change: name it alone", MembershipKind))
	}
	if _, rewinds := c.(harness.Rewinder); slices.Contains(m.Names, rewindName) && !rewinds {
		err = errors.Join(err, fmt.Errorf("nemesis %s: the cluster cannot save disk images", MembershipKind))
	}
	if _, weighs := m.store.(harness.Weigher); slices.Contains(m.Names, weighName) && !weighs {
		err = errors.Join(err, fmt.Errorf("nemesis %s: the target's members have no zones", MembershipKind))
	}

	if _, able := m.store.(harness.ConflictingChanger); !able &&
		(slices.Contains(m.Names, abortName) || slices.Contains(m.Names, rivalsName)) {
		err = errors.Join(err,
			fmt.Errorf("nemesis %s: the target does not support %s or %s", MembershipKind, abortName, rivalsName))
	}
	if _, moves := m.store.(harness.Mover); slices.Contains(m.Names, moveName) &&
		(!moves || !harness.Simulated(c.World())) {
		err = errors.Join(err, fmt.Errorf("nemesis %s: only simulated members can %s", MembershipKind, moveName))
	}
	if m.store == nil {
		err = errors.Join(err, fmt.Errorf("nemesis %s: the target's members cannot change", MembershipKind))
	}
	return err
}

// changeRetryInterval is the pause before a refused change is retried. It is long because a store
// may have to compute a layout before it can refuse.
const changeRetryInterval = time.Second

// A membershipChange holds everything that is needed to make or revert one membership change.
type membershipChange struct {
	evidenceRecorder
	reg     *faultRegistry
	fault   harness.Fault
	cluster harness.Cluster
	harness.Resizer
	harness.Killer
	store       harness.MemberChanger
	active      []harness.Fault // the other active changes
	wipedNode   harness.NodeID  // rebuild only: the node that lost its disk
	lastRequest *acceptedRequest
	mayOverlap  bool // other changes may begin before this one is reverted
}

var errNoMembership = errors.New(
	"the cluster cannot add machines, or the target's members cannot change, " +
		"or the fault does not name the right nodes",
)

func (m *Membership) newChange(
	c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) (membershipChange, error) {
	machines, canResize := c.(harness.Resizer)
	kills, canKill := c.(harness.Killer)
	ch := membershipChange{
		evidenceRecorder: evidenceRecorder{e, now}, reg: m.registry(), fault: f, cluster: c, Resizer: machines,
		Killer: kills, store: m.store, lastRequest: &m.lastRequest, mayOverlap: m.Cumulative || isPartOfTour(f),
	}
	sort := membershipOperation(f)
	known := slices.Contains([]string{
		"join", "leave", "replace", evictName, rebuildName, rewindName, weighName, zombieName,
	}, sort) && addsMachine(f) == (f.Spare != "") && (sort == "join") == (len(f.Nodes) == 0) && len(f.Nodes) <= 1
	if m.commands != nil {
		known = known && !isPartOfTour(f) && m.supportedKind().Fits([]string{sort}, len(c.Nodes()))
	}
	if !canResize || !canKill || m.store == nil || !known {
		return ch, errNoMembership
	}
	return ch, nil
}

// Inject makes the change. It waits for the previous change, unless changes may overlap. It
// verifies that all serving nodes agreed on the membership before, and that a node accepted the
// change. Heal verifies how far it has propagated.
func (m *Membership) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	ch, err := m.newChange(c, f, &harness.Evidence{}, now)
	if err != nil {
		ch.addProblem("%v", err)
		return *ch.Evidence, fmt.Errorf("inject %s: %w", f.ID, err)
	}

	due := time.Now()
	if err := m.turn.acquireAfterPreviousFault(ctx, ch.evidenceRecorder, f); err != nil {
		return *ch.Evidence, err
	}

	end, limited := ctx.Deadline()
	rushed := limited && time.Until(end) < time.Since(due) // waiting used most of the time limit
	if err := ch.reg.lockAndRecordExits(ctx, ch.evidenceRecorder, injectStep, f); err != nil {
		m.turn.release()
		return *ch.Evidence, err
	}
	defer ch.reg.release()

	if m.failed {
		m.turn.release()
		return *ch.Evidence, errEarlierChange
	}

	ch.active = slices.Clone(m.active)
	m.active = append(m.active, f)
	if ch.mayOverlap {
		defer m.turn.release()
	}
	if m.commands != nil {
		err := commandDrivenChange{ch, m.commands}.inject(ctx)
		return *ch.Evidence, err
	}

	if err := ch.expectOriginalMembersKnown(ctx, phaseBefore); err != nil && (isPartOfTour(f) || len(ch.active) > 0) {
		// The previous change may still be moving data from the node that this one would wipe.
		m.active = ch.active
		return *ch.Evidence, fmt.Errorf("change members for %s: the previous change has not settled: %w", f.ID, err)
	}

	if membershipOperation(f) == rebuildName {
		if m.wipedNodeByFault == nil {
			m.wipedNodeByFault = map[string]harness.NodeID{}
		}
		m.wipedNodeByFault[f.ID] = ch.memberOnMachine(ctx, f.Nodes[0])
	}

	if membershipOperation(f) == rewindName {
		err := ch.saveDisk(ctx)
		return *ch.Evidence, err
	}
	if err := ch.apply(ctx); err != nil {
		ch.Missed = rushed && ctx.Err() != nil
		ch.addProblem("the members were not changed: %v", err)
		return *ch.Evidence, fmt.Errorf("change members for %s: %w", f.ID, err)
	}

	ch.Injected = now()
	return *ch.Evidence, nil
}

// apply prepares the machines and requests the change from the store.
func (ch membershipChange) apply(ctx context.Context) error {
	f := ch.fault
	if f.Spare != "" {
		if err := ch.Add(ctx, f.Spare); err != nil {
			return err
		}
	}

	switch membershipOperation(f) {
	case "replace":
		if err := ch.killAndWipe(ctx, f.Nodes[0]); err != nil {
			return err
		}
	case rebuildName:
		return ch.wipeAndReplace(ctx)
	case zombieName:
		return ch.replaceThenReviveOld(ctx)
	case weighName:
		if f.Name == moveName {
			return ch.runAddressChangeStep(ctx, harness.Mover.Move)
		}
		return ch.increaseCapacity(ctx)
	}

	return ch.requestUntilAccepted(ctx, func(ctx context.Context) error {
		switch membershipOperation(f) {
		case "join":
			return ch.store.Join(ctx, ch.cluster, f.Spare)
		case "leave":
			return ch.store.Leave(ctx, ch.cluster, f.Nodes[0])
		}
		return ch.store.Replace(ctx, ch.cluster, f.Nodes[0], f.Spare)
	})
}

// requestUntilAccepted retries a request until the store accepts it, because other faults may have
// stopped or partitioned the node that receives it.
func (ch membershipChange) requestUntilAccepted(ctx context.Context, do func(context.Context) error) error {
	return ch.reg.retryWithPause(ctx, changeRetryInterval, func() error { return ch.request(ctx, do) })
}

// requestOnce is like requestUntilAccepted, for a request that must not be repeated afterwards.
func (ch membershipChange) requestOnce(ctx context.Context, do func() error) error {
	defer func() { *ch.lastRequest = acceptedRequest{} }()
	return ch.requestUntilAccepted(ctx, func(context.Context) error { return do() })
}

func (ch membershipChange) request(ctx context.Context, do func(context.Context) error) error {
	announceRequest(ch.fault)
	replacedDisks := ch.reg.replacedDisks
	err := ch.reg.withoutLock(ctx, func() error { return do(ctx) })
	if err == nil {
		*ch.lastRequest = acceptedRequest{do, replacedDisks}
	}
	return err
}

// repeatLostRequest repeats the last request if a disk has been replaced since, as an operator would
// who finds the change gone. After a refusal, the next call tries again.
func (ch membershipChange) repeatLostRequest(ctx context.Context) {
	if last := *ch.lastRequest; last.repeat != nil && last.replacedDisks != ch.reg.replacedDisks {
		_ = ch.request(ctx, last.repeat)
	}
}

// killAndWipe kills a node and wipes its disk. Heal restarts the node even if this fails.
func (ch membershipChange) killAndWipe(ctx context.Context, n harness.NodeID) error {
	ch.reg.markDead(n, ch.fault.ID)
	if err := ch.Kill(ctx, n); err != nil {
		return err
	}
	ch.reg.stopToleratingExit(n, exitCauseDamagedFiles)
	return ch.Wipe(ctx, n)
}

// membersBefore returns the expected members without this change.
func (ch membershipChange) membersBefore() []harness.NodeID {
	return membersAfter(ch.cluster.Nodes(), ch.active...)
}

// membersDuring returns the expected members while this change is active.
func (ch membershipChange) membersDuring() []harness.NodeID {
	return membersAfter(ch.membersBefore(), ch.fault)
}

// membersAfter returns the members after some changes, sorted.
func membersAfter(members []harness.NodeID, changes ...harness.Fault) []harness.NodeID {
	return slices.Sorted(slices.Values(harness.MembersAfter(members, changes...)))
}

// Heal verifies that most nodes know the changed membership, and reverts the change unless it
// stays. It then verifies that every serving node knows the membership and has no data left to
// move. It reports whatever could not be restored.
func (m *Membership) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	ch, err := m.newChange(c, f, e, now)
	if err != nil {
		return fmt.Errorf("heal %s: %w", f.ID, err)
	}

	_, hasStood := m.standing.LoadAndDelete(f.ID)
	holdsTurn := !ch.mayOverlap && !hasStood
	if !holdsTurn {
		if err := m.turn.acquireForStep(ctx, ch.evidenceRecorder, healStep, f); err != nil {
			return err
		}
		defer m.turn.release()
	}
	if err := ch.reg.lockAndRecordExits(ctx, ch.evidenceRecorder, healStep, f); err != nil {
		return err
	}
	defer ch.reg.release()

	isThisChange := func(g harness.Fault) bool { return g.ID == f.ID }
	if !slices.ContainsFunc(m.active, isThisChange) {
		return nil // it never began
	}
	if holdsTurn {
		defer m.turn.release()
	}
	if m.commands != nil {
		defer func() { m.failed = !e.IsVerified() }()
	}
	if f.Stays() {
		m.standing.Store(f.ID, true)
		return m.awaitStandingChanges(ctx, ch)
	}

	ch.active = slices.DeleteFunc(slices.Clone(m.active), isThisChange)
	defer func() { m.active = slices.DeleteFunc(m.active, isThisChange) }()
	if m.commands != nil {
		return commandDrivenChange{ch, m.commands}.heal(ctx)
	}

	ch.wipedNode = m.wipedNodeByFault[f.ID]
	if membershipOperation(f) == rewindName {
		if ch, err = ch.rewindDiskAndReplace(ctx); err != nil {
			return err
		}
	}
	if e.Injected > 0 {
		ch.expectMajorityKnows(ctx)
	}
	if err := ch.undo(ctx); err != nil {
		ch.addProblem("the original membership was not restored: %v; added machines remain: %v", err, ch.Spares())
		return fmt.Errorf("undo %s: %w", f.ID, err)
	}

	e.Healed = now()
	_ = ch.expectOriginalMembersKnown(ctx, phaseAfter) // a failure is recorded in the evidence
	return nil
}

// awaitStandingChanges waits until the store has completed all changes that have not been reverted,
// and records that as the evidence of ch.
func (m *Membership) awaitStandingChanges(ctx context.Context, ch membershipChange) (err error) {
	last := len(m.active) - 1
	ch.fault, ch.active = m.active[last], slices.Clone(m.active[:last])

	members := ch.membersDuring()
	if m.commands != nil {
		byCommands := commandDrivenChange{ch, m.commands}
		err = byCommands.recordChangeEnd(ctx, byCommands.awaitMajorityView(ctx, members, true))
	} else {
		err = ch.awaitAllSettled(ctx, members, ch.leavingNodes()...)
	}

	ch.addProbe(phaseAfter, fmt.Sprintf("members %v known to all, no data to move", members), true, err == nil)
	if err != nil {
		ch.addProblem("the change did not end: %v", err)
		return err
	}
	ch.Healed = ch.now()
	return nil
}

// leavingNodes returns the nodes that must hand off their data before the change is complete.
func (ch membershipChange) leavingNodes() []harness.NodeID {
	if membershipOperation(ch.fault) != "leave" {
		return nil
	}
	return ch.fault.Nodes
}

// undo reverts apply, even if that failed halfway. The store must have moved all data before a
// machine is removed.
func (ch membershipChange) undo(ctx context.Context) error {
	f := ch.fault
	switch membershipOperation(f) {
	case rebuildName:
		return ch.finishRebuild(ctx)
	case weighName:
		if f.Name == moveName {
			return ch.runAddressChangeStep(ctx, harness.Mover.FinishMove)
		}
		if err := ch.setZoneAndCapacity(ctx, "", 1); err != nil {
			return err
		}
		return ch.awaitAllSettled(ctx, ch.membersBefore())
	}

	// Wipe the replaced node, so that its stale data cannot return.
	if outlived := []string{evictName, zombieName}; slices.Contains(outlived, membershipOperation(f)) {
		if err := ch.killAndWipe(ctx, f.Nodes[0]); err != nil {
			return err
		}
	}

	// An incomplete replacement leaves a member without a disk, which blocks all other changes.
	// Finish the replacement first.
	half := slices.Contains([]string{"replace", evictName, zombieName}, membershipOperation(f)) &&
		ch.Injected == 0 && slices.Contains(ch.reg.dead[f.Nodes[0]], f.ID)
	if half {
		if err := ch.requestUntilAccepted(ctx, func(ctx context.Context) error {
			return ch.store.Replace(ctx, ch.cluster, f.Nodes[0], f.Spare)
		}); err != nil {
			return err
		}
	}

	if ch.Injected > 0 || half {
		if err := ch.awaitAllSettled(ctx, ch.membersDuring(), ch.leavingNodes()...); err != nil {
			return err
		}
	}

	// A node that has left can rejoin only with an empty disk and a new name.
	if membershipOperation(f) == "leave" && ch.Injected > 0 {
		if recorder, ok := ch.cluster.(optional.DiskRecorder); ok {
			recorder.ReleaseDisk(f.Nodes[0])
		}
		if err := ch.killAndWipe(ctx, f.Nodes[0]); err != nil {
			return err
		}
	}
	if membershipOperation(f) != "join" {
		if err := restartDeadNode(ctx, ch.reg, ch.Killer, f.Nodes[0], f); err != nil {
			return fmt.Errorf("start %s: %w", f.Nodes[0], err)
		}
	}

	err := ch.requestUntilAccepted(ctx, func(ctx context.Context) error {
		for _, n := range f.Nodes {
			if err := ch.store.Join(ctx, ch.cluster, n); err != nil {
				return err
			}
		}
		if slices.Contains(ch.Spares(), f.Spare) {
			return ch.store.Leave(ctx, ch.cluster, f.Spare)
		}
		return nil
	})
	if err == nil {
		err = ch.awaitAllSettled(ctx, ch.membersBefore(), ch.Spares()...)
	}
	if err != nil || f.Spare == "" {
		return err
	}
	return ch.reg.retry(ctx, func() error { return ch.Remove(ctx, f.Spare) })
}

// awaitAllSettled waits until every running node knows the members and has no data to move. Nodes
// that other changes have removed are not asked, because they no longer get updates.
func (ch membershipChange) awaitAllSettled(
	ctx context.Context, members []harness.NodeID, going ...harness.NodeID,
) error {
	return ch.reg.retry(ctx, func() error {
		nodes, err := ch.nodesThatMustAgree(members, going)
		if err != nil {
			return err
		}

		if err = ch.reg.withoutLock(ctx, func() error { return ch.checkAgreement(ctx, nodes, members) }); err != nil {
			ch.repeatLostRequest(ctx)
		}
		return err
	})
}

// errRequiredNodesStopped means that other faults have stopped nodes that must answer.
var errRequiredNodesStopped = errors.New("other faults have stopped the other nodes")

// nodesThatMustAgree returns the running nodes that must know the members. It returns
// errRequiredNodesStopped unless a majority runs, including all nodes in going: only a leaving node
// itself can confirm that its disk may be wiped.
func (ch membershipChange) nodesThatMustAgree(members, going []harness.NodeID) (nodes []harness.NodeID, err error) {
	concerned := append(ch.membersBefore(), ch.membersDuring()...)
	for _, n := range append(ch.cluster.Nodes(), ch.Spares()...) {
		switch {
		case !slices.Contains(concerned, n):
		case ch.reg.isRunning(n):
			nodes = append(nodes, n)
		case slices.Contains(going, n):
			return nil, fmt.Errorf("%s does not run, and cannot tell whether it may go: %w", n, errRequiredNodesStopped)
		}
	}

	if 2*len(nodes) <= len(members) {
		return nil, fmt.Errorf("only %v run of those that should know the members %v: %w",
			nodes, members, errRequiredNodesStopped)
	}
	return nodes, nil
}

// checkAgreement returns an error unless each of the nodes knows the members and has no data to
// move.
func (ch membershipChange) checkAgreement(ctx context.Context, nodes, members []harness.NodeID) error {
	for _, n := range nodes {
		v, err := ch.store.View(ctx, ch.cluster, n)
		switch {
		case err != nil:
			return fmt.Errorf("ask %s for the members: %w", n, err)
		case !slices.Equal(v.Members, members):
			return fmt.Errorf("%s knows the members %v, not %v", n, v.Members, members)
		case !v.Settled:
			return fmt.Errorf("%s has data to move", n)
		}
	}
	return nil
}

// expectMajorityKnows waits until a majority of the nodes knows the new members, and records which
// do.
func (ch membershipChange) expectMajorityKnows(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, linkReopenTimeout)
	defer cancel()

	nodes, want := ch.membersBefore(), ch.membersDuring()
	var knows []string
	err := ch.reg.retry(ctx, func() error {
		serving := slices.DeleteFunc(slices.Clone(nodes), func(n harness.NodeID) bool {
			return !ch.reg.isRunning(n)
		})
		knows = knows[:0]
		_ = ch.reg.withoutLock(ctx, func() error {
			for _, n := range serving {
				if v, err := ch.store.View(ctx, ch.cluster, n); err == nil &&
					slices.Equal(v.Members, want) && !slices.Contains(v.Nodes, ch.wipedNode) {
					knows = append(knows, string(n))
				}
			}
			return nil
		})
		if 2*len(knows) <= len(nodes) {
			ch.repeatLostRequest(ctx)
			return fmt.Errorf("only %v know that the members are %v", knows, want)
		}
		return nil
	})

	what := fmt.Sprintf("members %v known to %s", want, strings.Join(knows, ", "))
	if ch.wipedNode != "" {
		what += fmt.Sprintf(", %s none of their nodes", ch.wipedNode)
	}

	ch.addProbe(phaseDuring, what, true, err == nil)
	if err != nil {
		ch.addProblem("during: %v", err)
	}
}

// awaitSettledWithin waits up to timeout for the store to settle on the members without this
// change.
func (ch membershipChange) awaitSettledWithin(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return ch.awaitAllSettled(ctx, ch.membersBefore())
}

// expectOriginalMembersKnown waits until all running nodes know the members without this change,
// and records the result. The limit is generous: a node may have just started, and in a tour the
// previous change may still be in progress.
func (ch membershipChange) expectOriginalMembersKnown(ctx context.Context, when string) error {
	timeout := linkReopenTimeout
	if ch.mayOverlap {
		timeout *= 2
	}

	// Other faults may last longer than planned on a busy machine, which is not the store's fault.
	// So the store's time limit starts only once a majority runs.
	ctx, cancel := context.WithTimeout(ctx, nodeReleaseTimeout)
	defer cancel()

	err := errRequiredNodesStopped
	for errors.Is(err, errRequiredNodesStopped) && ctx.Err() == nil {
		if err = ch.reg.retry(ctx, func() error {
			_, err := ch.nodesThatMustAgree(ch.membersBefore(), nil)
			return err
		}); err == nil {
			err = ch.awaitSettledWithin(ctx, timeout)
		}
	}

	ch.addProbe(
		when,
		fmt.Sprintf("members %v known to all, no data to move", ch.membersBefore()),
		true,
		err == nil,
	)
	if err != nil {
		ch.addProblem("%s: %v", when, err)
	}
	return err
}
