package search

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"slices"
	"time"

	"cartwheel/harness/search/seeds"
)

// rerunGOMAXPROCS is GOMAXPROCS for the second run of a seed. The value differs from that of the
// first run on purpose, to check that a seed's result does not depend on GOMAXPROCS.
const rerunGOMAXPROCS = 4

// runInWorkers runs seeds in worker processes.
func (s Search) runInWorkers(ctx context.Context, order iter.Seq[uint64], done func(seeds.Outcome) bool) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}

	o := seeds.Options{Seeds: order, Workers: s.Workers, Limit: s.SeedTimeLimit, Procs: rerunGOMAXPROCS}
	if s.Ties || s.ShrinkDir != "" {
		// Run no seed twice, because the two runs could not be compared: a run with --ties is not
		// deterministic, and a worker that shrinks reports no hash.
		o.Recheck = -1
	}

	o.Command = func() *exec.Cmd {
		cmd := exec.Command(cmp.Or(s.Program, self),
			slices.Concat([]string{"sim", "--worker", "--shrink-in=" + s.ShrinkDir},
				s.WorkerFlags, s.Bug.IdentifyingFlags())...)
		cmd.Args[0] = self
		cmd.Env = append(s.WorkerEnv(), os.Environ()...) // variables that are set already win
		return cmd
	}

	o.Done = func(o seeds.Outcome) bool {
		if s.Verbose && s.ShrinkDir == "" {
			s.Progressf("  seed %d %v in %v: %s", o.Seed, o.End, o.Took.Round(time.Millisecond),
				s.repeatCommand(o.Seed))
		}
		return done(o)
	}
	_, err = seeds.Run(ctx, o)
	return err
}

// WorkerEnv returns settings for the Go runtime of workers. A simulation runs one event after the
// other, so one process for each core is faster than many threads. The heap is small, so garbage
// collection is rare, unless a heavy load makes it large. With --ties, code must run in parallel to
// show data races. A race then ends the worker, and is reported as a crash.
func (s Settings) WorkerEnv() []string {
	if s.Ties {
		return []string{"GOMAXPROCS=4", "GOGC=400", "GORACE=halt_on_error=1"}
	}
	return []string{"GOMAXPROCS=1", "GOGC=400", "GOMEMLIMIT=4GiB"}
}
