package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// FuncKind is the kind of the faults of [Funcs].
const FuncKind = "custom"

// A Func is a fault that a Go program defines. It affects one random node at a time. All fields are
// required, and the functions must return soon after their context ends.
type Func struct {
	Name   string
	Inject func(ctx context.Context, node string) error
	// Heal is called even if Inject failed, and is retried until it succeeds.
	Heal func(ctx context.Context, node string) error
	// Active observes whether the fault is in effect. It must be false before Inject, true after
	// Inject and before Heal, and false after Heal. Otherwise the run is unknown.
	Active func(ctx context.Context, node string) (bool, error)
}

// Funcs is the nemesis that injects such faults one at a time.
type Funcs []Func

// Name returns "custom" with the names of the faults.
func (fs Funcs) Name() string {
	var names []string
	for _, f := range fs {
		names = append(names, f.Name)
	}
	return FuncKind + "=" + strings.Join(names, "+")
}

func (Funcs) kinds() []string { return []string{FuncKind} }

func (fs Funcs) indexByName(name string) int {
	return slices.IndexFunc(fs, func(f Func) bool { return f.Name == name })
}

// Check requires complete faults with different names.
func (fs Funcs) Check(harness.Cluster) error {
	for i, f := range fs {
		if f.Name == "" || fs.indexByName(f.Name) != i || f.Inject == nil || f.Heal == nil || f.Active == nil {
			return fmt.Errorf("fault %q needs a Name of its own, Inject, Heal and Active", f.Name)
		}
	}
	return nil
}

// Plan schedules the faults, one at a time.
func (fs Funcs) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	k := Kind{Name: FuncKind}
	for _, f := range fs {
		k.Faults = append(k.Faults, targetOne.faultMaker(f.Name, nil))
	}
	return schedule.Merge(k.planFaults(r, nodes, span, schedule.Timing{}, nil))
}

// Inject injects the fault, and verifies that it became active.
func (fs Funcs) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	return (&funcsWithRegistry{Funcs: fs}).Inject(ctx, c, f, now)
}

// Heal verifies that the fault is still active, heals it, and verifies that it is gone.
func (fs Funcs) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	return (&funcsWithRegistry{Funcs: fs}).Heal(ctx, c, f, e, now)
}

// funcsWithRegistry are [Funcs] that know which nodes the other nemeses of a [Compose] have
// stopped.
type funcsWithRegistry struct {
	Funcs
	registryHolder
}

func (fs *funcsWithRegistry) callFor(f harness.Fault) (funcCall, error) {
	i := fs.indexByName(f.Name)
	if i < 0 || len(f.Nodes) != 1 {
		return funcCall{}, errors.New("the fault is not defined, or does not name one node")
	}
	return funcCall{fs.Funcs[i], f.Nodes[0], fs.registry()}, nil
}

func (fs *funcsWithRegistry) Inject(
	ctx context.Context, _ harness.Cluster, f harness.Fault, now func() time.Duration,
) (e harness.Evidence, err error) {
	call, err := fs.callFor(f)
	if err == nil {
		err = call.reg.injectCustom(ctx, evidenceRecorder{&e, now}, f, call)
	}
	return e, err
}

func (fs *funcsWithRegistry) Heal(
	ctx context.Context, _ harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	call, err := fs.callFor(f)
	if err != nil {
		return nil // nothing was injected
	}
	return call.reg.healCustom(ctx, evidenceRecorder{e, now}, f, call)
}

// A funcCall is a [Func] on one node.
type funcCall struct {
	Func
	node harness.NodeID
	reg  *faultRegistry
}

func (c funcCall) start(ctx context.Context) error { return c.Inject(ctx, string(c.node)) }

func (c funcCall) stop(ctx context.Context) error {
	return c.reg.retry(ctx, func() error { return c.Heal(ctx, string(c.node)) })
}

func (c funcCall) expectActive(ctx context.Context, e evidenceRecorder, when string, want bool) {
	e.checkNodeState(when, c.node, "affected by "+c.Name, want, func() (bool, error) {
		return c.Active(ctx, string(c.node))
	})
}
