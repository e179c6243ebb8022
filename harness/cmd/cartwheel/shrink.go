package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report/progress"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/program"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/search/shrink"
)

// realNodeShrinkBudget is the default time for shrinking on real nodes, where each try takes a
// whole run.
const realNodeShrinkBudget = 15 * time.Minute

// thirdPartyStoreName returns the name of the store that a folder's run tested, or "" for the
// reference store.
func thirdPartyStoreName(dir string) string {
	stored, _ := runner.Stored(dir) // errors are reported when the run is used
	if !stored.Plan.ThirdParty() {
		return ""
	}
	return stored.Plan.Target
}

func (a *app) shrinkCommand() *cobra.Command {
	s := replay.ShrinkOptions{Env: a.newEnv()}
	var p program.Bug
	c := &cobra.Command{
		Use:   "shrink FOLDER",
		Short: "Shrink a failing run to a minimal counterexample",
		Long: `Replays a failed run with fewer faults and a shorter load, as long as it still shows the same
kind of anomaly. It writes the smallest run into a new folder. Press Ctrl-C to end the search early
and keep the smallest run so far.

A run of your own store (--target, --attach) is replayed on real nodes. This takes minutes, because
each try is a whole run and may be repeated.

A run of the reference store is shrunk in simulation, which also removes clients, keys, nodes and
operations. A simulated run is repeated exactly. A run in Docker is simulated with the same faults
and operations and a few seeds, which may not show the anomaly again.

Exit codes: 0 the smaller run shows the anomaly, 2 the anomaly did not show again, 254 there is
nothing to shrink, 255 the harness itself failed.`,
		Example: `  cartwheel shrink results/latest
  cartwheel shrink --budget 2m results/latest
  cartwheel shrink --budget 0s results/latest   # only repeat it`,
		Args: withUsageError(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			s.Path = args[0]
			if store := thirdPartyStoreName(s.Path); store != "" {
				if p.IsSet() {
					return bugInThirdPartyStoreError(p, store)
				}
				if !c.Flags().Changed("budget") {
					s.Budget = realNodeShrinkBudget
				}
			}
			if p.IsSet() {
				return a.rebuildAndRunWithBug(c.Context(), p, "shrink", "--budget", s.Budget.String(),
					"--anomaly", s.Anomaly, "--results", s.Results, "--planted", p.String(),
					fmt.Sprint("--verbose=", a.verbose), "--", s.Path)
			}
			return a.shrinkRun(c.Context(), s)
		},
	}

	f := c.Flags()
	f.DurationVar(&s.Budget, "budget", time.Minute,
		"time for the search, "+realNodeShrinkBudget.String()+" for a third-party store; 0s only repeats the run")
	f.StringVar(&s.Anomaly, "anomaly", "", "kind of anomaly to look for (default: the first one in the report)")
	f.StringVar(&s.Results, "results", "results", "folder for results")
	a.addVerboseFlag(f, "")
	addBugFlags(f, &p)
	f.StringVar(&s.Flags, "planted", "", "flags that built this command")
	_ = f.MarkHidden("planted") // cannot fail: the flag exists
	return c
}

func (a *app) shrinkRun(ctx context.Context, s replay.ShrinkOptions) error {
	var size shrink.Size
	last := time.Now()
	s.Note = func(text string) { a.progressf("  %s", text) }
	s.OnTry = func(p shrink.Progress) {
		if p.Size == size && time.Since(last) < progress.LineInterval {
			return
		}
		size, last = p.Size, time.Now()
		a.progressf("  try %-4d %-18s %s", p.Tries, p.Doing, p.Size)
	}

	out, err := replay.Shrink(ctx, s)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %w", errUsage, err)
	case errors.Is(err, shrink.ErrNotShown) && out.Result.Verdict == "":
		a.verdict = harness.Unknown
		_, err = fmt.Fprintf(a.out, "NOT SHOWN %s %s: %v\n", out.Checker, out.Kind, err)
		return err
	case err != nil:
		return err
	}

	end := "the time is up: a larger --budget may shrink it further"
	switch {
	case out.Outcome.Minimal && out.RunsPerCandidate > 0:
		end = fmt.Sprintf("no single part can be removed, tried %s each",
			story.Count(out.RunsPerCandidate, "time", "times"))
	case out.Outcome.Minimal:
		end = "no single part can be removed"
	case ctx.Err() != nil:
		end = "interrupted"
	case s.Budget <= 0:
		end = "only repeated"
	}

	return a.printResult(out.Result, []string{
		fmt.Sprint("from:   ", out.From), fmt.Sprint("to:     ", out.Outcome.Case.Size()),
		fmt.Sprintf("tries:  %d, %s", out.Outcome.Tries, end),
	})
}
