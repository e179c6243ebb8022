package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/mutation"
	"cartwheel/harness/suite"
)

func (a *app) mutantsCommand() *cobra.Command {
	g := gate{app: a}
	var results, resume, document string
	var first bool
	var random lottery
	budget := budget{}
	c := &cobra.Command{
		Use:   "mutants [ID...]",
		Short: "Test the tests: plant known bugs in the store and check that each is found",
		Long: `Builds the store with one planted bug at a time, and tests it with one seed after the other. A bug
counts as found when the expected checker reports the expected anomaly. A crash, a timeout or
another anomaly does not count. Then the correct store, the control, does the same runs and must be
valid.

docs/DETECTION.md lists the bugs, with the workload and the faults that show each.
Without IDs all bugs are planted; in containers only those that are marked for it. Results are
saved after every run, and --resume continues an interrupted hunt.

With --random bugs are planted that nobody has chosen: conditions are negated, boundaries are moved
by one, constants changed, calls left out, arguments swapped. Each is hunted by the same search of
all workloads and faults in simulation. Only code that this search reaches gets a bug.

Exit codes: 0 every bug was found and the control is valid, 1 a bug was not found or the control is
invalid, 2 the control has no verdict.`,
		Example: `  cartwheel mutants --gate                      # the bugs that every CI run plants
  cartwheel mutants M48 M14 --budget 20x60s
  cartwheel mutants --cluster docker
  cartwheel mutants --control 1000 --document docs/DETECTION.md
  cartwheel mutants --resume results/20260101T000000Z-mutants
  cartwheel mutants --random 100                # which share of all possible bugs is found?`,
		RunE: func(c *cobra.Command, ids []string) error {
			if random.bugs != 0 {
				if random.bugs < 0 || random.each <= 0 || len(ids) > 0 || g.cluster != "sim" {
					return fmt.Errorf("%w: --random %d, --each %v: numbers above 0, no IDs, and in simulation only", errUsage, random.bugs, random.each)
				}
				return a.random(c.Context(), random, g.seed, g.workers)
			}
			chosen, err := choose(ids, first, g.cluster)
			if err != nil {
				return err
			}
			if document != "" && g.cluster != "sim" {
				return fmt.Errorf("%w: --document publishes hunts in simulation", errUsage)
			}
			g.budget = budget.orDefault(g.cluster)
			if g.results = resume; resume == "" {
				g.results = dated(results, "mutants")
			}
			if err := g.run(c.Context(), chosen, resume != ""); err != nil {
				return err
			}
			if document == "" {
				return nil
			}
			return g.document(document, len(ids) > 0 || first)
		},
	}
	f := c.Flags()
	f.StringVar(&g.cluster, "cluster", "sim", "where the store runs: "+
		strings.Join(suite.Clusters(), ", "))
	f.Var(&budget, "budget",
		"most runs for each bug, and length of the load in each (default: 10x60s in simulation, 5x30s in containers)")
	f.Uint64Var(&g.seed, "seed", 1,
		"seed of the first run of each bug; the next run uses the next seed")
	f.IntVar(&g.control, "control", 0, "least number of runs of the correct store")
	f.IntVar(&g.workers, "workers", 0,
		"number of simulated runs at the same time (default: one for each core)")
	f.IntVar(&random.bugs, "random", 0, "plant so many bugs that nobody has chosen")
	f.DurationVar(&random.each, "each", time.Minute,
		"with --random: processor time for the search of each bug")
	f.BoolVar(&random.tests, "unit-tests", false,
		"with --random: also show which of the bugs the store's unit tests find")
	f.BoolVar(&first, "gate", false, "only the bugs that every CI run plants")
	f.StringVar(&results, "results", "results", "folder for results")
	f.StringVar(&resume, "resume", "",
		"continue the interrupted hunt in this folder")
	f.StringVar(&document, "document", "",
		"publish the results: write a table to this file, and the data beside the catalogue; bugs that were not tried keep their rows")
	f.BoolVar(&g.verbose, "verbose", false, "print the harness's log")
	return c
}

// A budget says how often a bug is tried before it counts as not found. It is a flag value.
type budget struct {
	runs int
	time time.Duration // of each load
}

func (b *budget) String() string {
	if *b == (budget{}) {
		return ""
	}
	return fmt.Sprintf("%dx%v", b.runs, b.time)
}

func (b *budget) Type() string { return "RUNSxTIME" }

func (b *budget) Set(s string) error {
	runs, length, _ := strings.Cut(s, "x")
	n, err1 := strconv.Atoi(runs)
	d, err2 := time.ParseDuration(length)
	if err1 != nil || err2 != nil || n < 1 || d <= 0 {
		return fmt.Errorf("want runs x time, for example 10x60s")
	}
	*b = budget{n, d}
	return nil
}

func (b *budget) orDefault(cluster string) budget {
	switch {
	case *b != budget{}:
		return *b
	case cluster == "sim":
		return budget{10, time.Minute}
	}
	return budget{5, 30 * time.Second}
}

// choose returns the mutants with these ids. Without ids it returns those of the gate if gate is
// set, those marked for containers in Docker, and otherwise all.
func choose(ids []string, gate bool, cluster string) ([]mutation.Mutant, error) {
	all, err := mutation.Catalogue()
	if err != nil {
		return nil, err
	}
	if len(ids) == 0 {
		return slices.DeleteFunc(all, func(m mutation.Mutant) bool {
			return gate && !m.Gate || cluster == "docker" && !m.Docker
		}), nil
	}
	left, err := mutation.LeftOuts()
	if err != nil {
		return nil, err
	}
	var chosen []mutation.Mutant
	var errs []error
	for _, id := range ids {
		i := slices.IndexFunc(all, func(m mutation.Mutant) bool { return m.ID == id })
		if i >= 0 {
			chosen = append(chosen, all[i])
			continue
		}
		err := noMutant(id)
		if l := slices.IndexFunc(left, func(l mutation.LeftOut) bool {
			return l.ID == id
		}); l >= 0 {
			err = fmt.Errorf("%w: %s (%s) is left out: %s", errUsage, id, left[l].Title,
				left[l].Reason)
		}
		errs = append(errs, err)
	}
	return chosen, errors.Join(errs...)
}

func (g *gate) run(ctx context.Context, mutants []mutation.Mutant, resumed bool) (err error) {
	if err := g.open(ctx, "mutants"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.close()) }()
	source, err := mutation.SourceOf(g.root)
	if err != nil {
		return err
	}
	var before mutation.Matrix
	if resumed {
		if before, err = g.before(source); err != nil {
			return err
		}
	}
	workers := 1 // one run at a time, because containers need the whole machine
	if g.cluster == "sim" {
		if workers = g.workers; workers <= 0 {
			workers = runtime.GOMAXPROCS(0)
		}
	}
	g.app.say("SEED %d", g.seed)
	g.app.say("%d mutants, at most %d runs of %v each; results in %s", len(mutants), g.budget.runs,
		g.budget.time, g.results)
	x, err := mutation.Run(ctx, mutation.Options{
		Root: g.root, Dir: g.dir, Mutants: mutants, Seed: g.seed, Runs: g.budget.runs,
		Workers: workers,
		Control: g.control, Before: before, Try: g.try, Limit: g.budget.time + 8*time.Minute,
	}, func(x mutation.Matrix, t mutation.Trial, a mutation.Attempt) {
		g.tell(t, a)
		g.unsaved = errors.Join(g.unsaved, g.save(g.stamp(x, source)))
	})
	if len(x.Mutants) == 0 {
		return err
	}
	g.matrix = g.stamp(x, source)
	if g.app.verdict = x.Verdict(); ctx.Err() != nil {
		// mutants that were not tried are neither found nor missed
		g.app.verdict = harness.Unknown
	}
	return errors.Join(err, g.unsaved, x.WriteText(g.app.out), g.save(g.matrix))
}
