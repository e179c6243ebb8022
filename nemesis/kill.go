package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/schedule"
)

// KillKind is the kind of a [Kill]'s faults.
const KillKind = "kill"

// Values of a kill's Fault.Signal. Empty means SignalKill.
const (
	SignalKill = "KILL" // the process ends at once; in a simulation its machine loses power
	SignalTerm = "TERM" // the process is asked to shut down gracefully
)

// A Kill crashes processes, and heals by restarting them on the same disks. The zero value injects
// one, minority, majority, all (at once), rolling (one after another), and, with SIGTERM, terminate
// (one node) and upgrade (one after another).
type Kill struct {
	// the faults to inject; default all of the above; also roles, see [harness.Role], and lists of
	// nodes ("n1-n3")
	Names  []string
	Timing schedule.Timing // fault durations and gaps
	Seed   uint64          // of the run; it chooses the one node that is killed if the store has no disk

	upgrading bool            // the nodes start on an old version
	traits    optional.Traits // of the target
	registryHolder
	zonePlanner
	layout harness.Layout // set by Check
}

// An Evictor is a [harness.Killer] that can also end a node as Kubernetes does. Both methods return
// when the process has ended. Restart brings the node back in a new pod.
type Evictor interface {
	// DeletePod deletes the node's pod, with its usual grace period.
	DeletePod(ctx context.Context, n harness.NodeID) error
	// Drain cordons the pod's machine until Restart, and evicts the pod. While a disruption budget
	// forbids the eviction, it changes neither.
	Drain(ctx context.Context, n harness.NodeID) (allowed bool, err error)
}

// Names of the faults that need an [Evictor].
const (
	podDeleted = "delete"
	podDrained = "drain"
)

// rollingName is the name of the fault that kills each node in turn.
const rollingName = "rolling"

func isEviction(name string) bool { return name == podDeleted || name == podDrained }

var errNoEvictor = errors.New("delete and drain need pods of Kubernetes: --attach k8s:NAMESPACE/statefulset/NAME")

// fullOutageTimeMax is the longest time for which all nodes are dead. A short outage already loses
// everything in memory; a longer one would only add failed requests.
const fullOutageTimeMax = 2 * time.Second

var killFaults = Kind{
	Name: KillKind,
	Faults: append(roleFaultMakers(),
		targetOne.faultMaker("one", nil),
		targetMinority.faultMaker("minority", nil),
		targetMajority.faultMaker("majority", nil),
		targetAll.faultMaker("all", nil),
		withDescription("each node in turn", targetAll.faultMaker(rollingName, nil)),
		withDescription("one, by SIGTERM", targetOne.faultMaker("terminate", setSignalTerm)),
		withDescription("each node in turn, by SIGTERM; with `--upgrade-from` to a new version",
			targetAll.faultMaker(upgradeName, setSignalTerm)),
		asOptIn("Kubernetes deletes a pod", targetOne.faultMaker(podDeleted, setSignalTerm)),
		asOptIn("Kubernetes evicts a pod from its cordoned machine", targetOne.faultMaker(podDrained, setSignalTerm)),
		asOptIn("one, and again while it starts", targetOne.faultMaker(recoverySequenceName, nil)),
		sequenceMaker(behindSequenceName, "one falls far behind; another is killed as it returns"),
		sequenceMaker(Promote, "the only node with all writes among those that restart must lead"),
		sequenceMaker(absentSequenceName, "one stays down while the others, which hold its hints, are killed in turn"),
		sequenceMaker(Rotating, "each node in turn, without a gap for repair"),
		zoneFaultMaker(),
	),
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Kill{Names: names, Timing: t}
	},
	Containers:    "the Docker Engine sends KILL or TERM",
	Simulated:     "power loss, or a graceful shutdown",
	Verification:  "the state of each process",
	IsSupportedBy: hasCapability[harness.Killer],
	capability:    "kill nodes",
}

func setSignalTerm(_ *rand.Rand, f *harness.Fault) { f.Signal = SignalTerm }

// Name returns "kill", followed by the selected fault names, if any.
func (k *Kill) Name() string { return killFaults.flagValue(k.Names) }

func (k *Kill) kinds() []string { return []string{KillKind} }

// SetTarget asks the target for the zones of its nodes, and whether they have disks.
func (k *Kill) SetTarget(t harness.Target) {
	k.zonePlanner.SetTarget(t)
	k.traits = optional.TraitsOf(t)
}

// Check requires a cluster that can kill and restart processes, and known fault names.
func (k *Kill) Check(c harness.Cluster) error {
	k.layout = harness.LayoutOf(c)
	if slices.ContainsFunc(k.Names, isEviction) && !hasCapability[Evictor](c) {
		return fmt.Errorf("nemesis %s: %w", KillKind, errNoEvictor)
	}
	if k.traits.Diskless && len(c.Nodes()) == 1 {
		return fmt.Errorf("nemesis %s: the store has no disk and a single node, so a kill destroys all its data",
			KillKind)
	}
	if err := k.checkZones(KillKind, k.Names, c); err != nil {
		return err
	}
	u, ok := c.(harness.Upgrader)
	k.upgrading = ok && u.Upgrading()
	return killFaults.withFaults(explicitNodeMakers(k.Names, c.Nodes())).checkSupported(c, k.Names)
}

// Plan schedules kills one at a time. A rolling kill becomes one fault for each node.
func (k *Kill) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	var plan []harness.Fault
	var busy time.Duration // until when a sequence lasts
	names := k.Names
	if k.upgrading {
		if plan, names = planUpgrade(r, nodes, span), k.namesOtherThanUpgrade(nodes); len(names) == 0 {
			return schedule.Merge(plan)
		}
	}

	if k.traits.Diskless && len(names) == 0 {
		names = defaultKillsWithoutDisk(k.traits)
	}

	drawn := killFaults.withFaults(explicitNodeMakers(names, nodes)).forLayout(k.layout).planFaults(r,
		nodes, span, k.Timing, names)
	if k.traits.Diskless {
		k.confineSingleNodeKills(drawn, nodes)
	}

	for _, f := range k.assignZoneNodes(r, nodes, drawn) {
		switch {
		case f.Start < busy:
			continue
		case f.Name == Rotating:
			plan = append(plan, planRotating(r, f, nodes, max(f.Stop, span-sequenceGap))...)
			busy = plan[len(plan)-1].Stop + sequenceGap
			continue
		case IsSequence(KillKind, f.Name):
			f.Stop = max(f.Stop, min(f.Start+max(sequenceDurationMin, k.Timing.FaultMax), span-sequenceGap))
			plan, busy = append(plan, planKillSequence(r, f)...), f.Stop+sequenceGap
			continue
		case f.Name == rollingName || f.Name == upgradeName:
			r.Shuffle(len(f.Nodes), func(i, j int) {
				f.Nodes[i], f.Nodes[j] = f.Nodes[j], f.Nodes[i]
			})
			plan = append(plan, splitIntoRollingFaults(f)...)
			continue
		case f.Name == "all":
			f.Stop = min(f.Stop, f.Start+fullOutageTimeMax)
		}
		plan = append(plan, f)
	}
	return schedule.Merge(plan)
}

// splitIntoRollingFaults splits a fault into consecutive faults of one node each. Each node is down
// for three quarters of its share of the time.
func splitIntoRollingFaults(f harness.Fault) []harness.Fault {
	turn := (f.Stop - f.Start) / time.Duration(len(f.Nodes))
	faults := make([]harness.Fault, len(f.Nodes))
	for i, n := range f.Nodes {
		own := f
		own.Nodes = []harness.NodeID{n}
		own.Start = f.Start + time.Duration(i)*turn
		own.Stop = own.Start + turn*3/4
		faults[i] = own
	}
	return faults
}

// Inject kills the fault's nodes at the same time. Before SIGTERM, a paused process is
// resumed so that it can handle the signal. Inject verifies that the nodes were alive before and
// are dead afterwards, and that a node that no fault kills is still alive.
func (k *Kill) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := evidenceRecorder{&harness.Evidence{}, now}, k.registry()
	cl, ok := c.(harness.Killer)
	if !ok || len(f.Nodes) == 0 || !slices.Contains([]string{"", SignalKill, SignalTerm}, f.Signal) {
		e.addProblem(
			"the cluster cannot kill nodes, or the fault names none, or an unknown signal %q",
			f.Signal,
		)
		return *e.Evidence, fmt.Errorf("inject %s: the fault is incomplete, or unsupported", f.ID)
	}

	if err := reg.lockAndRecordExits(ctx, e, injectStep, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()

	k.verifyBefore(ctx, e, cl, f)
	err := k.killNodes(ctx, e, c, f)
	if f.Upgrade && err == nil {
		err = upgradeNodes(ctx, e, c, f)
	}
	return *e.Evidence, err
}

// newKillWithRegistry returns the nemesis that verifies and restarts the nodes that another kind
// has ended.
func newKillWithRegistry(reg *faultRegistry) *Kill {
	k := new(Kill)
	k.useRegistry(reg)
	return k
}

// killNodes ends the fault's nodes, and verifies that. The caller holds the registry's lock.
func (k *Kill) killNodes(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	var errs []error
	cl := c.(harness.Killer)

	// A node that is killed later has time to save what the others have lost. A simulation takes no
	// time for a kill, and must keep its order.
	atOnce := !harness.Simulated(c.World()) && f.Signal != SignalTerm && !isEviction(f.Name)
	ended := forEachNode(f.Nodes, atOnce, func(n harness.NodeID) error { return k.signalNode(ctx, c, cl, n, f) })
	for i, n := range f.Nodes {
		if err := ended[i]; err != nil {
			e.addProblem("%s was not killed: %v", n, err)
			errs = append(errs, err)
		}
		k.registry().markDead(n, f.ID) // even after an error it may be dead and need a restart
	}

	if len(errs) < len(f.Nodes) {
		e.Injected = e.now()
		k.verifyActive(ctx, e, cl, c.Nodes(), f)
	}
	return errors.Join(errs...)
}

// signalNode sends one node its signal.
func (k *Kill) signalNode(
	ctx context.Context, c harness.Cluster, cl harness.Killer, n harness.NodeID, f harness.Fault,
) error {
	if f.Signal != SignalTerm && !isEviction(f.Name) {
		if err := cl.Kill(ctx, n); err != nil {
			return fmt.Errorf("kill %s: %w", n, err)
		}
		return nil
	}

	if p, ok := c.(harness.Pauser); ok && k.registry().isPaused(n) {
		if err := p.Resume(ctx, n); err != nil {
			return fmt.Errorf("resume %s to terminate it: %w", n, err)
		}
	}

	pods, ok := c.(Evictor)
	switch {
	case !isEviction(f.Name):
		return terminate(ctx, cl, n)
	case !ok:
		return errNoEvictor
	case f.Name == podDrained:
		return k.drainPod(ctx, pods, n)
	}
	return pods.DeletePod(ctx, n)
}

// drainPod evicts a pod once its disruption budget allows it. It releases the lock while waiting,
// because other faults may have used up the budget.
func (k *Kill) drainPod(ctx context.Context, pods Evictor, n harness.NodeID) (err error) {
	waitErr := k.registry().retry(ctx, func() error {
		var allowed bool
		if allowed, err = pods.Drain(ctx, n); allowed || err != nil {
			return nil
		}
		return fmt.Errorf("drain %s: its disruption budget forbids it", n)
	})
	return errors.Join(err, waitErr)
}

// terminate shuts a process down gracefully. An error from the shutdown, for example about its
// disk, is ignored if the process has exited.
func terminate(ctx context.Context, c harness.Killer, n harness.NodeID) error {
	err := c.Terminate(ctx, n)
	if err == nil {
		return nil
	}
	alive, aerr := c.Alive(ctx, n)
	if alive || aerr != nil {
		return fmt.Errorf("terminate %s: %w", n, errors.Join(err, aerr))
	}
	return nil
}

// Heal restarts the fault's nodes, except those that another fault keeps dead. It retries a node
// that does not start, for example because of a disk fault. It verifies that the nodes were still
// dead before and are alive afterwards.
func (k *Kill) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	pr, reg := evidenceRecorder{e, now}, k.registry()
	cl, ok := c.(harness.Killer)
	if !ok {
		return fmt.Errorf("heal %s: the cluster cannot start nodes", f.ID)
	}
	if err := reg.lockAndRecordExits(ctx, pr, healStep, f); err != nil {
		return err
	}
	defer reg.release()

	if e.Injected > 0 {
		k.verifyActive(ctx, pr, cl, c.Nodes(), f)
	}

	for _, n := range f.Nodes {
		if f.Does(harness.KillsAgain) && e.Injected > 0 && len(reg.dead[n]) == 1 && !reg.mayExit(n) {
			killWhileStarting(ctx, pr, cl, n, f)
		}
	}

	if down, err := restartDeadNodes(ctx, reg, cl, f.Nodes, f); err != nil {
		pr.addProblem("%s was not started: %v", down[0], err)
		return fmt.Errorf("start %s: %w", down[0], err)
	}

	e.Healed = now()
	for _, n := range f.Nodes {
		k.expectAlive(ctx, pr, cl, phaseAfter, n, !reg.isDead(n))
	}

	if f.Upgrade {
		expectUpgraded(ctx, pr, c, f)
	}
	return nil
}

// restartDeadNode is [restartDeadNodes] for one node.
func restartDeadNode(
	ctx context.Context, reg *faultRegistry, c harness.Killer, n harness.NodeID, f harness.Fault,
) error {
	_, err := restartDeadNodes(ctx, reg, c, []harness.NodeID{n}, f)
	return err
}

// restartDeadNodes restarts dead nodes, except those that another fault keeps dead. The registry
// lists a node as dead until it has started. After an error, down has the nodes that did not.
func restartDeadNodes(
	ctx context.Context, reg *faultRegistry, c harness.Killer, nodes []harness.NodeID, f harness.Fault,
) (down []harness.NodeID, err error) {
	start := func(n harness.NodeID) error {
		if slices.ContainsFunc(reg.dead[n], func(faultID string) bool { return faultID != f.ID }) {
			return nil
		}
		return c.Restart(ctx, n)
	}

	unmark := func(n harness.NodeID) { removeFaultMark(reg.dead, n, f.ID) }
	down, err = reg.retryStart(ctx, c, nodes, f.RestartPolicy, start, unmark)
	for _, n := range nodes {
		unmark(n)
	}
	return down, err
}

// verifyBefore verifies that the fault's nodes are alive, unless another fault keeps them dead.
func (k *Kill) verifyBefore(ctx context.Context, e evidenceRecorder, cl harness.Killer, f harness.Fault) {
	for _, n := range f.Nodes {
		k.expectAlive(ctx, e, cl, phaseBefore, n, !k.registry().isDead(n))
	}
}

// verifyActive verifies that the fault's nodes are dead, and that one other node is alive unless
// faults have killed all. One is enough, because a node may have exited due to a disk fault.
func (k *Kill) verifyActive(
	ctx context.Context, e evidenceRecorder, cl harness.Killer, nodes []harness.NodeID, f harness.Fault,
) {
	reg := k.registry()
	for _, n := range f.Nodes {
		k.expectAlive(ctx, e, cl, phaseDuring, n, false)
	}
	others := slices.DeleteFunc(slices.Clone(nodes), reg.isDead)
	if len(others) == 0 {
		return
	}
	lives := max(0, slices.IndexFunc(others, func(n harness.NodeID) bool {
		alive, err := cl.Alive(ctx, n)
		return alive && err == nil
	}))
	k.expectAlive(ctx, e, cl, phaseDuring, others[lives], true)
}

func (k *Kill) expectAlive(
	ctx context.Context, e evidenceRecorder, cl harness.Killer, when string, n harness.NodeID, want bool,
) {
	if want && k.registry().mayExit(n) {
		return
	}
	e.checkNodeState(when, n, "alive", want, func() (bool, error) { return cl.Alive(ctx, n) })
}
