package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report"
	"cartwheel/harness/report/progress"
	"cartwheel/harness/runner"
	"cartwheel/harness/search"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/screen"
)

// exitBisectSkip makes "git bisect run" skip a commit, see git-bisect(1).
const exitBisectSkip = 125

var errSkip = errors.New("this commit cannot be tested")

const knownUsage = "list of known failures (default: " + failure.KnownFile + ", if it exists)"

func (a *app) regressCommand() *cobra.Command {
	var r search.RegressionRunner
	var save, anomaly, known string
	var bisect bool
	c := &cobra.Command{
		Use:   "regress [FILE|FOLDER...]",
		Short: "Save a failure as a regression test, or run those tests",
		Long: `Runs regression tests against the store in the working directory, by default all in
` + search.RegressionsFolder + `. A rare failure gets more runs. The exit code is 0 if all are fixed,
1 if one is back, and 2 if that is not known. Other failures are listed, and do not change it.

With --save it writes such a test for a failed run, which may come from another machine. It replays
the run to measure how often it fails, so save it before you fix the bug.`,
		Example: `  cartwheel regress --save results/latest
  cartwheel regress
  git bisect run cartwheel regress --bisect /tmp/lost-write-under-power.json`,
		RunE: func(c *cobra.Command, paths []string) (err error) {
			if len(paths) == 0 {
				paths = []string{search.RegressionsFolder}
			}

			r.Program, r.Kubernetes = programName(os.Args[0]), a.k8s.Run
			switch saves := c.Flags().Changed("save"); {
			case c.Flags().Changed("count") && r.Count < 1:
				return fmt.Errorf("%w: --count %d: must be positive", errUsage, r.Count)
			case !saves && anomaly != "":
				return fmt.Errorf("%w: --anomaly needs --save", errUsage)
			case c.Flags().Changed("at-least") && (!saves || r.AtLeast < 1):
				return fmt.Errorf("%w: --at-least needs --save, and must be positive", errUsage)
			case saves && (bisect || known != "" || len(paths) > 1):
				return fmt.Errorf("%w: --save writes into one folder, and takes neither --bisect "+
					"nor --known", errUsage)
			}

			if r.Known, err = failure.ReadKnown(known); err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}

			defer a.showRegressionProgress(&r).Close()
			if c.Flags().Changed("save") {
				a.verdict, err = r.Save(c.Context(), save, anomaly, paths[0])
				return err
			}

			tests, err := search.ReadRegressions(paths)
			if err != nil {
				return err
			}

			a.verdict, err = r.Run(c.Context(), tests)
			// Trouble with the machine ends a bisection, since no commit is to blame.
			if bisect && a.verdict == harness.Unknown && !errors.Is(err, docker.ErrNoEngine) &&
				!errors.Is(err, runner.ErrNotCleanedUp) {
				return errors.Join(err, errSkip)
			}
			return err
		},
	}

	f := c.Flags()
	f.StringVar(&save, "save", "", "write a test for the failed run in this folder")
	f.StringVar(&anomaly, "anomaly", "", "with --save: the kind of anomaly (default: the first)")
	f.IntVar(&r.AtLeast, "at-least", 0,
		"with --save: a run fails only with so many violations, or errors for every 100 successful calls")
	f.BoolVar(&bisect, "bisect", false,
		`for "git bisect run": exit with 125 if the store does not build or the result is unknown`)
	f.IntVar(&r.Count, "count", 0, "most runs of each test (default: by how rare its failure is)")
	f.StringVar(&known, "known", "", knownUsage)
	f.StringVar(&r.Image, "image", "", "container image of the store (default: that of the test)")
	f.StringVar(&r.Results, "results", "results", "folder for results")
	return c
}

// showRegressionProgress connects a runner's output to a new display, which shows the state of the
// current run below that output.
func (a *app) showRegressionProgress(r *search.RegressionRunner) *progress.Display {
	d := progress.NewDisplay(screen.New(a.err), time.Now)
	above := func(printf func(string, ...any)) func(string, ...any) {
		return func(format string, args ...any) {
			_ = d.PrintAbove(func() error { printf(format, args...); return nil })
		}
	}

	r.Progressf, r.Print = above(a.progressf), above(a.print)
	r.Progress = progress.NewCallback(report.DescribeFault, func(string) {}, func(line string, block ...string) {
		d.Status("", story.With("    ", line), block...)
	})
	return d
}
