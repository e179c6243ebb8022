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
	"cartwheel/nemesis/schedule"
)

// CrashKind is the kind of a [Crash]'s faults.
const CrashKind = "crash"

// Names of the faults that hold a thread at a system call on a data file, or at a function.
const (
	AtCall     = "call"
	AtFunction = "function"
)

// A Crash holds one thread of a node at a [harness.Point] while the other threads run, and then
// kills the node or cuts its power. It heals by restarting the node. The zero value injects call,
// function, start and all.
type Crash struct {
	Names  []string        // the faults to inject; default all of the above
	Timing schedule.Timing // fault durations and gaps

	registered
	layout harness.Layout // set by Check
}

var crashes = Kind{
	Name: CrashKind,
	Faults: []schedule.Maker{
		described("one node, at a call on a data file", one.fault(AtCall, atCall)),
		described("one, at a random function", one.fault(AtFunction, atFunction)),
		described("one, at a call while it starts",
			one.fault("start", func(r *rand.Rand, f *harness.Fault) {
				atCall(r, f)
				f.Point.Starting = true
			})),
		described("all, at the same call", all.fault("all", atCall)),
		optIn("one loses power at a call", one.fault("power", atCallTearing)),
		optIn("all lose power at the same call", all.fault("power-all", atCallTearing)),
		optIn("all, after they rename, truncate or remove a file", all.fault("cleanup", afterCleanup)),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Crash{Names: names, Timing: t}
	},
	Containers: "ptrace holds a thread, then as `kill` or `power`",
	Proof:      "the point at which a thread was held; the state of each process",
	Able: func(c harness.Cluster) bool {
		return has[harness.ThreadHolder](c) && has[harness.Killer](c)
	},
	needs: "hold threads",
	why:   "that needs nodes in Docker",
}

// A long hold lets other threads run their periodic tasks. A short one lets them answer clients
// before such a task has saved what the held thread has not.
const holdMin, holdMax = 100 * time.Millisecond, 300 * time.Millisecond

func atCall(r *rand.Rand, f *harness.Fault) {
	f.Point = &harness.Point{Call: harness.AnyPoint, Seed: r.Uint32()}
	if r.IntN(3) == 0 {
		f.Point.Hold = duration(r, holdMin, holdMax)
	}
}

func afterCleanup(r *rand.Rand, f *harness.Fault) {
	f.Point = &harness.Point{Call: harness.AnyPoint, After: true, Seed: r.Uint32()}
}

func atCallTearing(r *rand.Rand, f *harness.Fault) {
	if atCall(r, f); r.IntN(2) == 0 {
		f.Tear = 1 + r.Uint32N(1e6)
	}
}

func atFunction(r *rand.Rand, f *harness.Fault) {
	f.Point = &harness.Point{
		Function: harness.AnyPoint, Seed: r.Uint32(), Hold: duration(r, holdMin, holdMax),
	}
}

// Name returns "crash", followed by the selected fault names, if any.
func (x *Crash) Name() string { return crashes.title(x.Names) }

func (x *Crash) kinds() []string { return []string{CrashKind} }

// Check requires a cluster that can hold threads and kill nodes, and for some faults one that can
// cut the power.
func (x *Crash) Check(c harness.Cluster) error {
	x.layout = harness.LayoutOf(c)
	if err := crashes.check(c, x.Names); err != nil {
		return err
	}
	if slices.ContainsFunc(x.Names, func(name string) bool {
		return harness.Fault{Kind: CrashKind, Name: name}.Does(harness.DropsUnsynced)
	}) {
		return checkUnnamed(new(Power), c)
	}
	return nil
}

// Plan schedules crashes one at a time. As with [Power], the first power loss tears no writes.
func (x *Crash) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	plan := crashes.within(x.layout).draw(r, nodes, span, x.Timing, x.Names)
	for i, f := range plan {
		if len(f.Nodes) > 1 || len(nodes) == 1 {
			plan[i].Stop = min(f.Stop, f.Start+allDeadMax)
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
func (x *Crash) Inject(ctx context.Context, c harness.Cluster, f harness.Fault,
	now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := proof{&harness.Evidence{}, now}, x.registry()
	loses := f.Does(harness.DropsUnsynced)
	if !crashes.Able(c) || len(f.Nodes) == 0 || f.Point == nil || loses && !powerLosses.Able(c) {
		e.problem("the cluster cannot do that, or the fault names no node, or no point")
		return *e.Evidence, fmt.Errorf("inject %s: the fault is incomplete, or unsupported", f.ID)
	}
	if err := reg.hold(ctx, e, injecting, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()
	k, cl := killOf(reg), c.(harness.Killer)
	k.verifyBefore(ctx, e, cl, f)
	a := aiming{holder: c.(harness.ThreadHolder), proof: e}
	running := slices.DeleteFunc(slices.Clone(f.Nodes), func(n harness.NodeID) bool {
		return !reg.serves(n) || f.Point.Starting && reg.mayExit(n)
	})
	if f.Point.Starting {
		a.restart = cl
	}
	if a.holdAll(ctx, running, *f.Point); e.Reached != nil {
		ctxtime.Sleep(ctx, f.Point.Hold)
	}
	var err error
	if loses {
		err = reg.cutPower(ctx, e, c, f)
	} else {
		err = k.endAll(ctx, e, c, f)
	}
	for _, n := range running {
		err = errors.Join(err, a.holder.Release(ctx, n))
	}
	return *e.Evidence, err
}

// Heal restarts the nodes, as [Kill.Heal] does.
func (x *Crash) Heal(ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence,
	now func() time.Duration,
) error {
	return killOf(x.registry()).Heal(ctx, c, f, e, now)
}
