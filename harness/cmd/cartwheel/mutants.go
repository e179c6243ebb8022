package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/lab/mutants"
	"cartwheel/harness/lab/mutation"
	"cartwheel/harness/launch"
	"cartwheel/internal/plaintext"
)

func (a *app) mutantsCommand() *cobra.Command {
	s := mutants.CatalogueCampaign{Env: launch.Env{Kubernetes: a.k8s.Run}, Progressf: a.progressf}
	var results, resume, document string
	var gate, verbose bool
	var budget mutantBudget
	c := &cobra.Command{
		Use:   "mutants [ID...]",
		Short: "Mutation testing: seed known bugs in the store and check that each is found",
		Long: `Builds the store with one seeded bug at a time, and tests it with one seed after the other. A bug
counts as found when the expected checker reports the expected anomaly. A crash, a timeout or
another anomaly does not count. Then the same runs are made with the correct store. These control
runs must be valid.

With --outside the store is tested as a third-party store, with the claims of
harness/lab/bench/reference.yaml. Any violation then counts.

harness/lab/mutation/catalogue/README.md lists the bugs, each with its workload and faults.
Without IDs all bugs are tested; in containers only those that are marked for it. Results are
saved after every run, and --resume continues after an interruption.

Exit codes: 0 every bug was found and the control runs are valid, 1 a bug was not found or a control
run is invalid, 2 the control runs have no verdict.`,
		Example: `  cartwheel mutants --gate                      # the bugs that CI tests
  cartwheel mutants M48 M14 --budget 20x60s
  cartwheel mutants --cluster docker
  cartwheel mutants --outside                   # the checkers that test your store
  cartwheel mutants --control 1000 --document harness/lab/mutation/catalogue/README.md
  cartwheel mutants --resume results/20260101T000000Z-mutants`,
		RunE: func(c *cobra.Command, ids []string) (err error) {
			if s.Mutants, err = mutants.SelectByID(ids, gate, s.Cluster); err != nil {
				return err
			}
			if (document != "" || s.Outside) && s.Cluster != "sim" {
				return fmt.Errorf("%w: --document and --outside work in simulation only", errUsage)
			}
			if s.Outside {
				if s.Mutants, err = mutants.SelectVisible(s.Mutants, len(ids) > 0); err != nil {
					return err
				}
			}
			if err := mutation.DocumentKind.CheckNamed(document); err != nil {
				return err
			}

			b := budget.orDefault(s.Cluster)
			s.Runs, s.Time, s.Env.Logger = b.runs, b.loadDuration, newLogger(a.err, verbose)
			s.Resume, s.DefaultSelection = resume != "", len(ids) == 0 && !gate
			if err := launch.Check(c.Context(), launch.Job{Cluster: s.Cluster, Time: s.Time}); err != nil {
				return err
			}

			testIn := func(dir string) error {
				s.ResultsDir = dir
				return a.testMutants(c.Context(), s, document)
			}
			if s.Resume {
				return testIn(resume)
			}
			return inNewResultsFolder(results, "mutants", testIn)
		},
	}

	f := c.Flags()
	f.StringVar(&s.Cluster, "cluster", "sim", "where the store runs: "+strings.Join(launch.Clusters(), ", "))
	f.Var(&budget, "budget",
		"maximum runs for each bug, and length of the load in each (default: 10x60s in simulation, 5x30s in containers)")
	f.Uint64Var(&s.Seed, "seed", 1, "seed of the first run of each bug; the next run uses the next seed")
	f.IntVar(&s.ControlRuns, "control", 0, "minimum number of runs of the correct store")
	f.IntVar(&s.Workers, "workers", 0, "number of simulated runs at the same time (default: one for each core)")
	f.BoolVar(&gate, "gate", false, "only the bugs that CI tests")
	f.BoolVar(&s.Outside, "outside", false, "test the store through its public API alone, as a third-party store")
	f.StringVar(&results, "results", "results", "folder for results")
	f.StringVar(&resume, "resume", "", "resume the interrupted campaign in this folder")
	f.StringVar(&document, "document", "",
		"publish the results: write a table to this file, and the data beside the catalogue; bugs that were not tried keep their rows")
	f.BoolVar(&verbose, "verbose", false, "print the harness's log")
	return c
}

// A mutantBudget is the value of --budget: how many runs a bug gets before it counts as not found.
type mutantBudget struct {
	runs         int
	loadDuration time.Duration // of each load
}

func (b *mutantBudget) String() string {
	if *b == (mutantBudget{}) {
		return ""
	}
	return fmt.Sprintf("%dx%v", b.runs, b.loadDuration)
}

func (b *mutantBudget) Type() string { return "RUNSxTIME" }

func (b *mutantBudget) Set(s string) error {
	runs, length, _ := strings.Cut(s, "x")
	n, err1 := strconv.Atoi(runs)
	d, err2 := time.ParseDuration(length)
	if err1 != nil || err2 != nil || n < 1 || d <= 0 {
		return fmt.Errorf("want runs x time, for example 10x60s")
	}
	*b = mutantBudget{n, d}
	return nil
}

func (b *mutantBudget) orDefault(cluster string) mutantBudget {
	switch {
	case *b != mutantBudget{}:
		return *b
	case cluster == "sim":
		return mutantBudget{10, time.Minute}
	}
	return mutantBudget{5, 30 * time.Second}
}

// testMutants prints the matrix of seeded bugs, and publishes it if there is a document.
func (a *app) testMutants(ctx context.Context, s mutants.CatalogueCampaign, document string) error {
	return mutants.WithCheckout(ctx, func(checkout *mutants.Checkout) error {
		x, err := s.Run(ctx, checkout)
		if len(x.Mutants) == 0 {
			return err
		}
		if ctx.Err() != nil { // mutants that were not tried are neither found nor missed
			a.verdict = harness.Unknown
			a.print("to go on, repeat the command with --resume %s", plaintext.ShellWord(s.ResultsDir))
			return err
		}

		a.verdict = x.Verdict()
		err = errors.Join(err, x.WriteText(a.out))
		a.printMeasurement("mutants_killed_ratio %.4g 1", x.KilledRatio())
		a.printMeasurement("control_false_alarms %d 1", x.FalseAlarms())
		if err != nil || document == "" {
			return err
		}
		part := !s.DefaultSelection || len(x.Mutants) < len(s.Mutants)
		return mutants.PublishMatrix(x, checkout.Root, document, part)
	})
}
