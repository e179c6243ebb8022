package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/hunt"
	"cartwheel/harness/mutation/mechanical"
)

// A lottery is a hunt for bugs that nobody has chosen.
type lottery struct {
	bugs  int
	each  time.Duration
	tests bool // unit tests meet the same bugs
}

// random hunts such bugs, and prints which share is found.
func (a *app) random(ctx context.Context, l lottery, seed uint64, workers int) (err error) {
	root, err := moduleRoot(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "cartwheel-mutants-")
	if err != nil {
		return fmt.Errorf("plant bugs: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	overlay, sites, err := mechanical.Write(ctx, root, dir)
	if err != nil {
		return err
	}
	a.say("SEED %d", seed)
	a.say("building this command with %d bugs, of which one is switched on at a time", len(sites))
	binary := filepath.Join(dir, "cartwheel")
	if err := buildWith(ctx, root, overlay, binary); err != nil {
		return err
	}
	o := mechanical.Options{
		Sites: sites, Bugs: l.bugs, Seed: seed, Time: l.each, Grace: 20 * time.Second,
		Workers: cmp.Or(max(workers, 0), runtime.GOMAXPROCS(0)),
		Search: func(n int) mechanical.Trial {
			return seedTrial(binary, seed*1_000_000+uint64(n))
		},
		Tell: func(h mechanical.Hunted) {
			missed := "MISSED, and it changed no message and no answer"
			if h.Effect {
				missed = "MISSED"
			}
			a.tell("%s:%d: %s: %s\n  hunt:  %s", h.File, h.Line, h.What, h.Text,
				cmp.Or(h.ByHunt, missed))
			if l.tests {
				a.tell("  tests: %s", cmp.Or(h.ByTests, "MISSED"))
			}
		},
	}
	if l.tests {
		a.say("building the store's unit tests with the same bugs")
		o.Tests, err = mechanical.UnitTests(ctx, root, overlay, filepath.Join(dir, "tests"))
		if err != nil {
			return err
		}
	}
	a.say("%v of searching without a bug, and then for each of %d", l.each, l.bugs)
	t, err := mechanical.Hunt(ctx, o)
	if err != nil {
		return err
	}
	a.tell("a hunt of %v on one core plays %d seeds, and reaches %d of %d places for a bug", l.each,
		t.Trials, t.Reached, t.Sites)
	share := func(who string, found int) {
		lo, hi := seeds.Interval(found, t.Tried)
		a.tell("%s found %d of %d bugs in these places: with 95 %% confidence %.0f to %.0f %%", who,
			found, t.Tried, 100*lo, 100*hi)
	}
	share("the hunt", t.ByHunt)
	a.tell("%d of the others changed no message and no answer in any seed", t.Tried-t.Effective)
	if l.tests {
		share("unit tests", t.ByTests)
		share("both together", t.ByEither)
	}
	for _, name := range t.LeftOut {
		a.tell("left out, since it fails in a copy of the store without any bug: %s", name)
	}
	a.tell("figure random_mutants_found_ratio %.2f 1", float64(t.ByHunt)/float64(max(t.Tried, 1)))
	return nil
}

// seedTrial has a worker play one seed of a hunt. Its report hashes all messages and answers.
func seedTrial(binary string, seed uint64) mechanical.Trial {
	name := fmt.Sprint("seed ", seed)
	job, _ := json.Marshal(seeds.Job{Seed: seed}) // numbers always have a form
	return mechanical.Trial{
		Name: name, Input: string(job),
		Command: slices.Concat([]string{"env"}, search{}.workerEnv(),
			[]string{binary, "sim", "--worker", "--time=30s", "--nemesis=all", "--workload=all"}),
		Failure: func(said string) string {
			for text := range strings.Lines(said) {
				var line struct{ Report *seeds.Report }
				if json.Unmarshal([]byte(text), &line) != nil || line.Report == nil {
					continue
				}
				o := seeds.Outcome{End: seeds.Passed, Report: *line.Report}
				if o.Report.Failed {
					o.End = seeds.Failed
				}
				if how := hunt.Remark(o); how != "" { // an unknown seed fails a hunt, too
					return fmt.Sprintf("%s %.200s", name, how)
				}
			}
			return ""
		},
	}
}
