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

	"cartwheel/internal/search/campaign"
)

// Options say which seeds to run, and how. Command and Seeds are required.
type Options struct {
	// a worker that is not started: a program that calls Work on its standard input and output
	Command func() *exec.Cmd
	Seeds   iter.Seq[uint64] // in order; each runs once
	Workers int              // processes; default one a processor that may be used
	Limit   time.Duration    // real time for one run of a seed, once it has begun; default 60s
	// every so many seeds, one runs again under another GOMAXPROCS; default 50, negative: none
	Recheck int
	// GOMAXPROCS of the second run; default 1, or 8 on a machine of one CPU
	Procs int
	// told of every seed, one at a time; false: begin no more. Default: go on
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
		o.Procs = otherProcs()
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
		errs = append(errs, fmt.Errorf("%d workers, limit %v: must not be negative", o.Workers,
			o.Limit))
	}
	return errors.Join(errs...)
}

// An End is how a seed's run ended.
type End uint8

// Ends of a run.
const (
	Passed   End = iota
	Failed       // its report says so
	Crashed      // the worker died of it
	Hung         // it did not finish within the limit
	Diverged     // it did not repeat, and that is all that is wrong: see Outcome.Differs
)

// String returns the end's name in lower case.
func (e End) String() string {
	return [...]string{"passed", "failed", "crashed", "hung", "diverged"}[e]
}

// An Outcome is what became of a seed.
type Outcome struct {
	Seed   uint64
	End    End
	Report Report  // of its first run; zero if that crashed or hung
	Again  *Report // of its second run, if there was one that ended by itself
	// Differs: it did not repeat. The second run gave another sum than the first, or did not
	// end by itself, unlike the first.
	Differs bool
	// what the worker wrote during the last run: a panic, or all stacks of a hang
	Stderr string
	Took   time.Duration // real time of the first run
}

// A Summary counts outcomes.
type Summary struct {
	Seeds    int
	Ends     map[End]int
	Rechecks int // seeds that ran twice
	Took     time.Duration
}

// PerMinute is how many seeds ran in a minute of real time.
func (s Summary) PerMinute() float64 {
	if s.Took <= 0 {
		return 0
	}
	return float64(s.Seeds) / s.Took.Minutes()
}

// Run runs the seeds and returns when all workers have ended. An error says that workers
// cannot be run or that ctx is over, not that a seed failed.
func Run(ctx context.Context, o Options) (Summary, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return Summary{}, fmt.Errorf("run seeds: %w", err)
	}
	p := &pool{opts: o, idle: make(chan *worker, o.Workers)}
	sum, begin := Summary{Ends: map[End]int{}}, time.Now()
	err := campaign.Workers(o.Workers, p.run)(ctx, o.tasks, func(out Outcome) bool {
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
	sum.Took = time.Since(begin)
	if err != nil {
		return sum, fmt.Errorf("run seeds: %w", err)
	}
	return sum, nil
}

// A task is a seed, and whether it runs twice.
type task struct {
	seed  uint64
	twice bool
}

func (o Options) tasks(yield func(task) bool) {
	n := 0
	for seed := range o.Seeds {
		if n++; !yield(task{seed, o.Recheck > 0 && n%o.Recheck == 0}) {
			return
		}
	}
}

// A pool keeps worker processes from one seed to the next.
type pool struct {
	opts Options
	idle chan *worker // has room for all; nil stands for one that was lost
}

// run runs a task in an idle process, or in a new one.
func (p *pool) run(ctx context.Context, t task) (Outcome, error) {
	var w *worker
	select {
	case w = <-p.idle:
	default:
	}
	w, out, err := p.outcome(ctx, w, t.seed, t.twice)
	p.idle <- w
	return out, cmp.Or(err, context.Cause(ctx)) // a run that was cut short says nothing
}

// outcome runs one seed, or twice. It returns the worker to go on with, nil if it is lost.
func (p *pool) outcome(ctx context.Context, w *worker, seed uint64, twice bool) (*worker, Outcome,
	error,
) {
	out := Outcome{Seed: seed}
	begin := time.Now()
	w, first, end, err := p.attempt(ctx, w, Job{Seed: seed}, &out)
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
	w, second, end, err := p.attempt(ctx, w, Job{Seed: seed, Procs: p.opts.Procs}, &out)
	switch {
	case err != nil:
	case end != Passed:
		out.Differs = true
		if out.End != Failed { // what was found is worth more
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

// otherProcs is a number of processors that makes the scheduler behave otherwise than in
// the first run, where it is as the worker found it.
func otherProcs() int {
	if runtime.GOMAXPROCS(0) == 1 {
		return 8
	}
	return 1
}

// killsMax is how many workers must be killed during one job before the job is taken for the cause,
// for example because it uses up the memory.
const killsMax = 3

// attempt runs a job in w, or in a new worker if that is nil. A worker that somebody kills says
// nothing about the seed, so another one takes over its job.
func (p *pool) attempt(ctx context.Context, w *worker, j Job, out *Outcome) (*worker, *Report, End,
	error,
) {
	for range killsMax {
		next, report, end, err := p.once(ctx, w, j, out)
		if !errors.Is(err, errKilled) {
			return next, report, end, err
		}
		w = nil
	}
	out.Stderr = fmt.Sprintf("its worker was killed %d times\n%s", killsMax, out.Stderr)
	return nil, nil, Crashed, nil
}

func (p *pool) once(ctx context.Context, w *worker, j Job, out *Outcome) (*worker, *Report, End,
	error,
) {
	if w == nil {
		var err error
		if w, err = start(p.opts.Command()); err != nil {
			return nil, nil, Crashed, err
		}
	}
	report, err := w.do(ctx, j, p.opts.Limit)
	switch {
	case err == nil:
		out.Stderr = w.stderr.String()
		return w, report, Passed, nil
	case errors.Is(err, errHung):
		out.Stderr = w.dump()
		return nil, nil, Hung, nil
	case errors.Is(err, errBabble):
		w.kill()
		return nil, nil, Crashed, err
	case errors.Is(err, errDied):
		w.close() // waits for its own end, which a kill from here could hide
		out.Stderr = w.stderr.String()
		if ctx.Err() == nil && w.killed() {
			return nil, nil, Crashed, errKilled
		}
		return nil, nil, Crashed, nil
	default: // ctx is over
		w.kill()
		return nil, nil, Crashed, nil
	}
}
