package runner

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"cartwheel/harness"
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
// called or the script ends. A change of members then stays, because only heal undoes it.
//
// If a change [harness.Fault.Stays], Inject returns as soon as the change is under way. Its heal
// then only waits for the end of the change.
func (d *Driver) Inject(f harness.Fault) (heal func()) {
	earlier := d.ActiveFaults()
	in, ok := d.admit(f)
	switch {
	case !ok:
		return func() {}
	case f.Stays():
		in.beginChange(earlier)
		in.injection.change.awaitBeginning(d.ctx)
		return in.awaitChangeEnd
	case f.CanStay() && d.load.opts.Recovery == Observed:
		in.beginChange(earlier)
		in.awaitAcceptance()
	default:
		in.run()
	}
	return in.heal
}

// A scriptInjection is a fault that the script may inject.
type scriptInjection struct {
	*Driver
	injection *injection
	index     int // in the driver's faults
	injected  chan struct{}
	isHealed  atomic.Bool
	injecting sync.WaitGroup // a change of members is injected by a goroutine of its own
}

// admit checks a fault, and adds it to the active ones. The caller must then run the injection.
func (d *Driver) admit(f harness.Fault) (_ *scriptInjection, ok bool) {
	if err := d.checkFault(f); err != nil {
		_ = d.Abortf("%w", err)
		return nil, false
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	f.ID, f.Start, f.Stop, f.Then = fmt.Sprint("f", len(d.faults)+1), d.load.now(), d.load.now(), ""
	in := &scriptInjection{
		Driver: d, injection: d.load.beginFault(f), index: len(d.faults), injected: make(chan struct{}),
	}
	in.injection.stage.advanceTo(faultRecovering) // the script waits for a restart, so its time limit must count
	d.faults, d.heals[f.ID] = append(d.faults, in.injection.fault), in.end
	return in, true
}

func (in *scriptInjection) run() {
	defer close(in.injected)
	in.injection.inject(in.ctx)
	in.abortUnlessVerified()
}

// fault returns the fault as it began.
func (in *scriptInjection) fault() harness.Fault {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.faults[in.index]
}

// heal heals the fault on the script's request.
func (in *scriptInjection) heal() {
	if later := in.laterMemberChange(in.fault()); later != "" && !in.isHealed.Load() {
		_ = in.Abortf("changes of the members are undone in reverse order: undo %s before %s", later, in.fault().ID)
		return
	}
	in.end(harness.ChangeIsUndone)
}

// end heals the fault, unless that has been done. Only a change of members has an outcome.
func (in *scriptInjection) end(outcome harness.ChangeOutcome) {
	if in.isHealed.Swap(true) {
		return
	}
	<-in.injected
	in.injecting.Wait()

	f, stop := in.fault(), in.load.now()
	if !f.CanStay() {
		outcome = ""
	}
	outcome = in.injection.heal(in.ctx, outcome, nodesToAwait(f, in.ActiveFaults()))
	in.abortUnlessVerified()

	in.mu.Lock()
	defer in.mu.Unlock()
	in.faults[in.index].Stop, in.faults[in.index].Then = stop, outcome
	delete(in.heals, f.ID)
}

func (in *scriptInjection) abortUnlessVerified() {
	if f, problems := in.fault(), in.injection.evidence.Problems; len(problems) > 0 {
		_ = in.abort(fmt.Errorf("fault %s (%s) was not verified: %s", f.ID, f.Kind, problems[0]))
	}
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
		case !active.CanStay() || !f.CanStay():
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
		if slices.ContainsFunc(due, harness.Fault.CanStay) {
			slices.Reverse(due)
		}
		for _, f := range due {
			d.heals[f.ID](harness.ChangeStays)
		}
	}
}
