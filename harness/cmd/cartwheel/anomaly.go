package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/lab/anomaly"
	"cartwheel/harness/lab/mutants"
	"cartwheel/harness/lab/mutation"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/program"
	"cartwheel/nemesis/schedule"
)

// A scenarioRunner runs the scenarios of "cartwheel anomaly" and collects their results.
type scenarioRunner struct {
	app       *app
	scenarios []anomaly.Scenario
	runs      int
	seed      uint64
	time      time.Duration
	results   string
	outcomes  [][]scenarioOutcome // by scenario
}

func (a *app) anomalyCommand() *cobra.Command {
	r := &scenarioRunner{app: a}
	var results string
	c := &cobra.Command{
		Use:   "anomaly [KA-ID...]",
		Short: "Reproduce published anomalies of Dynamo-style stores",
		Long: `Reproduces experiments with published results, all or those named, and prints the new numbers beside
the published ones. Some experiments must lose data and others must not. Any other result is a
failure.

All experiments run on the simulated cluster. If an anomaly needs a certain bug, this bug is
seeded in the store.`,
		Example: `  cartwheel anomaly
  cartwheel anomaly KA-05 --runs 20`,
		RunE: func(c *cobra.Command, ids []string) error {
			all := anomaly.Catalogue()
			for _, s := range all {
				if len(ids) == 0 || slices.Contains(ids, s.ID) {
					r.scenarios = append(r.scenarios, s)
				}
			}

			for _, id := range ids {
				if !slices.ContainsFunc(all, func(s anomaly.Scenario) bool { return s.ID == id }) {
					return fmt.Errorf("%w: there is no scenario %q, only %s",
						errUsage, id, strings.Join(scenarioIDs(all), ", "))
				}
			}
			if r.runs < 1 {
				return fmt.Errorf("%w: --runs %d: must be positive", errUsage, r.runs)
			}

			test := engine.Test{Cluster: "sim", Time: r.time}
			if err := launch.Check(c.Context(), launch.Job{Test: test}); err != nil {
				return err
			}

			return mutants.WithCheckout(c.Context(), func(checkout *mutants.Checkout) error {
				return inNewResultsFolder(results, "anomalies", func(dir string) error {
					r.results = dir
					return r.runAll(c.Context(), checkout)
				})
			})
		},
	}

	f := c.Flags()
	f.IntVar(&r.runs, "runs", 3, "number of runs of each experiment, each with another seed")
	f.Uint64Var(&r.seed, "seed", 1, "seed of the first run")
	f.DurationVar(&r.time, "time", time.Minute, "length of each load")
	f.StringVar(&results, "results", "results", "folder for results")
	return c
}

// scenarioIDs lists the distinct scenario ids.
func scenarioIDs(all []anomaly.Scenario) []string {
	var ids []string
	for _, s := range all {
		ids = append(ids, s.ID)
	}
	return slices.Compact(ids)
}

// runAll runs each scenario with each seed, and prints the table.
func (r *scenarioRunner) runAll(ctx context.Context, checkout *mutants.Checkout) (err error) {
	overlays := make([]string, len(r.scenarios))
	for i, s := range r.scenarios {
		if overlays[i], err = checkout.Overlay(program.Bug{Mutant: s.Mutant}); err != nil {
			return err
		}
	}

	r.outcomes, r.app.verdict = make([][]scenarioOutcome, len(r.scenarios)), harness.Valid
	err = campaign.Campaign[int, scenarioOutcome]{
		Tests: campaign.Range(0, len(r.scenarios)*r.runs),
		Pool: campaign.FixedPool(0, func(ctx context.Context, n int) (scenarioOutcome, error) {
			return r.runScenario(ctx, checkout, n/r.runs, overlays[n/r.runs], r.seed+uint64(n%r.runs))
		}),
		Tally: func(o scenarioOutcome) bool {
			r.outcomes[o.scenario] = append(r.outcomes[o.scenario], o)
			r.app.progressf("%-6s seed %d: %s", r.scenarios[o.scenario].ID, o.Seed, describeOutcomeMisses(o.Outcome))
			if len(o.Misses) > 0 {
				r.app.verdict = harness.Invalid
			}
			return true
		},
	}.Run(ctx)
	if err != nil {
		r.app.verdict = harness.Unknown
	}
	return errors.Join(err, r.printTable())
}

// runScenario runs one scenario with one seed.
func (r *scenarioRunner) runScenario(
	ctx context.Context, checkout *mutants.Checkout, i int, overlay string, seed uint64,
) (o scenarioOutcome, err error) {
	s := r.scenarios[i]
	j := launch.Job{
		Name: s.ID, Workload: s.Workload, Nemesis: s.Nemesis, Settings: s.Settings,
		Cluster: "sim", Seed: seed, Time: r.time, Overlay: overlay,
		Results: filepath.Join(r.results, fmt.Sprintf("%s-%d-%d", s.ID, i, seed)),
	}

	if err := os.MkdirAll(j.Results, 0o755); err != nil {
		return o, fmt.Errorf("results: %w", err)
	}
	if j.Schedule, err = r.writeSchedule(s, j.Results); err != nil {
		return o, err
	}

	res, err := checkout.Simulate(ctx, j)
	if err != nil {
		return o, fmt.Errorf("%s, seed %d: %w", s.ID, seed, err)
	}
	if o = (scenarioOutcome{s.Compare(res), i, mutation.FoundBy(res.Findings)}); len(o.Misses) == 0 {
		err = os.RemoveAll(j.Results) // the folder of a run can have tens of megabytes
	}
	return o, err
}

// writeSchedule writes the scenario's fixed faults to a file and returns its name. It returns "" if
// the nemesis plans random faults.
func (r *scenarioRunner) writeSchedule(s anomaly.Scenario, dir string) (string, error) {
	faults := s.Schedule(engine.NodeNames(5), r.time)
	if faults == nil {
		return "", nil
	}
	text, err := schedule.Encode(faults)
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "faults.json")
	return name, os.WriteFile(name, text, 0o644)
}

func describeOutcomeMisses(o anomaly.Outcome) string {
	if len(o.Misses) == 0 {
		return "as published"
	}
	return strings.Join(o.Misses, "; ")
}

// A scenarioOutcome is the result of one run, with the checkers that found anomalies.
type scenarioOutcome struct {
	anomaly.Outcome
	scenario int
	foundBy  string
}

// printTable prints the numbers of each run beside the published ones. For workloads without
// element counts, it prints which checkers found anomalies instead.
func (r *scenarioRunner) printTable() error {
	for i, s := range r.scenarios {
		if len(r.outcomes[i]) == 0 {
			continue
		}

		slices.SortFunc(r.outcomes[i], func(a, b scenarioOutcome) int { return cmp.Compare(a.Seed, b.Seed) })
		with := ""
		if s.Mutant != "" {
			with = ", bug " + s.Mutant + " seeded"
		}

		r.app.print("\n%s  %s\n  workload %s, nemesis %s%s", s.ID, s.Title, s.Workload, s.Nemesis, with)
		r.app.print("  published: %s", s.Published)
		w := tabwriter.NewWriter(r.app.out, 0, 0, 2, ' ', 0)
		counted := slices.ContainsFunc(r.outcomes[i], func(o scenarioOutcome) bool {
			return o.Figures != anomaly.Figures{}
		})
		if counted {
			fmt.Fprintln(w,
				"  seed\tattempted\tacknowledged\tsurvivors\tlost\tloss\tunacknowledged but found\tmost siblings\t")
		} else {
			fmt.Fprintln(w, "  seed\tfound by\t")
		}

		for _, o := range r.outcomes[i] {
			f, cells := o.Figures, o.foundBy
			if counted {
				cells = fmt.Sprintf("%d\t%d\t%d\t%d\t%.1f %%\t%d\t%d",
					f.Attempted, f.Acknowledged, f.Survivors, f.Lost, 100*f.LossRate(), f.Recovered, f.Siblings)
			}
			fmt.Fprintf(w, "  %d\t%s\t%s\n", o.Seed, cells, describeOutcomeMisses(o.Outcome))
		}

		if err := w.Flush(); err != nil {
			return fmt.Errorf("print figures: %w", err)
		}
	}
	return nil
}
