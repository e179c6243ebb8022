package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"hash/fnv"
	"iter"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/cluster/sim/wire"
	"cartwheel/harness/hunt"
	"cartwheel/harness/reach"
	"cartwheel/harness/suite"
	"cartwheel/internal/plaintext"
)

// A search runs many seeds on the simulated cluster.
type search struct {
	knobs     suite.Knobs
	grpc      bool     // with real gRPC
	ties      bool     // with messages that arrive at the same instant
	workloads []string // seeds take turns: each uses the workload with the number seed mod len
	seeds     int
	first     uint64
	workers   int
	limit     time.Duration
	cluster   string // another way to ask for grpc or ties
	bug       planting
	verbose   bool
	keepGoing bool
	unknownOK bool // unknown seeds do not make the result unknown
	isWorker  bool
	shrinkIn  string // workers shrink their seeds, and keep their files in this folder

	program string // of the workers, if it is not this one

	// For coverage: where workers save it, and who is told of each seed.
	counters string
	done     func(seeds.Outcome)
	order    iter.Seq[uint64] // the seeds, if they are not counted up from the first
}

func (a *app) simCommand() *cobra.Command {
	var s search
	var results string
	c := &cobra.Command{
		Use:   "sim",
		Short: "Search for bugs: run many seeds on the simulated cluster",
		Long: `Runs many seeds in virtual time, on all cores. Each seed is a whole run with its own operations
and faults. The search ends at the first failure, and prints the command that repeats it. A crash
or a hang is a failure, too.

A seed gives the same run on every machine. To verify this, one seed in fifty runs twice.

It takes the flags of "cartwheel test", but for those about real nodes and other stores. --seed is
another name for --first, and --count for --seeds.

Each seed also chooses settings of the store and, with --nemesis all, which kinds of faults strike.

With --ties many messages arrive at the same instant, so that the store's code runs in parallel.
This finds data races and missing locks. A seed then repeats only the load and the faults.

If a seed is unknown, the reason is printed and the search is unknown, unless --allow-unknown is
set. It is always unknown if no seed was valid. Some events must happen or a run proves little, for
example that a write was hinted. Here it is enough if each happens in one of the seeds.`,
		Example: `  cartwheel sim --seeds 1000
  cartwheel sim --seeds 200 --workload register --nemesis pause --keep-going
  cartwheel sim --mutant M48 --results results   # with a planted bug, and a report of the failure`,
		Args: arguments(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := s.checkSearch(c.Flags()); err != nil {
				return err
			}
			if s.isWorker {
				return a.work(c, s)
			}
			return a.withWorkers(c.Context(), &s, func() error {
				if err := a.search(c.Context(), s); err != nil || results == "" {
					return errors.Join(err, a.publish())
				}
				return errors.Join(a.publish(), a.keep(c.Context(), s, results))
			})
		},
	}
	f := c.Flags()
	a.searchFlags(c, &s)
	f.StringVar(&results, "results", "",
		"folder for a report of the first seed of each kind of failure (default: none is made)")
	builtFlags(f, &s.knobs)
	f.BoolVar(&s.isWorker, "worker", false, "do jobs from standard input")
	f.StringVar(&s.counters, "counters", "", "folder in which a worker saves its coverage")
	f.StringVar(&s.shrinkIn, "shrink-in", "", "folder in which a worker shrinks its seeds")
	_ = f.MarkHidden("shrink-in")
	_ = f.MarkHidden("counters")
	_ = f.MarkHidden("worker") // harmless to fail: the flag exists
	return c
}

// work makes this process a worker. A signal ends it at once, so that its seed is tried again: a
// run that was only cancelled would be reported as a failure.
func (a *app) work(c *cobra.Command, s search) error {
	signal.Reset(os.Interrupt, syscall.SIGTERM)
	ctx, do := context.WithoutCancel(c.Context()), s.do
	if s.shrinkIn != "" {
		do = s.shrinkSeed
	}
	return seeds.Work(c.InOrStdin(), a.out, func(j seeds.Job) seeds.Report { return do(ctx, j) })
}

// do runs one seed, in a worker process.
func (s search) do(ctx context.Context, j seeds.Job) seeds.Report {
	sum, lines := fnv.New64a(), lineCounter{hash: fnv.New64a()}
	res, err := suite.Run(ctx, s.knobsOf(j.Seed), suite.Hooks{
		Journal: &lines,
		Packets: func(t wire.Tally) {
			_, _ = sum.Write(binary.BigEndian.AppendUint64(nil, t.Packets)) // a hash never fails
			_, _ = sum.Write(binary.BigEndian.AppendUint64(nil, t.Sum))
		},
	})
	if s.counters != "" {
		err = errors.Join(err, reach.Save(s.counters, j.Seed))
	}
	_, _ = sum.Write(lines.hash.Sum(nil))
	r := seeds.Report{Sum: sum.Sum64(), Failed: res.Verdict == harness.Invalid || err != nil}
	if err != nil {
		r.Error = err.Error()
	}
	r.Data, err = json.Marshal(hunt.FindingOf(res, lines.n))
	if err != nil {
		r.Error = errors.Join(errors.New(r.Error), err).Error()
	}
	return r
}

// A lineCounter counts and hashes the lines of a history.
type lineCounter struct {
	n    int
	hash hash.Hash
}

func (l *lineCounter) Write(p []byte) (int, error) {
	l.n += bytes.Count(p, []byte("\n"))
	return l.hash.Write(p)
}

// worker returns a function that makes the command of a worker process: this program again.
func (s search) worker() (func() *exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	args := slices.Concat([]string{"sim", "--worker", "--counters=" + s.counters}, s.seedArgs(),
		s.bug.built())
	if s.shrinkIn != "" {
		args = append(args, "--shrink-in="+s.shrinkIn)
	}
	return func() *exec.Cmd {
		cmd := exec.Command(cmp.Or(s.program, self), args...)
		cmd.Args[0] = self
		cmd.Env = append(s.workerEnv(), os.Environ()...) // variables that are set already win
		if s.counters != "" {                            // or it warns, before the text of a crash
			cmd.Env = append(cmd.Env, "GOCOVERDIR="+s.counters)
		}
		return cmd
	}, nil
}

// workerEnv returns settings for the Go runtime of workers. A simulation runs one event after the
// other, so one process for each core is faster than many threads. The heap is small, so garbage
// collection is rare, unless a heavy load makes it large. With --ties, code must run in parallel to
// show data races. A race then ends the worker, and is reported as a crash.
func (s search) workerEnv() []string {
	if s.ties {
		return []string{"GOMAXPROCS=4", "GOGC=400", "GORACE=halt_on_error=1"}
	}
	return []string{"GOMAXPROCS=1", "GOGC=400", "GOMEMLIMIT=4GiB"}
}

// secondProcs is GOMAXPROCS for the second run of a seed. It differs from the first on purpose:
// the result must not depend on it.
const secondProcs = 4

// repeat returns the command line that repeats a seed. With --ties it repeats the load and the
// faults, but not the order of events.
func (s search) repeat(seed uint64) string {
	k := s.knobsOf(seed)
	k.Mutant, k.Overlay = s.bug.mutant, s.bug.overlay
	command := k.Command()
	if s.ties && raceDetector() {
		return strings.Replace(command, "bin/cartwheel", "bin/cartwheel-race", 1)
	}
	return command
}

// recheck returns how often a seed runs twice; see seeds.Options.
func (s search) recheck() int {
	if s.ties || s.shrinkIn != "" {
		return -1 // the second run would differ, or has no sum to compare
	}
	return 0
}

// eachOfAll is for searches of all workloads, in which few seeds have the same.
const eachOfAll = 5

func (s search) rules() hunt.Rules {
	r := hunt.Rules{UnknownOK: s.unknownOK}
	if slices.Contains(s.workloads, "all") {
		r.Least = eachOfAll
	}
	return r
}

// announce says which seeds are about to be played.
func (a *app) announce(s search, first uint64, count int) {
	if s.ties && !raceDetector() {
		a.say("this build has no race detector, which sees most of what --ties can show: use make test-ties")
	}
	a.say("%s from %d, %s under %s, %v each", story.Count(count, "seed", "seeds"), first,
		strings.Join(s.workloads, " and "), s.knobs.Nemesis, s.knobs.Time)
}

// search runs the seeds, reports failures at once, and prints a summary.
func (a *app) search(ctx context.Context, s search) error {
	command, err := s.worker()
	if err != nil {
		return err
	}
	a.announce(s, s.first, s.seeds)
	var all hunt.Part
	t := &all.Tally
	if s.order == nil {
		s.order = hunt.From(s.first, s.seeds)
	}
	begin, last, cpu := time.Now(), time.Now(), childrenCPU()
	sum, err := seeds.Run(ctx, seeds.Options{
		Command: command, Seeds: s.order, Workers: s.workers, Limit: s.limit,
		Procs: secondProcs, Recheck: s.recheck(),
		Done: func(o seeds.Outcome) bool {
			a.trace(s, o)
			all.Add(o, s.repeat)
			if s.done != nil {
				s.done(o)
			}
			if text := hunt.Remark(o); text != "" {
				a.tell("seed %d %s\n  repeat with: %s", o.Seed, text, s.repeat(o.Seed))
			}
			if time.Since(last) > 5*time.Second {
				last = time.Now()
				_, failures := t.Word(harness.Unknown)
				a.say("  %d of %d seeds, %.0f a minute, %s", t.Seeds, s.seeds,
					float64(t.Seeds)/time.Since(begin).Minutes(), failures)
			}
			return t.Failures == 0 || s.keepGoing
		},
	})
	a.verdict = t.Verdict(s.rules(), err == nil)
	a.ci.seeds = &hunt.Result{
		Plan: hunt.Plan{Seeds: s.seeds}, Verdict: a.verdict, Tally: *t, Groups: all.Groups,
		Took: sum.Took,
	}
	lo, hi := seeds.Interval(t.Failures, t.Seeds-t.Unknown)
	word, failures := t.Word(a.verdict)
	a.tell("%s: %s: %d valid, %d unknown, %s; %d ran twice", word,
		story.Count(t.Seeds, "seed", "seeds"), t.Valid, t.Unknown, failures, sum.Rechecks)
	for _, e := range slices.Sorted(maps.Keys(t.Missing)) {
		a.tell("  required event: it happened in %[2]d seeds and was missing in %[1]d of the valid ones: %[3]s", t.Missing[e], t.Seen[e], e)
	}
	if never := t.Never(s.rules()); len(never) > 0 {
		problem := "it never happened in any seed, so the search proves little: " +
			strings.Join(never, "; ")
		a.ci.seeds.Problems = []string{problem}
		a.tell("  %s", problem)
	}
	a.tell("with 95 %% confidence, between %.2f %% and %.2f %% of all seeds fail", 100*lo, 100*hi)
	a.tell("figure sim_seeds_per_minute %.0f 1/min", sum.PerMinute())
	a.tell("figure sim_virtual_per_real %.0f s/s", t.Virtual.Seconds()/max(sum.Took.Seconds(),
		1e-3))
	a.tell("figure sim_cpu_per_seed %.1f ms",
		(childrenCPU()-cpu).Seconds()*1e3/float64(max(t.Seeds+sum.Rechecks, 1)))
	if t.Diverged > 0 {
		err = errors.Join(err, fmt.Errorf("%d seeds did not repeat", t.Diverged))
	}
	return err
}

// trace names each seed that has ended, if the user wants that.
func (a *app) trace(s search, o seeds.Outcome) {
	if s.verbose {
		a.say("  seed %d %v in %v: %s", o.Seed, o.End, o.Took.Round(time.Millisecond),
			s.repeat(o.Seed))
	}
}

// keep plays the first seed of each kind of failure again, to leave its history and report.
func (a *app) keep(ctx context.Context, s search, results string) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	defer func(ofAll harness.Verdict) { a.verdict = ofAll }(a.verdict)
	for _, g := range a.ci.seeds.Groups {
		if !g.Judged() {
			continue
		}
		k := s.knobsOf(g.First.Seed)
		k.Overlay = s.bug.overlay
		a.tell("\n%s, in seed %d:", g.Kind, k.Seed)
		if err := a.delegate(ctx, cmp.Or(s.program, self),
			slices.Concat(k.Arguments(), s.bug.built(), []string{"--results", results})); err != nil {
			return err
		}
	}
	return nil
}

// childrenCPU returns the processor time of all child processes that have ended.
func childrenCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// tell prints a result to standard output.
func (a *app) tell(format string, args ...any) {
	_, _ = fmt.Fprintf(plaintext.Writer(a.out), format+"\n", args...)
}
