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
	"cartwheel/harness/lab/anomaly"
	"cartwheel/harness/mutation"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/campaign"
	"cartwheel/internal/search/program"
	"cartwheel/nemesis/schedule"
)

// A lab runs the scenarios of "cartwheel anomaly" and collects their results.
type lab struct {
	app      *app
	plans    []anomaly.Scenario
	runs     int
	seed     uint64
	time     time.Duration
	results  string
	outcomes [][]observed // by scenario
}

func (a *app) anomalyCommand() *cobra.Command {
	l := &lab{app: a}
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
					l.plans = append(l.plans, s)
				}
			}
			for _, id := range ids {
				if !slices.ContainsFunc(all, func(s anomaly.Scenario) bool { return s.ID == id }) {
					return fmt.Errorf("%w: there is no scenario %q, only %s", errUsage, id,
						strings.Join(known(all), ", "))
				}
			}
			if l.runs < 1 {
				return fmt.Errorf("%w: --runs %d: must be positive", errUsage, l.runs)
			}
			l.results = dated(results, "anomalies")
			if err := suite.Check(suite.Knobs{Cluster: "sim", Time: l.time}); err != nil {
				return err
			}
			return program.WithCheckout(c.Context(), func(checkout *program.Checkout) error {
				return l.runAll(c.Context(), checkout)
			})
		},
	}
	f := c.Flags()
	f.IntVar(&l.runs, "runs", 3, "number of runs of each experiment, each with another seed")
	f.Uint64Var(&l.seed, "seed", 1, "seed of the first run")
	f.DurationVar(&l.time, "time", time.Minute, "length of each load")
	f.StringVar(&results, "results", "results", "folder for results")
	return c
}

// known lists the distinct scenario ids.
func known(all []anomaly.Scenario) []string {
	var ids []string
	for _, s := range all {
		ids = append(ids, s.ID)
	}
	return slices.Compact(ids)
}

// runAll runs each scenario with each seed, and prints the table.
func (l *lab) runAll(ctx context.Context, checkout *program.Checkout) (err error) {
	overlays := make([]string, len(l.plans))
	for i, s := range l.plans {
		if overlays[i], err = checkout.Overlay(program.Bug{Mutant: s.Mutant}); err != nil {
			return err
		}
	}
	l.outcomes, l.app.verdict = make([][]observed, len(l.plans)), harness.Valid
	err = campaign.Campaign[int, observed]{
		Tests: campaign.Range(0, len(l.plans)*l.runs),
		Pool: campaign.Workers(0, func(ctx context.Context, n int) (observed, error) {
			return l.run(ctx, checkout, n/l.runs, overlays[n/l.runs], l.seed+uint64(n%l.runs))
		}),
		Tally: func(o observed) bool {
			l.outcomes[o.scenario] = append(l.outcomes[o.scenario], o)
			l.app.say("%-6s seed %d: %s", l.plans[o.scenario].ID, o.Seed, describeOutcome(o.Outcome))
			if len(o.Misses) > 0 {
				l.app.verdict = harness.Invalid
			}
			return true
		},
	}.Run(ctx)
	if err != nil {
		l.app.verdict = harness.Unknown
	}
	return errors.Join(err, l.print())
}

// run runs one scenario with one seed.
func (l *lab) run(ctx context.Context, checkout *program.Checkout, i int, overlay string,
	seed uint64,
) (o observed, err error) {
	s := l.plans[i]
	k := suite.Knobs{
		Suite: s.ID, Workload: s.Workload, Nemesis: s.Nemesis, Cluster: "sim", Seed: seed,
		Time: l.time, R: s.R, W: s.W, Quorum: s.Quorum,
		Durability: s.Durability, FlushAfter: s.FlushAfter, NoAntiEntropy: s.NoAntiEntropy,
		HintBytes: s.HintBytes, Overlay: overlay,
		Results: filepath.Join(l.results, fmt.Sprintf("%s-%d-%d", s.ID, i, seed)),
	}
	if err := os.MkdirAll(k.Results, 0o755); err != nil {
		return o, fmt.Errorf("results: %w", err)
	}
	if k.Schedule, err = l.schedule(s, k.Results); err != nil {
		return o, err
	}
	res, err := checkout.Simulate(ctx, k)
	if err != nil {
		return o, fmt.Errorf("%s, seed %d: %w", s.ID, seed, err)
	}
	if o = (observed{s.Judge(res), i, mutation.FoundBy(res.Findings)}); len(o.Misses) == 0 {
		err = os.RemoveAll(k.Results) // the folder of a run can have tens of megabytes
	}
	return o, err
}

// schedule writes the scenario's fixed faults to a file and returns its name. It returns "" if the
// nemesis plans random faults.
func (l *lab) schedule(s anomaly.Scenario, dir string) (string, error) {
	faults := s.Schedule(suite.Nodes(5), l.time)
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

func describeOutcome(o anomaly.Outcome) string {
	if len(o.Misses) == 0 {
		return "as published"
	}
	return strings.Join(o.Misses, "; ")
}

// An observed is the result of one run, with the checkers that found anomalies.
type observed struct {
	anomaly.Outcome
	scenario int
	foundBy  string
}

// print prints the numbers of each run beside the published ones. For workloads without element
// counts, it prints which checkers found anomalies instead.
func (l *lab) print() error {
	for i, s := range l.plans {
		if len(l.outcomes[i]) == 0 {
			continue
		}
		slices.SortFunc(l.outcomes[i], func(a, b observed) int {
			return cmp.Compare(a.Seed, b.Seed)
		})
		with := ""
		if s.Mutant != "" {
			with = ", bug " + s.Mutant + " seeded"
		}
		l.app.print("\n%s  %s\n  workload %s, nemesis %s%s", s.ID, s.Title, s.Workload, s.Nemesis,
			with)
		l.app.print("  published: %s", s.Published)
		w := tabwriter.NewWriter(l.app.out, 0, 0, 2, ' ', 0)
		counted := slices.ContainsFunc(l.outcomes[i], func(o observed) bool {
			return o.Figures != anomaly.Figures{}
		})
		if counted {
			fmt.Fprintln(w, "  seed\tattempted\tacknowledged\tsurvivors\tlost\tloss\tunacknowledged but found\tmost siblings\t")
		} else {
			fmt.Fprintln(w, "  seed\tfound by\t")
		}
		for _, o := range l.outcomes[i] {
			f, cells := o.Figures, o.foundBy
			if counted {
				cells = fmt.Sprintf("%d\t%d\t%d\t%d\t%.1f %%\t%d\t%d", f.Attempted, f.Acknowledged,
					f.Survivors, f.Lost, 100*f.LossRate(), f.Recovered, f.Siblings)
			}
			fmt.Fprintf(w, "  %d\t%s\t%s\n", o.Seed, cells, describeOutcome(o.Outcome))
		}
		if err := w.Flush(); err != nil {
			return fmt.Errorf("print figures: %w", err)
		}
	}
	return nil
}
