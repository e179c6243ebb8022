package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/search/published"
	"cartwheel/internal/seed"
)

func (a *app) findingsCommand() *cobra.Command {
	r := published.Replayer{Progressf: a.progressf}
	var list bool
	var results, record string
	c := &cobra.Command{
		Use:   "findings [STORE[/ID]...]",
		Short: "Reproduce known bugs of real stores",
		Long: `Runs the tests that reproduce known bugs, and prints how often each showed its anomaly. If a version
or setting is known in which the same test passes, it gets control runs with the same seeds.

A store is a built-in one, or a target file that lists its own findings under "published". Without
arguments all built-in findings run, except those whose image is built by hand. That takes hours.
docs/reference/FINDINGS.md lists them.

Exit codes: 0 each finding was reproduced at least once and no control run failed, 1 otherwise,
2 runs were inconclusive.`,
		Example: `  cartwheel findings --list
  cartwheel findings redis/failover --count 1
  cartwheel findings nats ./my-store.yaml`,
		RunE: func(c *cobra.Command, args []string) (err error) {
			if r.Count < 1 {
				return fmt.Errorf("%w: --count must be positive", errUsage)
			}
			if r.Findings, err = published.Select(args); err == nil && record != "" {
				_, err = published.LoadRows(record)
			}
			if err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}

			if list {
				for _, f := range r.Findings {
					a.print("%-26s %s", f.Name(), f.What)
				}
				return nil
			}

			r.Findings = slices.DeleteFunc(r.Findings, func(f published.Finding) bool {
				return f.Manual && len(args) == 0
			})
			if !c.Flags().Changed("seed") {
				r.Seed = seed.New()
			}

			a.print("SEED %d", r.Seed)
			r.Env = a.newEnv()
			r.OnDone = func(f published.Finding, row published.Row) error {
				a.printAndRecordFinding(f, row)
				if record == "" {
					return nil
				}
				return published.SaveRow(record, f.Name(), row)
			}
			return inNewResultsFolder(results, "findings", func(dir string) error {
				r.Folder = dir
				return r.Run(c.Context())
			})
		},
	}

	f := c.Flags()
	f.BoolVar(&list, "list", false, "only list the findings")
	f.IntVar(&r.Count, "count", 3, "runs of each finding, and control runs")
	f.Uint64Var(&r.Seed, "seed", 0, "seed of the first of these runs (default: a new one)")
	f.StringVar(&results, "results", "results", "folder for results")
	f.StringVar(&record, "record", "", "update the counts in this JSON file")
	return c
}

// printAndRecordFinding prints a finding's result, and adds it to the command's verdict.
func (a *app) printAndRecordFinding(f published.Finding, row published.Row) {
	verdict := row.Verdict()
	a.verdict = harness.Worst(cmp.Or(a.verdict, verdict), verdict)
	word := map[harness.Verdict]string{
		harness.Valid: "REPRODUCED", harness.Invalid: "UNEXPECTED", harness.Unknown: "UNKNOWN",
	}[verdict]
	control := ""
	if f.HasControl() {
		control = fmt.Sprintf("; %d of %d control runs were valid", row.Control.Expected, row.Control.Runs)
	}
	a.print("%s: %s: %s in %d of %d runs, %v each%s",
		word, f.Name(), f.Anomaly, row.Test.Expected, row.Test.Runs, row.Test.MedianRunTime(), control)
}
