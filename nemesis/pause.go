package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// PauseKind is the kind of a [Pause]'s faults.
const PauseKind = "pause"

// A Pause freezes processes, as a long garbage collection or a stalled machine would. The zero
// value pauses one node or a minority.
//
// A dead node cannot be paused, and a kill ends a pause. So a fault pauses those of its nodes that
// are alive when it starts, each until it is healed or the node is killed.
type Pause struct {
	// Names select the nodes to pause: one, minority, majority, all, stutter (one node,
	// repeatedly), roles (see [harness.Role]), or lists of nodes ("n1-n3"); default the first two.
	Names  []string
	Timing schedule.Timing // fault durations and gaps

	registryHolder
	layout harness.Layout // set by Check
}

var pauseFaults = Kind{
	Name: PauseKind,
	Faults: append(roleFaultMakers(),
		targetOne.faultMaker("one", nil),
		targetMinority.faultMaker("minority", nil),
		asOptIn("", targetMajority.faultMaker("majority", nil)),
		asOptIn("", targetAll.faultMaker("all", nil)),
		asOptIn("one node is paused and resumed repeatedly", targetOne.faultMaker(stutterName, nil)),
	),
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Pause{Names: names, Timing: t}
	},
	Containers:    "the Docker Engine",
	Simulated:     "frozen messages",
	Verification:  "the state of each process",
	IsSupportedBy: hasCapability[harness.Pauser],
	capability:    "pause nodes",
}

// stutterName pauses and resumes one node repeatedly, so that it answers requests late. A schedule
// has a separate fault for each pause.
const stutterName = "stutter"

const (
	stutterPauseTime = 1200 * time.Millisecond // longer than the request timeout
	stutterRunTime   = 600 * time.Millisecond  // long enough for peers to consider it alive
)

// Name returns "pause", followed by the selected fault names, if any.
func (p *Pause) Name() string { return pauseFaults.flagValue(p.Names) }

func (p *Pause) kinds() []string { return []string{PauseKind} }

// Check requires a cluster that can pause processes, and known fault names.
func (p *Pause) Check(c harness.Cluster) error {
	p.layout = harness.LayoutOf(c)
	return pauseFaults.withFaults(explicitNodeMakers(p.Names, c.Nodes())).checkSupported(c, p.Names)
}

// Plan schedules pauses, one at a time.
func (p *Pause) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	var plan []harness.Fault
	for _, f := range pauseFaults.withFaults(explicitNodeMakers(p.Names, nodes)).forLayout(p.layout).planFaults(r,
		nodes, span, p.Timing, p.Names) {
		if f.Name == stutterName {
			plan = append(plan, splitIntoRepeats(f, stutterPauseTime, stutterRunTime)...)
			continue
		}
		plan = append(plan, f)
	}
	return schedule.Merge(plan)
}

// Inject pauses the fault's nodes. It verifies that they were running before and are paused
// afterwards, and that a node that no fault pauses still runs.
func (p *Pause) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := evidenceRecorder{&harness.Evidence{}, now}, p.registry()
	cl, ok := c.(harness.Pauser)
	if !ok || len(f.Nodes) == 0 {
		e.addProblem("the cluster cannot pause nodes, or the fault names none")
		return *e.Evidence, fmt.Errorf("inject %s: no node to pause", f.ID)
	}
	if err := reg.lockAndRecordExits(ctx, e, injectStep, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()

	whom := reg.skipDeadNodes(ctx, e, f.Nodes)
	if len(whom) == 0 {
		e.markNothingAffected("all of its nodes were dead, so there was nobody to pause")
		return *e.Evidence, nil
	}

	for _, n := range whom {
		p.expectPaused(ctx, e, cl, phaseBefore, n, reg.isPaused(n))
	}

	var errs []error
	pause := func(n harness.NodeID) error { return cl.Pause(ctx, n) }
	for i, err := range forEachNode(whom, !harness.Simulated(c.World()), pause) {
		n := whom[i]
		if reg.markPaused(n, f.ID); err != nil {
			e.addProblem("%s was not paused: %v", n, err)
			errs = append(errs, fmt.Errorf("pause %s: %w", n, err))
		}
	}

	if len(errs) < len(whom) {
		e.Injected = now()
		p.verifyActive(ctx, e, cl, c.Nodes(), f)
	}
	return *e.Evidence, errors.Join(errs...)
}

// Heal resumes the fault's nodes, except those that another fault also pauses. It verifies that
// they were still paused before and are running afterwards.
func (p *Pause) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	pr, reg := evidenceRecorder{e, now}, p.registry()
	cl, ok := c.(harness.Pauser)
	if !ok {
		return fmt.Errorf("heal %s: the cluster cannot resume nodes", f.ID)
	}
	if err := reg.lockAndRecordExits(ctx, pr, healStep, f); err != nil {
		return err
	}
	defer reg.release()

	if e.Injected > 0 {
		for _, n := range reg.endedPauses[f.ID] {
			pr.addProbe(phaseDuring, fmt.Sprintf("%s paused until it was killed", n), true, true)
		}
		p.verifyActive(ctx, pr, cl, c.Nodes(), f)
	}

	delete(reg.endedPauses, f.ID)
	whom := slices.DeleteFunc(slices.Clone(f.Nodes), func(n harness.NodeID) bool {
		return removeFaultMark(reg.paused, n, f.ID) || reg.isDead(n)
	})

	var errs []error
	resume := func(n harness.NodeID) error { return retry(ctx, func() error { return cl.Resume(ctx, n) }) }
	for i, err := range forEachNode(whom, !harness.Simulated(c.World()), resume) {
		if err != nil {
			pr.addProblem("%s was not resumed: %v", whom[i], err)
			errs = append(errs, fmt.Errorf("resume %s: %w", whom[i], err))
		}
	}

	if len(errs) > 0 {
		return errors.Join(errs...)
	}

	e.Healed = now()
	for _, n := range f.Nodes {
		p.expectPaused(ctx, pr, cl, phaseAfter, n, reg.isPaused(n))
	}
	return nil
}

// verifyActive verifies that the fault's nodes are still paused, unless they were killed, and that
// one other node still runs.
func (p *Pause) verifyActive(
	ctx context.Context, e evidenceRecorder, cl harness.Pauser, nodes []harness.NodeID, f harness.Fault,
) {
	reg := p.registry()
	for _, n := range f.Nodes {
		if slices.Contains(reg.paused[n], f.ID) {
			p.expectPaused(ctx, e, cl, phaseDuring, n, true)
		}
	}
	if i := slices.IndexFunc(nodes, reg.isRunning); i >= 0 {
		p.expectPaused(ctx, e, cl, phaseDuring, nodes[i], false)
	}
}

func (p *Pause) expectPaused(
	ctx context.Context, e evidenceRecorder, cl harness.Pauser, when string, n harness.NodeID, want bool,
) {
	e.checkNodeState(when, n, "paused", want, func() (bool, error) { return cl.Paused(ctx, n) })
}
