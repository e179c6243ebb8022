package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// MembershipKind is the kind of a [Membership]'s faults.
const MembershipKind = "membership"

// A Membership changes the membership while the store serves and other faults are active: join (an
// added machine becomes a member), leave (a member hands off its data) and replace (a member is
// lost with its disk, and an added machine takes its place). The zero value injects all three, one
// at a time. Healing reverts the change, removes added machines, and waits until all data has
// moved.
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

	store harness.MemberChanger // nil: the target has none
	// nil unless the store is a third-party one, see membership_commands.go
	commands commandedChanger
	able     Kind // the changes that the store has commands for; set by Check
	lacks    []harness.Skip
	failed   bool // a change by commands was not verified; guarded by the registry's lock
	// held from Inject to the end of Heal; in a tour only during each of the two calls
	turn  lock
	begun []harness.Fault // active changes; guarded by the registry's lock
	// for each rebuild fault, the node that lost its disk; guarded by the registry's lock
	lost map[string]harness.NodeID
	registered
}

var memberships = Kind{
	Name: MembershipKind,
	Faults: []schedule.Maker{
		nobody.fault("join", nil),
		oneOf(4).fault("leave", nil), // three must remain, one for each replica
		oneOf(4).fault("replace", nil),
		optIn(
			"five members grow to seven, then shrink to four",
			target{5, all.count}.fault(Tour, nil),
		),
		optIn("during a partition", oneOf(4).fault(amid+"leave", nil)),
		optIn("as a partition ends", oneOf(4).fault(late+"leave", nil)),
		optIn("a node loses its disk and is rebuilt in place", oneOf(4).fault(rebuild, nil)),
		optIn("a rebuild as a partition ends", oneOf(4).fault(late+rebuild, nil)),
		optIn("a replaced node comes back", oneOf(4).fault(zombie, nil)),
		optIn("a healthy member is replaced", oneOf(4).fault(evict, nil)),
		optIn("a member moves to another zone and owns more", oneOf(4).fault(weigh, nil)),
		optIn("simulated only: a member comes back with an old disk", oneOf(4).fault(rewind, nil)),
		optIn("a change is aborted", oneOf(4).fault(abort, nil)),
		optIn("two operators commit at once", oneOf(4).fault(rivals, nil)),
		optIn("simulated only: a member gets another address", oneOf(4).fault(move, nil)),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Membership{Names: names, Timing: t}
	},
	Containers: "pods are added, wiped and removed",
	Simulated:  "the same with simulated machines",
	Proof:      "the member list of a majority of the nodes",
	Able: has[interface {
		harness.Resizer
		harness.Killer
	}],
	needs: "add machines and kill nodes",
	why:   "only nodes that the run starts can join and leave",
}

// Name returns "membership", followed by the selected fault names, if any.
func (m *Membership) Name() string { return memberships.title(m.Names) }

func (m *Membership) kinds() []string { return []string{MembershipKind} }

// Meet records the target whose membership changes.
func (m *Membership) Meet(t harness.Target) {
	m.store, _ = t.(harness.MemberChanger)
	m.commands, _ = t.(commandedChanger)
}

// Check requires a cluster that can add machines and kill nodes, a target that can change its
// membership, and known fault names.
func (m *Membership) Check(c harness.Cluster) error {
	if m.commands != nil {
		return m.checkCommands(c)
	}
	err := memberships.check(c, m.Names)
	if len(m.Names) > 1 && slices.Contains(m.Names, Tour) {
		err = errors.Join(err, fmt.Errorf("nemesis %s: a tour makes every change: name it alone",
			MembershipKind))
	}
	if _, rewinds := c.(harness.Rewinder); slices.Contains(m.Names, rewind) && !rewinds {
		err = errors.Join(err, fmt.Errorf("nemesis %s: the cluster cannot save disk images",
			MembershipKind))
	}
	if _, weighs := m.store.(harness.Weigher); slices.Contains(m.Names, weigh) && !weighs {
		err = errors.Join(err, fmt.Errorf("nemesis %s: the target's members have no zones",
			MembershipKind))
	}
	if _, able := m.store.(harness.Rivals); !able &&
		(slices.Contains(m.Names, abort) || slices.Contains(m.Names, rivals)) {
		err = errors.Join(err, fmt.Errorf("nemesis %s: the target does not support %s or %s",
			MembershipKind, abort, rivals))
	}
	if _, moves := m.store.(harness.Mover); slices.Contains(m.Names, move) &&
		(!moves || !harness.Simulated(c.World())) {
		err = errors.Join(err, fmt.Errorf("nemesis %s: only simulated members can %s",
			MembershipKind, move))
	}
	if m.store == nil {
		err = errors.Join(err, fmt.Errorf("nemesis %s: the target's members cannot change",
			MembershipKind))
	}
	return err
}

// changeEvery is the pause before a refused change is retried. It is long because a store may have
// to compute a layout before it can refuse.
const changeEvery = time.Second

// A change holds everything that is needed to make or revert one membership change.
type change struct {
	proof
	reg     *registry
	fault   harness.Fault
	cluster harness.Cluster
	harness.Resizer
	harness.Killer
	store  harness.MemberChanger
	active []harness.Fault // the other active changes
	lost   harness.NodeID  // rebuild only: the node that lost its disk
}

var errNoMembership = errors.New(
	"the cluster cannot add machines, or the target's members cannot change, " +
		"or the fault does not name the right nodes",
)

func (m *Membership) change(c harness.Cluster, f harness.Fault, e *harness.Evidence,
	now func() time.Duration,
) (change, error) {
	machines, able := c.(harness.Resizer)
	kills, able2 := c.(harness.Killer)
	ch := change{proof{e, now}, m.registry(), f, c, machines, kills, m.store, nil, ""}
	sort := operation(f)
	known := slices.Contains([]string{
		"join", "leave", "replace", evict, rebuild, rewind, weigh, zombie,
	}, sort) &&
		addsMachine(f) == (f.Spare != "") && (sort == "join") == (len(f.Nodes) == 0) &&
		len(f.Nodes) <= 1
	if m.commands != nil {
		known = known && !inTour(f) && m.kind().Fits([]string{sort}, len(c.Nodes()))
	}
	if !able || !able2 || m.store == nil || !known {
		return ch, errNoMembership
	}
	return ch, nil
}

// Inject makes the change. It waits for the previous change, unless both belong to one tour. It
// verifies that all serving nodes agreed on the membership before, and that a node accepted the
// change. Heal verifies how far it has propagated.
func (m *Membership) Inject(ctx context.Context, c harness.Cluster, f harness.Fault,
	now func() time.Duration,
) (harness.Evidence, error) {
	ch, err := m.change(c, f, &harness.Evidence{}, now)
	if err != nil {
		ch.problem("%v", err)
		return *ch.Evidence, fmt.Errorf("inject %s: %w", f.ID, err)
	}
	due := time.Now()
	if err := m.turn.await(ctx, ch.proof, f); err != nil {
		return *ch.Evidence, err
	}
	end, limited := ctx.Deadline()
	rushed := limited && time.Until(end) < time.Since(due) // waiting used most of the time limit
	if err := ch.reg.hold(ctx, ch.proof, injecting, f); err != nil {
		m.turn.release()
		return *ch.Evidence, err
	}
	defer ch.reg.release()
	if m.failed {
		m.turn.release()
		return *ch.Evidence, errEarlierChange
	}
	ch.active = slices.Clone(m.begun)
	m.begun = append(m.begun, f)
	if m.commands != nil {
		err := commandedChange{ch, m.commands}.inject(ctx)
		return *ch.Evidence, err
	}
	if inTour(f) {
		defer m.turn.release()
	}
	if err := ch.expectKnown(ctx, before); err != nil && inTour(f) {
		// The previous change may still be moving data from the node that this one would wipe.
		m.begun = ch.active
		return *ch.Evidence,
			fmt.Errorf("change members for %s: the previous change has not settled: %w", f.ID, err)
	}
	if operation(f) == rebuild {
		if m.lost == nil {
			m.lost = map[string]harness.NodeID{}
		}
		m.lost[f.ID] = ch.nodeOn(ctx, f.Nodes[0])
	}
	if operation(f) == rewind {
		err := ch.saveDisk(ctx)
		return *ch.Evidence, err
	}
	if err := ch.make(ctx); err != nil {
		ch.Missed = rushed && ctx.Err() != nil
		ch.problem("the members were not changed: %v", err)
		return *ch.Evidence, fmt.Errorf("change members for %s: %w", f.ID, err)
	}
	ch.Injected = now()
	return *ch.Evidence, nil
}

// make prepares the machines and requests the change from the store.
func (ch change) make(ctx context.Context) error {
	f := ch.fault
	if f.Spare != "" {
		if err := ch.Add(ctx, f.Spare); err != nil {
			return err
		}
	}
	switch operation(f) {
	case "replace":
		if err := ch.empty(ctx, f.Nodes[0]); err != nil {
			return err
		}
	case rebuild:
		return ch.rebuild(ctx)
	case zombie:
		return ch.reviveReplaced(ctx)
	case weigh:
		if f.Name == move {
			return ch.move(ctx, harness.Mover.Move)
		}
		return ch.makeHeavy(ctx)
	}
	return ch.ask(ctx, func() error {
		switch operation(f) {
		case "join":
			return ch.store.Join(ctx, ch.cluster, f.Spare)
		case "leave":
			return ch.store.Leave(ctx, ch.cluster, f.Nodes[0])
		}
		return ch.store.Replace(ctx, ch.cluster, f.Nodes[0], f.Spare)
	})
}

// ask retries a request until the store accepts it, because other faults may have stopped or
// partitioned the node that receives it.
func (ch change) ask(ctx context.Context, do func() error) error {
	return ch.reg.retryPaced(ctx, changeEvery, func() error { return ch.reg.unlocked(ctx, do) })
}

// empty kills a node and wipes its disk. Heal restarts the node even if this fails.
func (ch change) empty(ctx context.Context, n harness.NodeID) error {
	ch.reg.markDead(n, ch.fault.ID)
	if err := ch.Kill(ctx, n); err != nil {
		return err
	}
	ch.reg.endExits(n, damagedFiles)
	return ch.Wipe(ctx, n)
}

// membersWithout returns the expected members without this change.
func (ch change) membersWithout() []harness.NodeID {
	return apply(ch.cluster.Nodes(), ch.active...)
}

// membersWith returns the expected members while this change is active.
func (ch change) membersWith() []harness.NodeID { return apply(ch.membersWithout(), ch.fault) }

// apply returns the members after some changes, sorted.
func apply(members []harness.NodeID, by ...harness.Fault) []harness.NodeID {
	members = slices.Clone(members)
	for _, f := range by {
		if !slices.Contains([]string{"join", rebuild, weigh}, operation(f)) {
			members = slices.DeleteFunc(members, func(n harness.NodeID) bool {
				return n == f.Nodes[0]
			})
		}
		if f.Spare != "" {
			members = append(members, f.Spare)
		}
	}
	slices.Sort(members)
	return members
}

// Heal verifies that most nodes know the changed membership, and reverts the change. It then
// verifies that every serving node knows the reverted membership and has no data left to move. It
// reports whatever could not be restored.
func (m *Membership) Heal(ctx context.Context, c harness.Cluster, f harness.Fault,
	e *harness.Evidence, now func() time.Duration,
) error {
	ch, err := m.change(c, f, e, now)
	if err != nil {
		return fmt.Errorf("heal %s: %w", f.ID, err)
	}
	if inTour(f) {
		if err := m.turn.hold(ctx, ch.proof, healing, f); err != nil {
			return err
		}
		defer m.turn.release()
	}
	if err := ch.reg.hold(ctx, ch.proof, healing, f); err != nil {
		return err
	}
	defer ch.reg.release()
	ch.active = slices.DeleteFunc(slices.Clone(m.begun), func(g harness.Fault) bool {
		return g.ID == f.ID
	})
	if len(ch.active) == len(m.begun) {
		return nil // it never began
	}
	defer func() {
		m.begun = slices.DeleteFunc(m.begun, func(g harness.Fault) bool { return g.ID == f.ID })
		if !inTour(f) {
			m.turn.release()
		}
	}()
	if m.commands != nil {
		err := commandedChange{ch, m.commands}.heal(ctx)
		m.failed = !e.Proven()
		return err
	}
	ch.lost = m.lost[f.ID]
	if operation(f) == rewind {
		if ch, err = ch.restoreDisk(ctx); err != nil {
			return err
		}
	}
	if e.Injected > 0 {
		ch.expectMostKnow(ctx)
	}
	if err := ch.undo(ctx); err != nil {
		ch.problem("the original membership was not restored: %v; added machines remain: %v", err,
			ch.Spares())
		return fmt.Errorf("undo %s: %w", f.ID, err)
	}
	e.Healed = now()
	_ = ch.expectKnown(ctx, after) // a failure is recorded in the evidence
	return nil
}

// undo reverts make, even if that failed halfway. The store must have moved all data before a
// machine is removed.
func (ch change) undo(ctx context.Context) error {
	f := ch.fault
	switch operation(f) {
	case rebuild:
		return ch.finishRebuild(ctx)
	case weigh:
		if f.Name == move {
			return ch.move(ctx, harness.Mover.FinishMove)
		}
		if err := ch.weigh(ctx, "", 1); err != nil {
			return err
		}
		return ch.settled(ctx, ch.membersWithout())
	}
	// Wipe the replaced node, so that its stale data cannot return.
	if outlived := []string{evict, zombie}; slices.Contains(outlived, operation(f)) {
		if err := ch.empty(ctx, f.Nodes[0]); err != nil {
			return err
		}
	}
	// An incomplete replacement leaves a member without a disk, which blocks all other changes.
	// Finish the replacement first.
	half := slices.Contains([]string{"replace", evict, zombie}, operation(f)) && ch.Injected == 0 &&
		slices.Contains(ch.reg.dead[f.Nodes[0]], f.ID)
	if half {
		if err := ch.ask(ctx, func() error {
			return ch.store.Replace(ctx, ch.cluster, f.Nodes[0], f.Spare)
		}); err != nil {
			return err
		}
	}
	if ch.Injected > 0 || half {
		var goes []harness.NodeID
		if operation(f) == "leave" {
			goes = f.Nodes
		}
		if err := ch.settled(ctx, ch.membersWith(), goes...); err != nil {
			return err
		}
	}
	// A node that has left can rejoin only with an empty disk and a new name.
	if operation(f) == "leave" && ch.Injected > 0 {
		if err := ch.empty(ctx, f.Nodes[0]); err != nil {
			return err
		}
	}
	if operation(f) != "join" {
		if err := startAgain(ctx, ch.reg, ch.Killer, f.Nodes[0], f.ID); err != nil {
			return fmt.Errorf("start %s: %w", f.Nodes[0], err)
		}
	}
	err := ch.ask(ctx, func() error {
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
		err = ch.settled(ctx, ch.membersWithout(), ch.Spares()...)
	}
	if err != nil || f.Spare == "" {
		return err
	}
	return ch.reg.retry(ctx, func() error { return ch.Remove(ctx, f.Spare) })
}

// settled waits until every running node knows the members and has no data to move. Nodes that
// other changes have removed are not asked, because they no longer get updates.
func (ch change) settled(ctx context.Context, members []harness.NodeID,
	going ...harness.NodeID,
) error {
	return ch.reg.retry(ctx, func() error {
		who, err := ch.serving(members, going)
		if err != nil {
			return err
		}
		return ch.reg.unlocked(ctx, func() error { return ch.agree(ctx, who, members) })
	})
}

// errHeld means that other faults have stopped nodes that must answer.
var errHeld = errors.New("other faults have stopped the other nodes")

// serving returns the running nodes that must know the members. It returns errHeld unless a
// majority runs, including all nodes in going: only a leaving node itself can confirm that its
// disk may be wiped.
func (ch change) serving(members, going []harness.NodeID) (who []harness.NodeID, err error) {
	concerned := append(ch.membersWithout(), ch.membersWith()...)
	for _, n := range append(ch.cluster.Nodes(), ch.Spares()...) {
		switch {
		case !slices.Contains(concerned, n):
		case ch.reg.serves(n):
			who = append(who, n)
		case slices.Contains(going, n):
			return nil, fmt.Errorf("%s does not run, and cannot tell whether it may go: %w", n,
				errHeld)
		}
	}
	if 2*len(who) <= len(members) {
		return nil, fmt.Errorf("only %v run of those that should know the members %v: %w", who,
			members, errHeld)
	}
	return who, nil
}

// agree returns an error unless each node in who knows the members and has no data to move.
func (ch change) agree(ctx context.Context, who, members []harness.NodeID) error {
	for _, n := range who {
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

// expectMostKnow waits until a majority of the nodes knows the new members, and records which do.
func (ch change) expectMostKnow(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, openLimit)
	defer cancel()
	nodes, want := ch.membersWithout(), ch.membersWith()
	var knows []string
	err := ch.reg.retry(ctx, func() error {
		serving := slices.DeleteFunc(slices.Clone(nodes), func(n harness.NodeID) bool {
			return !ch.reg.serves(n)
		})
		knows = knows[:0]
		_ = ch.reg.unlocked(ctx, func() error {
			for _, n := range serving {
				if v, err := ch.store.View(ctx, ch.cluster, n); err == nil &&
					slices.Equal(v.Members, want) && !slices.Contains(v.Nodes, ch.lost) {
					knows = append(knows, string(n))
				}
			}
			return nil
		})
		if 2*len(knows) <= len(nodes) {
			return fmt.Errorf("only %v know that the members are %v", knows, want)
		}
		return nil
	})
	what := fmt.Sprintf("members %v known to %s", want, strings.Join(knows, ", "))
	if ch.lost != "" {
		what += fmt.Sprintf(", %s none of their nodes", ch.lost)
	}
	ch.probe(during, what, true, err == nil)
	if err != nil {
		ch.problem("during: %v", err)
	}
}

// settledWithin waits up to timeout for the store to settle on the members without this change.
func (ch change) settledWithin(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return ch.settled(ctx, ch.membersWithout())
}

// expectKnown waits until all running nodes know the members without this change, and records the
// result. The limit is generous: a node may have just started, and in a tour the previous change
// may still be in progress.
func (ch change) expectKnown(ctx context.Context, when string) error {
	timeout := openLimit
	if inTour(ch.fault) {
		timeout *= 2
	}
	// Other faults may last longer than planned on a busy machine, which is not the store's fault.
	// So the store's time limit starts only once a majority runs.
	ctx, cancel := context.WithTimeout(ctx, heldLimit)
	defer cancel()
	err := errHeld
	for errors.Is(err, errHeld) && ctx.Err() == nil {
		if err = ch.reg.retry(ctx, func() error {
			_, err := ch.serving(ch.membersWithout(), nil)
			return err
		}); err == nil {
			err = ch.settledWithin(ctx, timeout)
		}
	}
	ch.probe(
		when,
		fmt.Sprintf("members %v known to all, no data to move", ch.membersWithout()),
		true,
		err == nil,
	)
	if err != nil {
		ch.problem("%s: %v", when, err)
	}
	return err
}
