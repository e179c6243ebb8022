package seeds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"os/exec"
	"runtime"
	"time"

	"cartwheel/harness/search/campaign"
)

// Options say which seeds to run, and how. Command and Seeds are required.
type Options struct {
	// Command returns a new, unstarted worker: a program that calls Work on its standard input and
	// output.
	Command func() *exec.Cmd
	Seeds   iter.Seq[uint64] // in order; each runs once
	Workers int              // worker processes; default GOMAXPROCS
	Limit   time.Duration    // real-time limit for one run of a seed; default 60s
	// Every Recheck-th seed runs again with a different GOMAXPROCS. The default is 50; negative
	// means never.
	Recheck int
	// Procs is GOMAXPROCS for the second run. The default is 1, or 8 on a machine with one CPU.
	Procs int
	// Done, if set, is called with each outcome, one at a time. If it returns false, no more seeds
	// are started.
	Done func(Outcome) bool
}

func (o Options) withDefaults() Options {
	if o.Workers == 0 {
		o.Workers = runtime.GOMAXPROCS(0)
	}
	if o.Limit == 0 {
		o.Limit = time.Minute
	}

	if o.Recheck == 0 {
		o.Recheck = 50
	}
	if o.Procs == 0 {
		o.Procs = differentGOMAXPROCS()
	}
	if o.Done == nil {
		o.Done = func(Outcome) bool { return true }
	}
	return o
}

func (o Options) validate() error {
	var errs []error
	if o.Command == nil {
		errs = append(errs, errors.New("no command"))
	}
	if o.Seeds == nil {
		errs = append(errs, errors.New("no seeds"))
	}
	if o.Workers < 0 || o.Limit < 0 {
		errs = append(errs, fmt.Errorf("%d workers, limit %v: must not be negative", o.Workers, o.Limit))
	}
	return errors.Join(errs...)
}

// An End is how a seed's run ended.
type End uint8

// Ends of a run.
const (
	Passed   End = iota
	Failed       // the worker reported a failure
	Crashed      // the worker died while running the seed
	Hung         // it did not finish within the limit
	Diverged     // it passed, but was not deterministic: see Outcome.Differs
)

// String returns the end's name in lower case.
func (e End) String() string {
	return [...]string{"passed", "failed", "crashed", "hung", "diverged"}[e]
}

// An Outcome is the result of one seed.
type Outcome struct {
	Seed   uint64
	End    End
	Report Report  // from the first run; zero if that crashed or hung
	Again  *Report // from the second run, if there was one and it finished
	// Differs is set if the seed was not deterministic: the second run gave a different checksum,
	// or crashed or hung when the first did not.
	Differs bool
	// Stderr is the worker's error output during the last run: a panic, or all stacks after a
	// hang.
	Stderr string
	Took   time.Duration // real time of the first run
}

// A Summary counts outcomes.
type Summary struct {
	Seeds    int
	Ends     map[End]int
	Rechecks int // seeds that ran twice
}

// Run runs the seeds, and returns when all workers have exited. An error means that workers could
// not be run or that ctx is done. A failed seed is not an error.
func Run(ctx context.Context, o Options) (Summary, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return Summary{}, fmt.Errorf("run seeds: %w", err)
	}

	p := &workerPool{opts: o, idle: make(chan *worker, o.Workers)}
	sum := Summary{Ends: map[End]int{}}
	err := campaign.FixedPool(o.Workers, p.run)(ctx, o.tasks, func(out Outcome) bool {
		sum.Seeds++
		sum.Ends[out.End]++
		if out.Again != nil || out.Differs {
			sum.Rechecks++
		}
		return o.Done(out)
	})

	close(p.idle)
	for w := range p.idle {
		w.close()
	}

	if err != nil {
		return sum, fmt.Errorf("run seeds: %w", err)
	}
	return sum, nil
}

// A seedTask is a seed, and whether it runs twice.
type seedTask struct {
	seed  uint64
	twice bool
}

func (o Options) tasks(yield func(seedTask) bool) {
	n := 0
	for seed := range o.Seeds {
		if n++; !yield(seedTask{seed, o.Recheck > 0 && n%o.Recheck == 0}) {
			return
		}
	}
}

// A workerPool reuses worker processes across seeds.
type workerPool struct {
	opts Options
	idle chan *worker // has room for all workers; a nil entry replaces a dead one
}

// run runs a task in an idle process, or in a new one.
func (p *workerPool) run(ctx context.Context, t seedTask) (Outcome, error) {
	var w *worker
	select {
	case w = <-p.idle:
	default:
	}
	w, out, err := p.runSeed(ctx, w, t.seed, t.twice)
	p.idle <- w
	return out, cmp.Or(err, context.Cause(ctx)) // discard the outcome of an interrupted run
}

// runSeed runs a seed once or twice. It returns the worker for reuse, or nil if the worker died.
func (p *workerPool) runSeed(ctx context.Context, w *worker, seed uint64, twice bool) (*worker, Outcome, error) {
	out := Outcome{Seed: seed}
	begin := time.Now()
	w, first, end, err := p.runWithRetries(ctx, w, Job{Seed: seed}, &out)
	out.Took = time.Since(begin)
	if err != nil || end == Crashed || end == Hung {
		out.End = end
		return w, out, err
	}

	out.Report = *first
	if first.Failed {
		out.End = Failed
	}
	if !twice {
		return w, out, nil
	}

	w, second, end, err := p.runWithRetries(ctx, w, Job{Seed: seed, Procs: p.opts.Procs}, &out)
	switch {
	case err != nil:
	case end != Passed:
		out.Differs = true
		if out.End != Failed { // a failure in the first run takes precedence
			out.End = end
		}
	default:
		out.Again, out.Differs = second, second.Sum != first.Sum
		if out.Differs && out.End == Passed {
			out.End = Diverged
		}
	}
	return w, out, err
}

// differentGOMAXPROCS returns a GOMAXPROCS value under which goroutines are scheduled differently
// than in the first run, which uses the default.
func differentGOMAXPROCS() int {
	if runtime.GOMAXPROCS(0) == 1 {
		return 8
	}
	return 1
}

// workerKillsPerJobMax is the number of workers that must be killed during one job before the job
// is blamed, for example for running out of memory.
const workerKillsPerJobMax = 3

// runWithRetries runs a job in w, or in a new worker if w is nil. If an external signal kills the
// worker, it retries the job in a new one.
func (p *workerPool) runWithRetries(
	ctx context.Context, w *worker, j Job, out *Outcome,
) (*worker, *Report, End, error) {
	for range workerKillsPerJobMax {
		next, report, end, err := p.runOnce(ctx, w, j, out)
		if !errors.Is(err, errKilled) {
			return next, report, end, err
		}
		w = nil
	}
	out.Stderr = fmt.Sprintf("its worker was killed %d times\n%s", workerKillsPerJobMax, out.Stderr)
	return nil, nil, Crashed, nil
}

func (p *workerPool) runOnce(ctx context.Context, w *worker, j Job, out *Outcome) (*worker, *Report, End, error) {
	if w == nil {
		var err error
		if w, err = startWorker(p.opts.Command()); err != nil {
			return nil, nil, Crashed, err
		}
	}

	report, err := w.runJob(ctx, j, p.opts.Limit)
	switch {
	case err == nil:
		out.Stderr = w.stderr.String()
		return w, report, Passed, nil
	case errors.Is(err, errHung):
		out.Stderr = w.dumpStacks()
		return nil, nil, Hung, nil
	case errors.Is(err, errProtocol):
		w.kill()
		return nil, nil, Crashed, err
	case errors.Is(err, errDied):
		w.close() // let it exit by itself; killing it would hide the cause
		out.Stderr = w.stderr.String()
		if ctx.Err() == nil && w.wasKilled() {
			return nil, nil, Crashed, errKilled
		}
		return nil, nil, Crashed, nil
	default: // ctx is done
		w.kill()
		return nil, nil, Crashed, nil
	}
}
