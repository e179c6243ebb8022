package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/panics"
	"cartwheel/nemesis/schedule"
)

// A faultPlanner is a nemesis that plans single faults on a running cluster. These methods are not
// called concurrently.
type faultPlanner interface {
	Draw(c harness.Cluster, r *rand.Rand, words string) (harness.Fault, error)
	Allow(c harness.Cluster, f harness.Fault) error
}

// DrawFault returns a fault that the words of --nemesis describe, such as "clock=bump". The run's
// seed chooses its nodes and parameters.
func (d *Driver) DrawFault(words string) (harness.Fault, error) {
	planner, ok := d.load.opts.Nemesis.(faultPlanner)
	if !ok {
		return harness.Fault{}, errors.New("the run's nemesis plans no single faults")
	}

	d.planning <- struct{}{}
	defer func() { <-d.planning }()
	return planner.Draw(d.load.opts.Cluster, d.rand, words)
}

// ActiveFaults returns the faults whose injection has begun, and whose heal has not ended.
func (d *Driver) ActiveFaults() []harness.Fault {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(d.faults), func(f harness.Fault) bool { return d.heals[f.ID] == nil })
}

// Inject injects and verifies a fault, which needs no id and no times. The fault lasts until heal is
// called or the script ends.
func (d *Driver) Inject(f harness.Fault) (heal func()) {
	if err := d.checkFault(f); err != nil {
		_ = d.Abortf("%w", err)
		return func() {}
	}

	r := d.load
	r.completeFault(&f)
	var e harness.Evidence
	var healed atomic.Bool

	d.mu.Lock()
	i := len(d.faults)
	f.ID, f.Start, f.Stop = fmt.Sprint("f", i+1), r.now(), r.now()
	heal = func() {
		if later := d.laterMemberChange(f); later != "" && !healed.Load() {
			_ = d.Abortf("changes of the members are undone in reverse order: undo %s before %s", later, f.ID)
		} else if !healed.Swap(true) {
			d.heal(i, f, &e)
		}
	}
	d.faults, d.heals[f.ID] = append(d.faults, f), heal
	d.mu.Unlock()

	d.runFaultAction(f, timeline.Inject, &e, func() (err error) {
		ctx, cancel := context.WithTimeout(d.ctx, r.opts.FaultLimit)
		defer cancel()
		e, err = r.opts.Nemesis.Inject(ctx, r.opts.Cluster, f, r.now)
		return err
	})
	r.progress.addActiveFault(f)
	return heal
}

// exclusiveEffects are those of the kinds whose nemesis waits for the end of its previous fault.
const exclusiveEffects = harness.SkewsClocks | harness.ImpairsDisk | harness.ChangesMembers | harness.RunsTask |
	harness.RunsUserCode

func (d *Driver) checkFault(f harness.Fault) error {
	f.ID, f.Start, f.Stop = cmp.Or(f.Kind, "without a kind"), 0, 1
	if err := schedule.Validate([]harness.Fault{f}, d.Nodes(), f.Stop); err != nil {
		return err
	}
	if f.On != nil {
		return errors.New("a script's fault cannot have a trigger: wait for the event in the script")
	}

	for _, active := range d.ActiveFaults() {
		switch {
		case active.Kind != f.Kind || !f.Does(exclusiveEffects):
		case !isPlainMemberChange(active) || !isPlainMemberChange(f):
			return fmt.Errorf("only one %s fault can be active: heal %s first", f.Kind, active.ID)
		case slices.ContainsFunc(f.Nodes, active.Affects):
			return fmt.Errorf("%s has already removed %s from the store", active.ID, active.Nodes[0])
		}
	}

	planner, ok := d.load.opts.Nemesis.(faultPlanner)
	if !ok {
		return nil
	}
	d.planning <- struct{}{}
	defer func() { <-d.planning }()
	return planner.Allow(d.load.opts.Cluster, f)
}

// isPlainMemberChange reports whether a fault is a change that further ones may follow.
func isPlainMemberChange(f harness.Fault) bool {
	return f.Does(harness.ChangesMembers) && slices.Contains([]string{"join", "leave", "replace"}, f.Name)
}

// laterMemberChange returns the id of an active change of the members that builds on f, or "".
func (d *Driver) laterMemberChange(f harness.Fault) string {
	for _, active := range slices.Backward(d.ActiveFaults()) {
		if active.ID == f.ID {
			break
		}
		if f.Does(harness.ChangesMembers) && active.Does(harness.ChangesMembers) {
			return active.ID
		}
	}
	return ""
}

// heal heals f, the i-th fault of the script.
func (d *Driver) heal(i int, f harness.Fault, e *harness.Evidence) {
	r, stop := d.load, d.load.now()
	d.runFaultAction(f, timeline.Heal, e, func() error {
		err := r.healFault(d.ctx, f, e, 0)
		if restarting := nodesToAwait(f, d.ActiveFaults()); err == nil && len(restarting) > 0 {
			r.awaitRestartedNodes(d.ctx, f, e, restarting)
		}
		return err
	})
	r.reportHealAndResample(f, *e)

	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults[i].Stop = stop
	delete(d.heals, f.ID)
}

func (d *Driver) runFaultAction(f harness.Fault, action string, e *harness.Evidence, do func() error) {
	d.load.runAndRecordFaultAction(f, action, e, func() error { return panics.Catch(do) })
	if len(e.Problems) > 0 {
		_ = d.abort(fmt.Errorf("fault %s (%s) was not verified: %s", f.ID, f.Kind, e.Problems[0]))
	}
}

// healAll heals the faults that the script has left active. A restart may need the network, other
// heals need running nodes, and a change of the members needs a healthy cluster.
func (d *Driver) healAll() {
	for _, isDue := range []func(harness.Fault) bool{
		func(f harness.Fault) bool { return f.Does(harness.BlocksLinks | harness.FreezesNodes) },
		harness.Fault.EndsProcesses,
		func(f harness.Fault) bool { return !f.Does(harness.ChangesMembers) },
		func(harness.Fault) bool { return true },
	} {
		due := slices.DeleteFunc(d.ActiveFaults(), func(f harness.Fault) bool { return !isDue(f) })
		if slices.ContainsFunc(due, isPlainMemberChange) {
			slices.Reverse(due)
		}
		for _, f := range due {
			d.heals[f.ID]()
		}
	}
}
