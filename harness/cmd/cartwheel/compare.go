package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/internal/seed"
)

func (a *app) compareCommand() *cobra.Command {
	var j launch.Job
	var rounds int
	c := &cobra.Command{
		Use:   "compare {FOLDER FOLDER | 'STORE [FLAG...]' 'STORE [FLAG...]'}",
		Short: "Compare two runs, two stores, or two configurations of a store",
		Long: `With the folders of two runs: prints the settings in which they differ and, side by side, their
verdicts, anomalies by kind, acknowledged operations outside and inside faults, and latencies. The
list of all runs, results/index.html, shows the same.

With two stores: alternates between them, with the same seeds, and prints how often each verdict and
each kind of anomaly appeared, with 95 % confidence intervals, what was acknowledged, and the
median, lowest and highest latencies. Flags after a store's name are for that store; all others are
for both. Each is a flag of "cartwheel test". A version may follow a store's name after a colon. For
the store cartwheel that is a commit, tag or branch of the checkout.`,
		Example: `  cartwheel compare results/20261220T183835Z-cart-7 results/latest
  cartwheel compare etcd 'etcd --set reads=serializable' --workload register --count 5
  cartwheel compare etcd:3.4 etcd:3.5 --nemesis partition,kill
  cartwheel compare cartwheel:HEAD~5 cartwheel
  cartwheel compare 'cartwheel --image shop:1' 'cartwheel --image shop:2' --nemesis kill`,
		Args: withUsageError(cobra.ExactArgs(2)),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if isFolder(args[0]) && isFolder(args[1]) {
				return a.compareRuns(args)
			}
			if err := refuseZeroFlags(c.Flags(), "count"); err != nil {
				return err
			}
			if !c.Flags().Changed("seed") {
				j.Seed = seed.New()
			}

			a.print("SEED %d", j.Seed)
			return storeComparison{
				app:         a,
				configs:     [2]string(args),
				commonFlags: changedFlagArgs(c.Flags()),
				firstSeed:   j.Seed,
				rounds:      rounds,
				dir:         newResultsPath(j.Results, "compare"),
			}.run(c.Context())
		},
	}

	runflags.Add(c.Flags(), &j, option.Compare)
	c.Flags().IntVar(&rounds, "count", 3, "runs of each store")
	return c
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func (a *app) compareRuns(dirs []string) error {
	var runs [2]harness.Result
	for i, dir := range dirs {
		var err error
		if runs[i], err = runner.Stored(dir); err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
	}
	return report.WriteRunComparison(a.out, runs[0], runs[1])
}
