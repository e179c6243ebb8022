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

	registered
	layout harness.Layout // set by Check
}

var pauses = Kind{
	Name: PauseKind,
	Faults: append(roles(),
		one.fault("one", nil),
		minority.fault("minority", nil),
		optIn("", majority.fault("majority", nil)),
		optIn("", all.fault("all", nil)),
		optIn("one node is paused and resumed repeatedly", one.fault(stutter, nil)),
	),
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Pause{Names: names, Timing: t}
	},
	Containers: "the Docker Engine",
	Simulated:  "frozen messages",
	Proof:      "the state of each process",
	Able:       has[harness.Pauser],
	needs:      "pause nodes",
}

// stutter pauses and resumes one node repeatedly, so that it answers requests late. A schedule has
// a separate fault for each pause.
const stutter = "stutter"

const (
	stutterHeld = 1200 * time.Millisecond // longer than the request timeout
	stutterRuns = 600 * time.Millisecond  // long enough for peers to consider it alive
)

// Name returns "pause", followed by the selected fault names, if any.
func (p *Pause) Name() string { return pauses.title(p.Names) }

func (p *Pause) kinds() []string { return []string{PauseKind} }

// Check requires a cluster that can pause processes, and known fault names.
func (p *Pause) Check(c harness.Cluster) error {
	p.layout = harness.LayoutOf(c)
	return pauses.plus(listed(p.Names, c.Nodes())).check(c, p.Names)
}

// Plan schedules pauses, one at a time.
func (p *Pause) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	var plan []harness.Fault
	for _, f := range pauses.plus(listed(p.Names, nodes)).within(p.layout).draw(r, nodes, span, p.Timing, p.Names) {
		if f.Name == stutter {
			plan = append(plan, splitRepeating(f, stutterHeld, stutterRuns)...)
			continue
		}
		plan = append(plan, f)
	}
	return schedule.Merge(plan)
}

// Inject pauses the fault's nodes. It verifies that they were running before and are paused
// afterwards, and that a node that no fault pauses still runs.
func (p *Pause) Inject(ctx context.Context, c harness.Cluster, f harness.Fault,
	now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := proof{&harness.Evidence{}, now}, p.registry()
	cl, ok := c.(harness.Pauser)
	if !ok || len(f.Nodes) == 0 {
		e.problem("the cluster cannot pause nodes, or the fault names none")
		return *e.Evidence, fmt.Errorf("inject %s: no node to pause", f.ID)
	}
	if err := reg.hold(ctx, e, injecting, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()
	whom := reg.notDead(ctx, e, f.Nodes)
	if len(whom) == 0 {
		e.missed("all of its nodes were dead, so there was nobody to pause")
		return *e.Evidence, nil
	}
	for _, n := range whom {
		p.expect(ctx, e, cl, before, n, reg.isPaused(n))
	}
	var errs []error
	for _, n := range whom {
		reg.markPaused(n, f.ID)
		if err := cl.Pause(ctx, n); err != nil {
			e.problem("%s was not paused: %v", n, err)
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
func (p *Pause) Heal(ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence,
	now func() time.Duration,
) error {
	pr, reg := proof{e, now}, p.registry()
	cl, ok := c.(harness.Pauser)
	if !ok {
		return fmt.Errorf("heal %s: the cluster cannot resume nodes", f.ID)
	}
	if err := reg.hold(ctx, pr, healing, f); err != nil {
		return err
	}
	defer reg.release()
	if e.Injected > 0 {
		for _, n := range reg.endedPauses[f.ID] {
			pr.probe(during, fmt.Sprintf("%s paused until it was killed", n), true, true)
		}
		p.verifyActive(ctx, pr, cl, c.Nodes(), f)
	}
	delete(reg.endedPauses, f.ID)
	var errs []error
	for _, n := range f.Nodes {
		if unmark(reg.paused, n, f.ID) || reg.isDead(n) {
			continue
		}
		if err := retry(ctx, func() error { return cl.Resume(ctx, n) }); err != nil {
			pr.problem("%s was not resumed: %v", n, err)
			errs = append(errs, fmt.Errorf("resume %s: %w", n, err))
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	e.Healed = now()
	for _, n := range f.Nodes {
		p.expect(ctx, pr, cl, after, n, reg.isPaused(n))
	}
	return nil
}

// verifyActive verifies that the fault's nodes are still paused, unless they were killed, and that
// one other node still runs.
func (p *Pause) verifyActive(ctx context.Context, e proof, cl harness.Pauser,
	nodes []harness.NodeID, f harness.Fault,
) {
	reg := p.registry()
	for _, n := range f.Nodes {
		if slices.Contains(reg.paused[n], f.ID) {
			p.expect(ctx, e, cl, during, n, true)
		}
	}
	if i := slices.IndexFunc(nodes, reg.serves); i >= 0 {
		p.expect(ctx, e, cl, during, nodes[i], false)
	}
}

func (p *Pause) expect(ctx context.Context, e proof, cl harness.Pauser, when string,
	n harness.NodeID, want bool,
) {
	e.state(when, n, "paused", want, func() (bool, error) { return cl.Paused(ctx, n) })
}
