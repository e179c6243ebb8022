package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"cartwheel/harness/launch/option"
	"cartwheel/harness/search"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/program"
)

func (a *app) simCommand() *cobra.Command {
	var s search.Search
	var results string
	var isWorker bool
	c := &cobra.Command{
		Use:   "sim",
		Short: "Search for bugs: run many seeds in deterministic simulation",
		Long: `Runs many seeds in virtual time, on all cores. Each seed is a whole run with its own operations
and faults. The search ends at the first failure, and prints the command that repeats it. A crash
or a hang is a failure, too.

A seed gives the same run on every machine. To verify this, one seed in fifty runs twice.
"cartwheel replay SEED" with the flags of a search runs that seed twice, and compares the histories.

It takes the flags of "cartwheel test", except those about real nodes and third-party stores.
--seed is another name for --first, and --count for --seeds.

Each seed also chooses settings of the store and, with --nemesis all, its kinds of faults.

--target takes a target file that describes the reference store. The seeds then get the runner and
the checkers of a third-party store, and with --nemesis all half of them are episodes.

With --ties many messages arrive at the same instant, so that the store's code runs in parallel.
This finds data races and missing locks. A seed then repeats only the load and the faults.

If a seed is unknown, the reason is printed and the search is unknown, unless --allow-unknown is
set. It is always unknown if no seed was valid. Some events must happen or a run proves little, for
example that a write was hinted. Here it is enough if each happens in one of the seeds.`,
		Example: `  cartwheel sim --seeds 1000
  cartwheel sim --seeds 200 --workload register --nemesis pause --keep-going
  cartwheel sim --mutant M48 --results results   # with a seeded bug, and a report of the failure
  cartwheel sim --target harness/lab/bench/reference.yaml --workload all --nemesis all`,
		Args: withUsageError(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.prepareSearch(c, &s); err != nil {
				return err
			}
			if isWorker {
				// A signal kills a worker immediately, so that its seed is retried. A run that was
				// merely cancelled would be reported as a failure.
				signal.Reset(os.Interrupt, syscall.SIGTERM)
				return s.ServeAsWorker(context.WithoutCancel(c.Context()), c.InOrStdin(), a.out)
			}
			return withBugInWorkers(c.Context(), &s, func() error {
				r, err := s.Run(c.Context())
				publishErr := a.setVerdictAndWriteCIFiles(r)
				if err == nil && results != "" {
					err = a.rerunFailuresForReports(c.Context(), s, r, results)
				}
				return errors.Join(err, publishErr)
			})
		},
	}

	f := c.Flags()
	a.addSearchFlags(c, &s, option.Sim)
	f.BoolVar(&s.KeepGoing, "keep-going", false, "continue after a failure")
	a.ci.addFlags(f)
	f.StringVar(&results, "results", "",
		"folder for a report of the first seed of each kind of failure (default: none is made)")
	addBuiltBugFlags(f, &s.Job)
	f.BoolVar(&isWorker, "worker", false, "do jobs from standard input")
	f.StringVar(&s.ShrinkDir, "shrink-in", "", "folder in which a worker shrinks its seeds")
	_ = f.MarkHidden("shrink-in")
	_ = f.MarkHidden("worker") // cannot fail: the flag exists
	return c
}

// rerunFailuresForReports reruns the first seed of each kind of failure, to write its history and
// report.
func (a *app) rerunFailuresForReports(ctx context.Context, s search.Search, r *result.Result, results string) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}

	for _, g := range r.Groups {
		if !g.HasVerdict() {
			continue
		}
		j := s.JobForSeed(g.First.Seed)
		j.Overlay = s.Bug.Overlay
		a.print("\n%s, in seed %d:", g.Kind, j.Seed)
		args := slices.Concat(j.Arguments(), s.Bug.IdentifyingFlags(), []string{"--results", results})
		_, err := program.RunInOtherBuild(ctx, a.out, a.err, cmp.Or(s.Program, self), args...)
		if err != nil {
			return err
		}
	}
	return nil
}
