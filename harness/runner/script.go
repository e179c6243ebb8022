package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"cartwheel/harness"
	"cartwheel/internal/checker/doubt"
	"cartwheel/internal/checker/script"
	"cartwheel/internal/panics"
)

// A Script takes the place of a run's generator and its schedule of faults. It returns the names of
// the steps that it has begun. An error is an expectation that the store did not meet in the last
// step, and makes the run invalid.
type Script func(*Driver) (steps []string, err error)

// A Driver sends the requests of a [Script], injects its faults, and records both in the history. It
// is not safe for concurrent use.
type Driver struct {
	load *loadPhase
	ctx  context.Context // the run's context, as for a worker

	clients  map[harness.NodeID]*clientThread
	usedKeys keySet
	lastOp   int // see [script.Outcome]

	faults []harness.Fault
	heals  []func()
	err    error
}

// runScript is the load phase of a run with a script.
func (r *loadPhase) runScript(ctx context.Context) (loadSummary, error) {
	d := &Driver{load: r, ctx: ctx, clients: make(map[harness.NodeID]*clientThread), lastOp: -1}
	for i, n := range r.initialClientNodes() {
		d.clients[n] = &clientThread{process: i}
		d.clients[n].worker = &worker{run: r.runState, ctx: ctx, node: n}
	}

	r.progress.enterPhase(harness.Load, r.opts.Time, "script began")
	stopSampling := r.startCopySampling(ctx)
	var outcome script.Outcome
	panicErr := panics.Catch(func() error {
		var failure error
		if outcome.Steps, failure = r.opts.Script(d); failure != nil {
			outcome.Failure = failure.Error()
		}
		return nil
	})

	for _, heal := range d.heals {
		heal()
	}
	stopSampling()
	for _, n := range r.initialClientNodes() {
		d.clients[n].worker.closeClient()
	}

	r.keys, outcome.LastOp = d.usedKeys.list(), d.lastOp
	if err := errors.Join(panicErr, d.Err(), d.recordPlan()); err != nil {
		return r.loadSummary, fmt.Errorf("run the script: %w", err)
	}
	return r.loadSummary, d.recordOutcome(outcome)
}

// Err returns why the script cannot go on: the run was interrupted, or the harness has failed. The
// store is then not blamed for an expectation that it did not meet.
func (d *Driver) Err() error { return cmp.Or(d.err, context.Cause(d.ctx)) }

// Plan returns the plan of the run, which has no faults yet.
func (d *Driver) Plan() harness.Plan { return d.load.recording.Plan }

// Find returns the nodes that have a role now.
func (d *Driver) Find(role harness.Role) ([]harness.NodeID, error) {
	o := d.load.opts
	finder, ok := o.Target.(harness.RoleFinder)
	if named, limited := o.Target.(interface{ Roles() []string }); limited {
		ok = ok && slices.Contains(named.Roles(), role.Name)
	}
	if !ok {
		return nil, d.Abortf("%s has no role %q", o.Target.Name(), role.Name)
	}

	ctx, cancel := context.WithTimeout(d.ctx, leaderQueryTimeout)
	defer cancel()
	return finder.Find(ctx, o.Cluster, role)
}

// Do sends a request to op.Node, and returns its completion. A [harness.GetLocal] reads that node's
// own copy of the key.
func (d *Driver) Do(op harness.Op) harness.Op {
	th := d.clients[op.Node]
	if th == nil {
		return harness.Complete(op, d.Abortf("there is no node %q that serves clients", op.Node))
	}

	if op.Key == "" || !utf8.ValidString(op.Key) || !utf8.ValidString(op.Value) {
		return harness.Complete(op,
			d.Abortf("key %q, value %q: a history needs UTF-8, and a key that is not empty", op.Key, op.Value))
	}

	_, readsCopies := d.load.opts.Target.(localCopySource)
	if op.F == harness.GetLocal && !readsCopies && !d.Plan().Terms.Has(harness.GetLocal) {
		return harness.Complete(op, d.Abortf("the store's client cannot do %s", op.F))
	}

	d.usedKeys.add(op.Key)
	if op.Phase = harness.Load; op.F == harness.GetLocal {
		reader, unlock := d.load.lockCopyReader(d.ctx, op.Node)
		defer unlock()
		op = reader.read(op, false)
	} else {
		op = d.sendAsClient(th, op)
	}

	d.lastOp = op.Index
	return op
}

func (d *Driver) sendAsClient(th *clientThread, op harness.Op) harness.Op {
	op.Process, op.Kind = th.process, harness.Invoke
	out := th.worker.execute(d.appendLine(op))
	if out.problem != "" {
		d.load.recordProblem(doubt.Other, "%s", out.problem)
	}

	op = d.appendLine(out.op)
	if op.Kind == harness.Info {
		th.process += len(d.clients)
		th.worker.closeClient()
	}

	d.load.progress.countCompletion(op.Kind)
	d.load.sampleWrite(op)
	return op
}

// Inject injects and verifies a fault, which needs no id and no times. The fault lasts until heal is
// called or the script ends.
func (d *Driver) Inject(f harness.Fault) (heal func()) {
	r, i := d.load, len(d.faults)
	f.ID, f.Start, f.Stop = fmt.Sprint("f", i+1), r.now(), r.now()
	d.faults = append(d.faults, f)

	var e harness.Evidence
	act := func(action string, do func() error) {
		r.runAndRecordFaultAction(f, action, &e, func() error { return panics.Catch(do) })
		if len(e.Problems) > 0 {
			_ = d.Abortf("fault %s (%s) was not verified: %s", f.ID, f.Kind, e.Problems[0])
		}
	}

	act(Inject, func() (err error) {
		ctx, cancel := context.WithTimeout(d.ctx, r.opts.FaultLimit)
		defer cancel()
		e, err = r.opts.Nemesis.Inject(ctx, r.opts.Cluster, f, r.now)
		return err
	})
	r.progress.addActiveFault(f)

	heal = sync.OnceFunc(func() {
		d.faults[i].Stop = r.now()
		act(Heal, func() error {
			err := r.healFault(d.ctx, f, &e, 0)
			if err == nil && restartsNodes(f) {
				r.awaitRestartedNodes(d.ctx, f, &e)
			}
			return err
		})
		r.reportHealAndResample(f, e)
	})
	d.heals = append(d.heals, heal)
	return heal
}

// Abortf records why the script cannot go on, see [Driver.Err]. It returns the first such reason.
func (d *Driver) Abortf(format string, args ...any) error {
	d.err = cmp.Or(d.err, fmt.Errorf(format, args...))
	return d.err
}

func (d *Driver) appendLine(op harness.Op) harness.Op {
	op, err := d.load.journal.Append(op)
	d.err = cmp.Or(d.err, err)
	return op
}

// recordPlan makes the plan say what the script has done.
func (d *Driver) recordPlan() error {
	var kinds []string
	for _, f := range d.faults {
		if !slices.Contains(kinds, f.Kind) {
			kinds = append(kinds, f.Kind)
		}
	}

	rec := d.load.recording
	rec.Plan.Schedule, rec.Plan.Nemesis = faultsOrEmpty(d.faults), cmp.Or(strings.Join(kinds, ","), "none")
	rec.Plan.Time, rec.Plan.Concurrency = d.load.now(), len(d.clients)
	if rec.Dir == "" {
		return nil
	}
	return saveJSON(filepath.Join(rec.Dir, scheduleFile), rec.Plan.Schedule)
}

func (d *Driver) recordOutcome(o script.Outcome) error {
	op := d.appendLine(harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: script.Function, Phase: harness.Load,
	})
	op.Kind = harness.OK
	op.Result, _ = json.Marshal(o) // strings and numbers always marshal
	d.appendLine(op)
	return d.err
}
