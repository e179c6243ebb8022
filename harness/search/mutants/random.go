package mutants

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/finding/story"
	"cartwheel/harness/search"
	"cartwheel/harness/search/hunt"
	"cartwheel/harness/search/mutation/mechanical"
	"cartwheel/harness/search/program"
	"cartwheel/harness/search/seeds"
)

// RandomCampaign measures which share of random mutants a hunt finds.
type RandomCampaign struct {
	Bugs            int
	BudgetPerMutant time.Duration // CPU time of the search per mutant
	UnitTests       bool          // also run the store's unit tests on each mutant
	Seed            uint64
	Workers         int // default one for each core

	Progressf, Print func(format string, args ...any) // a line of progress, and a line of results
	ReportMetric     func(format string, args ...any) // a measurement for benchmarks: name, value, unit
}

// Run prints the result of each mutant, and a summary.
func (r RandomCampaign) Run(ctx context.Context, c *program.Checkout) error {
	overlay, sites, err := mechanical.Write(ctx, c.Root, c.Dir)
	if err != nil {
		return err
	}

	r.Progressf("SEED %d", r.Seed)
	r.Progressf("building this command with %d bugs, of which one is switched on at a time", len(sites))
	binary, err := c.BuildWithOverlay(ctx, overlay)
	if err != nil {
		return err
	}

	o := mechanical.Options{
		Sites:   sites,
		Bugs:    r.Bugs,
		Seed:    r.Seed,
		Time:    r.BudgetPerMutant,
		Grace:   20 * time.Second,
		Workers: r.Workers,
		Tell:    r.printResult,
		Search:  func(n int) mechanical.Trial { return seedTrial(binary, r.Seed*1_000_000+uint64(n)) },
	}
	if r.UnitTests {
		r.Progressf("building the store's unit tests with the same bugs")
		o.Tests, err = mechanical.UnitTests(ctx, c.Root, overlay, filepath.Join(c.Dir, "tests"))
		if err != nil {
			return err
		}
	}

	r.Progressf("%v of searching without a bug, and then for each of %d", r.BudgetPerMutant, r.Bugs)
	t, err := mechanical.Hunt(ctx, o)
	if err == nil {
		r.printSummary(t)
	}
	return err
}

func (r RandomCampaign) printResult(h mechanical.Hunted) {
	missed := "MISSED, and it changed no message and no answer"
	if h.Effect {
		missed = "MISSED"
	}
	r.Print("%s:%d: %s: %s\n  hunt:  %s", h.File, h.Line, h.What, h.Text, cmp.Or(h.ByHunt, missed))
	if r.UnitTests {
		r.Print("  tests: %s", cmp.Or(h.ByTests, "MISSED"))
	}
}

func (r RandomCampaign) printSummary(t mechanical.Tally) {
	r.Print("a hunt of %v on one core runs %s, and reaches %d of %d mutation sites",
		r.BudgetPerMutant, story.Count(t.Trials, "seed", "seeds"), t.Reached, t.Sites)
	printShare := func(who string, found int) {
		lo, hi := seeds.Interval(found, t.Tried)
		r.Print("%s found %d of %s at these sites: with 95 %% confidence %.0f to %.0f %%",
			who, found, story.Count(t.Tried, "bug", "bugs"), 100*lo, 100*hi)
	}

	printShare("the hunt", t.ByHunt)
	r.Print("%d of the others changed no message and no answer in any seed", t.Tried-t.Effective)
	if r.UnitTests {
		printShare("unit tests", t.ByTests)
		printShare("both together", t.ByEither)
	}

	for _, name := range t.LeftOut {
		r.Print("left out, since it fails in a copy of the store without any bug: %s", name)
	}
	r.ReportMetric("random_mutants_found_ratio %.2f 1", float64(t.ByHunt)/float64(max(t.Tried, 1)))
}

// seedTrial returns a trial in which a worker runs one seed. The worker's report has a hash of all
// messages and responses.
func seedTrial(binary string, seed uint64) mechanical.Trial {
	name := fmt.Sprint("seed ", seed)
	job, _ := json.Marshal(seeds.Job{Seed: seed}) // numbers always marshal
	return mechanical.Trial{
		Name:  name,
		Input: string(job),
		Command: slices.Concat([]string{"env"}, search.Settings{}.WorkerEnv(),
			[]string{binary, "sim", "--worker", "--time=30s", "--nemesis=all", "--workload=all"}),
		Failure: func(output string) string {
			for text := range strings.Lines(output) {
				var line struct{ Report *seeds.Report }
				if json.Unmarshal([]byte(text), &line) != nil || line.Report == nil {
					continue
				}
				o := seeds.Outcome{End: seeds.Passed, Report: *line.Report}
				if o.Report.Failed {
					o.End = seeds.Failed
				}
				if remark := hunt.DescribeProblem(o); remark != "" { // an unknown seed fails a hunt, too
					return fmt.Sprintf("%s %.200s", name, remark)
				}
			}
			return ""
		},
	}
}
