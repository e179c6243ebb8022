package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/schedule"
)

// StallKind is the kind of a [Stall]'s faults.
const StallKind = "stall"

// A Stall holds one thread of a node at a [harness.Point] while the other threads run, and heals by
// resuming it. The zero value injects function and call.
type Stall struct {
	Names  []string        // the faults to inject; default both of the above
	Timing schedule.Timing // fault durations and gaps

	faultSerializer
	registryHolder
	layout   harness.Layout // set by Check
	diskless bool           // see [optional.Traits]
}

var stallFaults = Kind{
	Name: StallKind,
	Faults: []schedule.Maker{
		withDescription("a thread waits at a random function", targetOne.faultMaker(AtFunction, aimAtFunction)),
		withDescription("a thread waits at a call on a data file", targetOne.faultMaker(AtCall, aimAtCall)),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Stall{Names: names, Timing: t}
	},
	Containers:     "ptrace holds a thread",
	Verification:   "the point at which a thread was held, until the end",
	IsSupportedBy:  hasCapability[harness.ThreadHolder],
	capability:     "hold threads",
	whyUnsupported: "that needs nodes in Docker",
}

// Name returns "stall", followed by the selected fault names, if any.
func (s *Stall) Name() string { return stallFaults.flagValue(s.Names) }

func (s *Stall) kinds() []string { return []string{StallKind} }

// SetTarget asks the target whether its nodes have data files.
func (s *Stall) SetTarget(t harness.Target) { s.diskless = optional.TraitsOf(t).Diskless }

// Check requires a cluster that can hold threads.
func (s *Stall) Check(c harness.Cluster) error {
	s.layout = harness.LayoutOf(c)
	return stallFaults.checkSupported(c, s.Names)
}

// Plan schedules stalls one at a time.
func (s *Stall) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	names := s.Names
	if s.diskless && len(names) == 0 {
		names = []string{AtFunction}
	}

	plan := stallFaults.forLayout(s.layout).planFaults(r, nodes, span, s.Timing, names)
	for _, f := range plan {
		f.Point.Hold = 0 // the thread is held until the fault ends
	}
	return plan
}

// moveStallsToFreeNodes moves each stall to a node that no other fault affects at the time, or
// drops it. A held thread would keep its process from shutting down, and from being patched for a
// skew.
func moveStallsToFreeNodes(
	faults []harness.Fault, nodes []harness.NodeID, layout harness.Layout,
) (plan []harness.Fault) {
	for _, f := range faults {
		free := func(n harness.NodeID) bool {
			return !slices.ContainsFunc(faults, func(o harness.Fault) bool {
				overlaps := o.Start < f.Stop+killAvoidanceMargin &&
					(f.Start < o.Stop+killAvoidanceMargin || o.LeavesDamage())
				return overlaps && o.Kind != StallKind && len(o.Links) == 0 &&
					(slices.Contains(o.Nodes, n) || o.Role != nil)
			})
		}
		if f.Kind == StallKind && !free(f.Nodes[0]) {
			peers := layout.InRoleOf(f.Nodes[0], nodes)
			i := slices.IndexFunc(peers, free)
			if i < 0 {
				continue
			}
			f.Nodes = []harness.NodeID{peers[i]}
		}
		plan = append(plan, f)
	}
	return plan
}

// Inject waits until the fault's nodes hold a thread at its point.
func (s *Stall) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := evidenceRecorder{&harness.Evidence{}, now}, s.registry()
	holder, ok := c.(harness.ThreadHolder)
	if !ok || len(f.Nodes) == 0 || f.Point == nil || f.Point.Starting {
		e.addProblem("the cluster cannot hold threads, or the fault names no node, or no point")
		return *e.Evidence, fmt.Errorf("inject %s: the fault is incomplete, or unsupported", f.ID)
	}
	if err := s.beginFault(ctx, reg, e, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()

	reg.awaitAnyNode(ctx, f.Nodes, reg.isRunning)
	running := slices.DeleteFunc(slices.Clone(f.Nodes), func(n harness.NodeID) bool {
		return !reg.isRunning(n)
	})
	e.addProbe(phaseBefore, fmt.Sprintf("%d of its nodes run", len(running)), true, true)
	if (threadHoldInjector{holder: holder, evidenceRecorder: e}).holdThreads(ctx, running, *f.Point); e.Reached != nil {
		e.Injected = now()
	} else if len(e.Problems) == 0 {
		e.markNothingAffected("no thread came to a point " + f.Point.String())
	}
	return *e.Evidence, nil
}

// Heal verifies that a thread is still held, and resumes it.
func (s *Stall) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	pr, reg := evidenceRecorder{e, now}, s.registry()
	if err := reg.lockAndRecordExits(ctx, pr, healStep, f); err != nil {
		return err
	}
	defer reg.release()

	if !s.isActive(f) {
		return nil
	}
	defer s.endFault()

	holder, held := c.(harness.ThreadHolder), false
	for _, n := range f.Nodes {
		seen, err := holder.PointStatus(ctx, n)
		held = held || seen.Held && err == nil
		if err := holder.Release(ctx, n); err != nil {
			pr.addProblem("the thread of %s was not resumed: %v", n, err)
			return fmt.Errorf("heal %s: %w", f.ID, err)
		}
	}

	if e.Injected > 0 {
		if pr.addProbe(phaseDuring, "a thread is held", true, held); !held {
			pr.markNothingAffected("the thread has ended early, or another fault has released it")
		}
		e.Healed = now()
	}
	return nil
}
