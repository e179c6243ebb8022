package nemesis

import (
	"context"
	"fmt"

	"cartwheel/harness"
)

// kindFromHooks returns the kind whose faults are the hooks of a third-party store.
func kindFromHooks(store commandDrivenStore, c harness.Cluster) (Kind, error) {
	names, err := store.Faults(c, OperatorKind)
	k := operatorFaults
	k.Faults = nil
	for _, name := range names {
		k.Faults = append(k.Faults, targetOne.faultMaker(name, nil))
	}
	return k, err
}

// runHook retries one step of a hook until it succeeds, and records what it did. A hook that has
// already failed permanently gets only one attempt, because the run is unknown anyway.
func (o *Operator) runHook(
	ctx context.Context, c harness.Cluster, e evidenceRecorder, when string, f harness.Fault, part taskFunc,
) error {
	n, reg := f.Nodes[0], o.registry()
	var done string
	attempt := func() error {
		if !reg.isRunning(n) {
			return fmt.Errorf("%s does not run: %w", n, errRequiredNodesStopped)
		}
		began := e.now()
		reg.noteRunningCommand(f, n)
		defer reg.running.Delete(OperatorKind)
		err := reg.withoutLock(ctx, func() (err error) {
			done, err = part(ctx, c, n, f.Name)
			return err
		})
		if err == nil && when == phaseDuring {
			e.Injected = began
		}
		return err
	}

	var err error
	if o.failedHooks[f.Name] {
		err = attempt()
	} else {
		err = reg.retryCommand(ctx, o.hooks, c, attempt)
	}
	if err != nil {
		o.failedHooks[f.Name] = true
		e.addProblem("%s: the hook %s on %s: %v", when, f.Name, n, err)
		return fmt.Errorf("%s at %s: %w", f.Name, n, err)
	}
	if done != "" {
		e.addProbe(when, fmt.Sprintf("%s %s", n, done), true, true)
	}
	return nil
}
