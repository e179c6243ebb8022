package trial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/shrink"
)

// ErrHang means that a simulation did not end in time after it was cancelled.
var ErrHang = errors.New("the simulation hangs")

// Options say how to run cases. Required are Workload, Checker and Kind, and Nemesis if cases have
// faults.
type Options struct {
	Suite    string           // name of the recorded run; default: the workload's name
	Workload harness.Workload // must have Replay
	// makes a new nemesis for each run, because a nemesis has state
	Nemesis func() harness.Nemesis
	GRPC    bool   // use the simulation with real gRPC
	Checker string // the checker that reports the anomaly
	Kind    string // the kind of the anomaly
	// real time for running and checking a case, and more in proportion for a long one; default 10s
	Limit    time.Duration
	HangWait time.Duration // real time for a cancelled run to end; default 10s
	Control  bool          // marks the recorded run as a control run
}

// A Trial runs cases. It is not safe for concurrent use.
type Trial struct {
	o                     Options
	singleCheckerWorkload harness.Workload // the workload with only Options.Checker
	lastErr               error            // why the last case did not run to its end
}

// New returns a Trial.
func New(o Options) (*Trial, error) {
	if o.Limit == 0 {
		o.Limit = 10 * time.Second
	}
	if o.HangWait == 0 {
		o.HangWait = 10 * time.Second
	}
	if o.Nemesis == nil {
		o.Nemesis = func() harness.Nemesis { return nil }
	}

	if o.Workload.Replay == nil {
		return nil, fmt.Errorf("workload %q cannot replay steps", o.Workload.Name)
	}

	checked := o.Workload
	checked.Checkers = slices.DeleteFunc(slices.Clone(checked.Checkers),
		func(c harness.Checker) bool { return c.Name() != o.Checker })
	if len(checked.Checkers) == 0 {
		return nil, fmt.Errorf("workload %q has no checker %q", o.Workload.Name, o.Checker)
	}
	return &Trial{o: o, singleCheckerWorkload: checked}, nil
}

// A case of up to this size gets [Options.Limit] once. It is about that of a run with the defaults.
const (
	timePerLimit  = 30 * time.Second
	stepsPerLimit = 5000
)

// limitFor returns the real time for running and checking a case.
func (t *Trial) limitFor(c shrink.Case) time.Duration {
	return t.o.Limit * max(1, c.Time/timePerLimit, time.Duration(len(c.Steps)/stepsPerLimit))
}

// ShowsAnomaly runs a case and reports whether it shows the anomaly. It is a [shrink.Predicate].
func (t *Trial) ShowsAnomaly(ctx context.Context, c shrink.Case) (bool, error) {
	limited, cancel := context.WithTimeout(ctx, t.limitFor(c))
	defer cancel()

	o := t.runnerOptions(c, t.singleCheckerWorkload)
	rec, err := t.simulate(limited, c, o)
	t.lastErr = err
	switch {
	case errors.Is(err, ErrHang):
		return false, err
	case ctx.Err() != nil:
		return false, ctx.Err()
	case err != nil:
		return false, nil
	}

	res := runner.Check(limited, rec.Plan, o.Workload, rec.History, t.limitFor(c))
	return Shows(res, t.o.Checker, t.o.Kind), nil
}

// LastError returns why the last case did not run to its end, or nil.
func (t *Trial) LastError() error { return t.lastErr }

// Record runs a case once more with all checkers, and writes the run's folder, including the case,
// below dir. report is runner.Options.Report. repeat returns the command that repeats the run from
// its folder.
func (t *Trial) Record(
	ctx context.Context,
	c shrink.Case,
	dir string,
	report func(string, harness.Result, *batch.History) error,
	repeat func(dir string) string,
) (harness.Result, error) {
	o := t.runnerOptions(c, t.o.Workload)
	o.Dir, o.Report, o.RepeatIn = dir, report, repeat
	limited, cancel := context.WithTimeout(ctx, 2*t.limitFor(c))
	defer cancel()
	rec, err := t.simulate(limited, c, o)
	if rec == nil {
		return harness.Result{Verdict: harness.Unknown}, err
	}
	res, cerr := runner.Conclude(ctx, o, rec)
	if rec.Dir != "" {
		cerr = errors.Join(cerr, saveCase(rec.Dir, c))
	}
	return res, errors.Join(err, cerr)
}

func (t *Trial) runnerOptions(c shrink.Case, w harness.Workload) runner.Options {
	replay := w.Replay
	w.Generator = func(s harness.Setup) harness.Generator { return replay(s, c.Steps) }
	schedule := c.Schedule
	if schedule == nil {
		schedule = []harness.Fault{} // no faults; nil would let the nemesis plan some
	}

	suite := t.o.Suite
	if suite == "" {
		suite = w.Name
	}

	return runner.Options{
		Suite:         suite,
		Control:       t.o.Control,
		Seed:          c.Seed,
		Workload:      w,
		Nemesis:       t.o.Nemesis(),
		Schedule:      schedule,
		Concurrency:   len(c.Threads),
		Homes:         c.Threads,
		Time:          c.Time,
		StartLimit:    w.Terms.TimeLimits.Startup,
		OpTimeout:     w.Terms.TimeLimits.Timeout,
		ConvergeLimit: w.Terms.TimeLimits.Settle,
		Recovery:      runner.Reported,
		Started:       time.Now(), // real time, which the simulation does not see
	}
}

// simulate runs a case in a simulation, and cancels the run when ctx ends. If the run then hangs,
// simulate abandons its goroutines.
func (t *Trial) simulate(ctx context.Context, c shrink.Case, o runner.Options) (*runner.Recording, error) {
	tier := sim.Options{Nodes: len(c.Nodes), Seed: c.Seed, GRPC: t.o.GRPC}
	simulated, reached := reference.Simulate(tier, o.Workload.Store)
	o.Target = reached
	newCluster := func() (*sim.Cluster, error) {
		cluster, err := simulated()
		if err == nil && !slices.Equal(cluster.Nodes(), c.Nodes) {
			err = fmt.Errorf("%w: the simulation's nodes are %v, the case's are %v",
				runner.ErrRefused, cluster.Nodes(), c.Nodes)
		}
		return cluster, err
	}

	type runResult struct {
		rec *runner.Recording
		err error
	}

	done := make(chan runResult, 1)
	var run sync.WaitGroup // not waited for, because the simulation may hang
	run.Go(func() {
		var r runResult
		rec, err := sim.Run(ctx, newCluster, o)
		if r.err = err; rec != nil {
			r.rec = rec.Recording
		}
		done <- r
	})

	select {
	case r := <-done:
		return r.rec, r.err
	case <-ctx.Done():
	}

	hangTimer := time.NewTimer(t.o.HangWait)
	defer hangTimer.Stop()

	select {
	case r := <-done:
		return r.rec, r.err
	case <-hangTimer.C:
		return nil, fmt.Errorf("seed %d, %s: %w", c.Seed, c.Size(), ErrHang)
	}
}

// Shows reports whether a checker has found a kind of anomaly.
func Shows(res harness.Result, checker, kind string) bool {
	for _, f := range res.Findings {
		if f.Checker != checker || f.Verdict != harness.Invalid {
			continue
		}
		if f.Counts[kind] > 0 || slices.ContainsFunc(f.Anomalies, func(a harness.Anomaly) bool {
			return a.Kind == kind
		}) {
			return true
		}
	}
	return false
}
