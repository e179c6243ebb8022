package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// OperatorKind is the kind of an [Operator]'s faults.
const OperatorKind = "operator"

// An Operator runs administrative tasks while the store serves; see [harness.TaskDrain] and the
// other tasks. Those of a third-party store are the hooks of its target file.
// They must neither lose data nor resurrect deleted data. A task waits until its node serves.
//
// Interventions are the exception, and must be named alone: see [harness.Intervention].
type Operator struct {
	Names  []string        // default: all tasks that the store supports
	Timing schedule.Timing // fault durations and gaps

	store            harness.Operator   // nil: the target has none
	lacksCredentials bool               // the cluster has no credentials
	hooks            commandDrivenStore // nil: the tasks are those of the reference store
	supported        Kind               // has the hooks as its faults; set by Check
	// hooks that have failed permanently; guarded by the registry's lock
	failedHooks map[string]bool
	faultSerializer
	registryHolder
	layout harness.Layout // set by Check
}

var operatorFaults = Kind{
	Name: OperatorKind,
	Faults: []schedule.Maker{
		withDescription("a node refuses clients", targetOne.faultMaker(harness.TaskDrain, nil)),
		withDescription("a backup is restored over newer data", targetOne.faultMaker(harness.TaskRestore, nil)),
		withDescription("a node copies its disk", targetOne.faultMaker(harness.TaskBackup, nil)),
		withDescription("invalid requests, which must be refused", targetOne.faultMaker(harness.TaskMisuse, nil)),
		withDescription("`sim-grpc` only: new certificates and token", targetOne.faultMaker(harness.TaskRotate, nil)),
		asOptIn("simulated only: any set of nodes is stopped, wiped, restored or full, and copies join",
			targetOne.faultMaker(harness.TaskIntervention, nil)),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Operator{Names: names, Timing: t}
	},
	Containers:    "the store's own commands for operators; the hooks of a target file",
	Simulated:     "the same",
	Verification:  "what the node says it has done; a hook's output or effect",
	IsSupportedBy: func(harness.Cluster) bool { return true },
}

// Name returns "operator", followed by the selected fault names, if any.
func (o *Operator) Name() string { return operatorFaults.flagValue(o.Names) }

func (o *Operator) kinds() []string { return []string{OperatorKind} }

// SetTarget records the target whose nodes run the tasks.
func (o *Operator) SetTarget(t harness.Target) {
	o.store, _ = t.(harness.Operator)
	o.hooks, _ = t.(commandDrivenStore)
	o.failedHooks = make(map[string]bool)
}

// Check requires a target whose nodes support the tasks.
func (o *Operator) Check(c harness.Cluster) error {
	o.layout = harness.LayoutOf(c)
	if o.hooks != nil {
		k, err := kindFromHooks(o.hooks, c)
		if err != nil {
			return fmt.Errorf("nemesis %s: %w", OperatorKind, err)
		}
		o.supported = k
		return k.checkSupported(c, o.Names)
	}

	err := operatorFaults.checkSupported(c, o.Names)
	if o.store == nil {
		return errors.Join(err, fmt.Errorf("nemesis %s: it needs a target file with hooks", OperatorKind))
	}

	if slices.Contains(o.Names, harness.TaskIntervention) {
		if len(o.Names) > 1 {
			return fmt.Errorf("nemesis %s: interventions leave no time for other tasks: name them alone", OperatorKind)
		}
		return errors.Join(err, o.checkInterventionsSupported(c))
	}

	r, able := c.(harness.Rotator)
	o.lacksCredentials = !able || len(r.UnauthorizedClients()) == 0
	for _, name := range o.Names {
		if err == nil && !slices.Contains(o.supportedTasks(), name) {
			err = fmt.Errorf("nemesis %s: nodes cannot do %q with the store's settings", OperatorKind, name)
		}
	}
	return err
}

// supportedTasks returns the tasks that the store supports on this cluster.
func (o *Operator) supportedTasks() []string {
	return slices.DeleteFunc(slices.Clone(o.store.Tasks()), func(task string) bool {
		return o.lacksCredentials && task == harness.TaskRotate
	})
}

// Plan schedules tasks, one at a time.
func (o *Operator) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	names := o.Names
	if o.hooks != nil {
		return o.supported.forLayout(o.layout).planFaults(r, nodes, span, o.Timing, names)
	}
	if slices.Contains(names, harness.TaskIntervention) {
		return planInterventions(r, nodes, span, o.Timing)
	}
	if len(names) == 0 && o.store != nil {
		names = o.supportedTasks()
	}
	return operatorFaults.planFaults(r, nodes, span, o.Timing, names)
}

// Inject starts the task, and verifies it by the node's confirmation.
func (o *Operator) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := evidenceRecorder{&harness.Evidence{}, now}, o.registry()
	if o.store == nil || len(f.Nodes) != 1 && f.Intervention == nil {
		e.addProblem("the store has no tasks for operators, or the fault does not name one node")
		return *e.Evidence, fmt.Errorf("inject %s: no task, or no node for it", f.ID)
	}
	if err := o.beginFault(ctx, reg, e, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()

	begin := func() error { return o.runTaskStep(ctx, c, e, phaseDuring, f, o.store.BeginTask) }
	if f.Intervention != nil {
		begin = func() error { return o.runInterventionStep(ctx, c, e, f, activeIntervention.inject) }
	}

	if err := begin(); err != nil {
		return *e.Evidence, err
	}
	e.Injected = cmp.Or(e.Injected, now())
	return *e.Evidence, nil
}

// Heal ends the task, and verifies that by the node's confirmation.
func (o *Operator) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	pr, reg := evidenceRecorder{e, now}, o.registry()
	if err := reg.lockAndRecordExits(ctx, pr, healStep, f); err != nil {
		return err
	}
	defer reg.release()

	if !o.isActive(f) {
		return nil
	}
	defer o.endFault()

	end := func() error { return o.runTaskStep(ctx, c, pr, phaseAfter, f, o.store.EndTask) }
	if f.Intervention != nil {
		end = func() error { return o.runInterventionStep(ctx, c, pr, f, activeIntervention.heal) }
	}

	if err := end(); err != nil {
		return err
	}
	e.Healed = now()
	return nil
}

// A taskFunc is the beginning or the end of a task.
type taskFunc func(context.Context, harness.Cluster, harness.NodeID, string) (string, error)

// runTaskStep retries one step of a task on the fault's node until it succeeds. Other faults may
// make it fail for a while.
func (o *Operator) runTaskStep(
	ctx context.Context, c harness.Cluster, e evidenceRecorder, when string, f harness.Fault, task taskFunc,
) error {
	if o.hooks != nil {
		return o.runHook(ctx, c, e, when, f, task)
	}
	ctx, cancel := context.WithTimeout(ctx, nodeReleaseTimeout)
	defer cancel()

	n, reg := f.Nodes[0], o.registry()
	var done string
	err := reg.retryWithPause(ctx, changeRetryInterval, func() error {
		announceRequest(f)
		return reg.withoutLock(ctx, func() (err error) {
			done, err = task(ctx, c, n, f.Name)
			return err
		})
	})

	e.addProbe(when, fmt.Sprintf("%s %s", n, done), true, err == nil)
	if err != nil {
		e.addProblem("%s: %s did not complete the task %s: %v", when, n, f.Name, err)
		return fmt.Errorf("%s at %s: %w", f.Name, n, err)
	}
	return nil
}
