package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/crashpoint"
	"cartwheel/nemesis/schedule"
)

// CrashKind is the kind of a [Crash]'s faults.
const CrashKind = "crash"

// Names of the faults that hold a thread at a system call on a data file, or at a function.
const (
	AtCall     = "call"
	AtFunction = "function"
)

// Names of the faults that go through the points of a store, see package crashpoint.
const (
	AtEachCall         = "each"
	AtEachCallDegraded = "degraded" // while one node is down
	atEachCallOfStart  = "recovery"
)

// degradedWriteTime is half of the time that clients get for writes, between the first kill of
// crash=degraded and its wait for the point.
const degradedWriteTime = 750 * time.Millisecond

// A Crash holds one thread of a node at a [harness.Point] while the other threads run, and then
// kills the node or cuts its power. It heals by restarting the node. The zero value injects call,
// function, start and all.
type Crash struct {
	Names  []string        // the faults to inject; default all of the above
	Timing schedule.Timing // fault durations and gaps
	// Queue chooses the points of the faults each, recovery and degraded, and learns which points the
	// nodes pass. Several runs may share one. Default: a queue of its own.
	Queue interface {
		Next(starting bool) harness.Point
		AddSeen(names []string)
	}

	registryHolder
	layout harness.Layout    // set by Check
	store  maintainableStore // set by Meet; nil: the target has no hooks
}

// A maintainableStore can be told to do its rare work, such as a compaction, at once.
type maintainableStore interface {
	// RunMaintenance runs hooks on a node until ctx ends, and returns the result of each that it has begun.
	RunMaintenance(ctx context.Context, c harness.Cluster, n harness.NodeID) map[string]error
}

var crashFaults = Kind{
	Name: CrashKind,
	Faults: []schedule.Maker{
		withDescription("one node, at a call on a data file", targetOne.faultMaker(AtCall, aimAtCall)),
		withDescription("one, at a random function", targetOne.faultMaker(AtFunction, aimAtFunction)),
		withDescription("one, at a call while it starts", targetOne.faultMaker("start", aimAtCallOfStart)),
		withDescription("all, at the same call", targetAll.faultMaker("all", aimAtCall)),
		asOptIn("one loses power at a call", targetOne.faultMaker("power", aimAtCallWithTornWrite)),
		asOptIn("all lose power at the same call", targetAll.faultMaker("power-all", aimAtCallWithTornWrite)),
		asOptIn("all, after they rename, truncate or remove a file", targetAll.faultMaker("cleanup", aimAfterCleanup)),
		asOptIn("all, at each call in turn", targetAll.faultMaker(AtEachCall, aimAtCall)),
		asOptIn("all, and again at each call of their start in turn",
			targetAll.faultMaker(atEachCallOfStart, aimAtCallOfStart)),
		degradedCrashMaker(),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Crash{Names: names, Timing: t}
	},
	Containers:   "ptrace holds a thread, then as `kill` or `power`",
	Verification: "the point at which a thread was held; the state of each process",
	IsSupportedBy: func(c harness.Cluster) bool {
		return hasCapability[harness.ThreadHolder](c) && hasCapability[harness.Killer](c)
	},
	capability:     "hold threads",
	whyUnsupported: "that needs nodes in Docker",
}

func degradedCrashMaker() schedule.Maker {
	m := asOptIn("one is killed, and then the others at each call in turn",
		targetAll.faultMaker(AtEachCallDegraded, aimAtCall))
	m.Nodes = 3
	return m
}

// A long hold lets other threads run their periodic tasks. A short one lets them answer clients
// before such a task has saved what the held thread has not.
const threadHoldMin, threadHoldMax = 100 * time.Millisecond, 300 * time.Millisecond

func aimAtCall(r *rand.Rand, f *harness.Fault) {
	f.Point = &harness.Point{Call: harness.AnyPoint, Seed: r.Uint32()}
	if r.IntN(3) == 0 {
		f.Point.Hold = randomDuration(r, threadHoldMin, threadHoldMax)
	}
}

func aimAtCallOfStart(r *rand.Rand, f *harness.Fault) {
	aimAtCall(r, f)
	f.Point.Starting = true
}

func aimAfterCleanup(r *rand.Rand, f *harness.Fault) {
	f.Point = &harness.Point{Call: harness.AnyPoint, After: true, Seed: r.Uint32()}
}

func aimAtCallWithTornWrite(r *rand.Rand, f *harness.Fault) {
	if aimAtCall(r, f); r.IntN(2) == 0 {
		f.Tear = 1 + r.Uint32N(1e6)
	}
}

func aimAtFunction(r *rand.Rand, f *harness.Fault) {
	f.Point = &harness.Point{
		Function: harness.AnyPoint, Seed: r.Uint32(), Hold: randomDuration(r, threadHoldMin, threadHoldMax),
	}
}

// Name returns "crash", followed by the selected fault names, if any.
func (x *Crash) Name() string { return crashFaults.flagValue(x.Names) }

func (x *Crash) kinds() []string { return []string{CrashKind} }

// SetTarget records the target, whose hooks lead its nodes to rare crash points.
func (x *Crash) SetTarget(t harness.Target) { x.store, _ = t.(maintainableStore) }

// Check requires a cluster that can hold threads and kill nodes, and for some faults one that can
// cut the power.
func (x *Crash) Check(c harness.Cluster) error {
	x.layout = harness.LayoutOf(c)
	if err := crashFaults.checkSupported(c, x.Names); err != nil {
		return err
	}
	if slices.ContainsFunc(x.Names, func(name string) bool {
		return harness.Fault{Kind: CrashKind, Name: name}.Does(harness.DropsUnsynced)
	}) {
		return checkImplicitNemesis(new(Power), c, nil)
	}
	return nil
}

// Plan schedules crashes one at a time. As with [Power], the first power loss tears no writes.
func (x *Crash) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	plan := crashFaults.forLayout(x.layout).planFaults(r, nodes, span, x.Timing, x.Names)
	for i, f := range plan {
		if len(f.Nodes) > 1 || len(nodes) == 1 {
			plan[i].Stop = min(f.Stop, f.Start+fullOutageTimeMax)
		}
	}
	if first := slices.IndexFunc(plan, func(f harness.Fault) bool {
		return f.Does(harness.DropsUnsynced)
	}); first >= 0 {
		plan[first].Tear = 0
	}
	return plan
}

// Inject waits until the fault's nodes hold a thread at its point, and ends them. A node that does
// not reach the point in time is ended all the same, and the evidence says so.
func (x *Crash) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := evidenceRecorder{&harness.Evidence{}, now}, x.registry()
	loses := f.Does(harness.DropsUnsynced)
	if !crashFaults.IsSupportedBy(c) || len(f.Nodes) == 0 || f.Point == nil || loses && !powerFaults.IsSupportedBy(c) {
		e.addProblem("the cluster cannot do that, or the fault names no node, or no point")
		return *e.Evidence, fmt.Errorf("inject %s: the fault is incomplete, or unsupported", f.ID)
	}
	if err := reg.lockAndRecordExits(ctx, e, injectStep, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()

	k, cl := newKillWithRegistry(reg), c.(harness.Killer)
	k.verifyBefore(ctx, e, cl, f)

	t := x.newInjector(c, e, f)
	if f.Name == AtEachCallDegraded && len(f.Nodes) > 1 {
		first := f
		first.Nodes, f.Nodes = f.Nodes[len(f.Nodes)-1:], f.Nodes[:len(f.Nodes)-1]
		if err := k.killNodes(ctx, e, c, first); err != nil {
			return *e.Evidence, err
		}
		t.awaitWritesInFiles(ctx, f.Nodes)
	}

	running := slices.DeleteFunc(slices.Clone(f.Nodes), func(n harness.NodeID) bool {
		return !reg.isRunning(n) || f.Point.Starting && reg.mayExit(n)
	})

	if x.Queue == nil {
		x.Queue = new(crashpoint.Queue)
	}

	point := *f.Point
	if t.enumerates && point.Call == harness.AnyPoint { // a replay names its point
		point = x.Queue.Next(point.Starting)
		point.Hold = f.Point.Hold
	}

	t.holdThreads(ctx, running, point)
	x.Queue.AddSeen(e.Passed)
	if e.Reached != nil {
		ctxtime.Sleep(ctx, f.Point.Hold)
	}

	var err error
	if loses {
		err = reg.cutPower(ctx, e, c, f)
	} else {
		err = k.killNodes(ctx, e, c, f)
	}

	for _, n := range running {
		err = errors.Join(err, t.holder.Release(ctx, n))
	}
	return *e.Evidence, err
}

func (x *Crash) newInjector(c harness.Cluster, e evidenceRecorder, f harness.Fault) threadHoldInjector {
	t := threadHoldInjector{holder: c.(harness.ThreadHolder), evidenceRecorder: e}
	t.enumerates = slices.Contains([]string{AtEachCall, atEachCallOfStart, AtEachCallDegraded}, f.Name)

	switch {
	case f.Point.Starting:
		t.restart = c.(harness.Killer)
	case t.enumerates && x.store != nil:
		t.runHooks = func(ctx context.Context, n harness.NodeID) map[string]error {
			if x.layout.IsBackend(n) {
				return nil
			}
			return x.store.RunMaintenance(ctx, c, n)
		}
	}
	return t
}

// Heal restarts the nodes, as [Kill.Heal] does.
func (x *Crash) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	return newKillWithRegistry(x.registry()).Heal(ctx, c, f, e, now)
}
