package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/history/calls"
	"cartwheel/internal/panics"
)

// A Script takes the place of a run's generator and its schedule of faults. It returns the names of
// the steps that it has begun. An error is an expectation that was not met in the last step, and
// makes the run invalid. An error that wraps [Driver.Err] only adds to that one.
type Script func(*Driver) (steps []string, err error)

// A Driver sends the requests of a [Script], injects its faults, and records both in the history. It
// is safe for concurrent use until the script returns.
type Driver struct {
	load     *loadPhase
	ctx      context.Context // the run's context, as for a worker
	planning chan struct{}   // the lock of rand and of the [faultPlanner]
	rand     *rand.Rand
	clients  *directClients

	mu      sync.Mutex
	outcome script.Outcome
	faults  []harness.Fault
	heals   map[string]func(harness.ChangeOutcome) // by the id of each active fault
	err     error
}

// runScript is the load phase of a run with a script.
func (r *loadPhase) runScript(ctx context.Context) (loadSummary, error) {
	d := &Driver{
		load: r, ctx: ctx, planning: make(chan struct{}, 1), rand: RandomStream(r.opts.Seed, "schedule"),
		clients: r.newDirectClients(ctx, 0), heals: make(map[string]func(harness.ChangeOutcome)),
		outcome: script.Outcome{LastOp: -1},
	}

	r.progress.enterPhase(harness.Load, r.opts.Time, "script began")
	stopSampling := r.startCopySampling(ctx)
	if err := panics.Catch(func() error {
		steps, failure := r.opts.Script(d)
		d.outcome.Steps = steps
		d.recordFailure(failure)
		return nil
	}); err != nil {
		_ = d.Abortf("%w", err)
	}

	d.healAll()
	stopSampling()
	r.keys = d.clients.usedKeys.list()
	if d.Err() == nil {
		r.readBeforeRepair(d.clients)
	}
	d.clients.close()

	d.recordOutcome()
	return r.loadSummary, errors.Join(d.Err(), d.recordPlan())
}

func (d *Driver) recordFailure(failure error) {
	aborted := d.Err()
	d.mu.Lock()
	defer d.mu.Unlock()

	if aborted != nil && errors.Is(failure, aborted) {
		d.err = failure
	} else if failure != nil {
		d.outcome.Failure = failure.Error()
	}
	if unmet, ok := errors.AsType[*script.Failure](failure); ok {
		d.outcome.Line, d.outcome.LastOp = unmet.Line, unmet.LastOp
	}
}

// Err returns why the script cannot go on: it has a mistake, the run was interrupted, or the harness
// has failed. The store is then not blamed for an expectation that it did not meet.
func (d *Driver) Err() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return cmp.Or(d.err, context.Cause(d.ctx))
}

// MarkStep records when the next of the script's steps began, for the report.
func (d *Driver) MarkStep(began time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.outcome.Began = append(d.outcome.Began, began.Sub(*d.load.epoch.Load()))
}

// Plan returns the plan of the run, which has no faults yet.
func (d *Driver) Plan() harness.Plan { return d.load.recording.Plan }

// Do sends a request to op.Node, and returns its completion. A [harness.GetLocal] reads that node's
// own copy of the key.
func (d *Driver) Do(op harness.Op) harness.Op {
	if err := d.checkRequest(op); err != nil {
		return harness.Complete(op, d.Abortf("%w", err))
	}

	if op.Phase = harness.Load; op.F == harness.GetLocal {
		reader, unlock := d.load.lockCopyReader(d.ctx, op.Node)
		op = reader.read(op, false)
		unlock()
		d.clients.noteKey(op.Key)
	} else {
		op = d.clients.send(op)
		d.load.recoveries.noteClientCompletion(op)
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.outcome.LastOp, d.load.hadScans = op.Index, d.load.hadScans || op.Page != nil
	return op
}

func (d *Driver) checkRequest(op harness.Op) error {
	p := d.Plan()
	function := calls.Call{Inv: &op}.Function()
	_, readsCopies := d.load.opts.Target.(localCopySource)
	supported := p.Terms.Has(function) || function == harness.GetLocal && readsCopies ||
		!p.ThirdParty() && !harness.Optional.Of(function)

	switch nodes := p.Layout.ClientNodes(d.Nodes()); {
	case !slices.Contains(nodes, op.Node):
		return fmt.Errorf("there is no node %q that serves clients, only %v", op.Node, nodes)
	case op.Key == "" && op.Page == nil || !utf8.ValidString(op.KeyOrPrefix()) || !utf8.ValidString(op.Value):
		return fmt.Errorf("key %q, value %.80q: a history needs UTF-8, and a key that is not empty",
			op.KeyOrPrefix(), op.Value)
	case !supported && (harness.Basic | harness.Optional).Of(function):
		return fmt.Errorf("the store's client cannot do %s", function)
	}
	return nil
}

// Abortf records a mistake in the script, see [Driver.Err]. It returns the first reason why the
// script cannot go on.
func (d *Driver) Abortf(format string, args ...any) error {
	return d.abort(fmt.Errorf("%w: %w", script.ErrMistake, fmt.Errorf(format, args...)))
}

func (d *Driver) abort(err error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = cmp.Or(d.err, err)
	return d.err
}

func (d *Driver) appendLine(op harness.Op) harness.Op {
	op, err := d.load.journal.Append(op)
	if err != nil {
		_ = d.abort(err)
	}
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
	rec.Plan.Nemesis = cmp.Or(strings.Join(kinds, ","), "none")
	rec.Plan.Time, rec.Plan.Concurrency = d.load.now(), max(1, d.clients.processes)
	return d.load.replaceSchedule(faultsOrEmpty(d.faults))
}

func (d *Driver) recordOutcome() {
	if d.outcome.Aborted = d.Err() != nil; d.outcome.Aborted {
		d.outcome.Failure, d.outcome.Line = "", ""
	}
	d.outcome.ExcessDiskLoss = d.describeExcessDiskLoss()

	op := d.appendLine(harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: script.Function, Phase: harness.Load,
	})
	op.Kind = harness.OK
	op.Result, _ = json.Marshal(d.outcome) // strings and numbers always marshal
	d.appendLine(op)
}
