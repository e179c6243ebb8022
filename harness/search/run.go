package search

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/seeds"
	"cartwheel/internal/confidence"
)

// Run runs the seeds, prints each failure at once, and prints a summary. After an error the result
// is that of the seeds so far.
func (s Search) Run(ctx context.Context) (*result.Result, error) {
	s.PrintPlan(s.First, s.Seeds)
	var all result.Part
	t, ranTwice := &all.Tally, 0
	begin, cpu := time.Now(), childrenCPU()
	err := campaign.Campaign[uint64, seeds.Outcome]{
		Tests: campaign.Range(s.First, s.Seeds),
		Pool:  s.runInWorkers,
		Tally: func(o seeds.Outcome) bool {
			all.Add(o, s.repeatCommand)
			if o.Again != nil || o.Differs {
				ranTwice++
			}
			if text := result.DescribeProblem(o); text != "" {
				s.Print("seed %d %s\n  repeat with: %s", o.Seed, text, s.repeatCommand(o.Seed))
			}
			return t.Failures == 0 || s.KeepGoing
		},
		Progress: func() {
			_, failures := t.VerdictText(harness.Unknown)
			s.Progressf("  %d of %s, %.0f per minute, %s",
				t.Seeds, formatSeedCount(s.Seeds), float64(t.Seeds)/time.Since(begin).Minutes(), failures)
		},
	}.Run(ctx)

	r := &result.Result{
		Plan: result.Plan{Seeds: s.Seeds}, Verdict: t.Verdict(s.verdictRules(), err == nil), Tally: *t,
		Groups: all.Groups, Took: time.Since(begin),
	}
	if never := t.MissingEvents(s.verdictRules()); len(never) > 0 {
		r.Problems = []string{"the search is inconclusive, because a required event occurred in no seed: " +
			strings.Join(never, "; ")}
	}

	s.printSummary(r, ranTwice, childrenCPU()-cpu)
	if t.Diverged > 0 {
		err = errors.Join(err, fmt.Errorf("%s did not repeat", formatSeedCount(t.Diverged)))
	}
	return r, err
}

func (s Search) printSummary(r *result.Result, ranTwice int, cpu time.Duration) {
	t := r.Tally
	word, failures := t.VerdictText(r.Verdict)
	s.Print("%s: %s: %d valid, %d unknown, %s; %d ran twice",
		word, formatSeedCount(t.Seeds), t.Valid, t.Unknown, failures, ranTwice)
	for _, e := range slices.Sorted(maps.Keys(t.Missing)) {
		s.Print("  required event: it happened in %s and was missing in %d of the valid ones: %s",
			formatSeedCount(t.Seen[e]), t.Missing[e], e)
	}

	for _, problem := range r.Problems {
		s.Print("  %s", problem)
	}
	if decided := t.Seeds - t.Unknown; decided >= label.ConfidenceRunsMin {
		lo, hi := confidence.Interval(t.Failures, decided)
		s.Print("with 95 %% confidence, between %.2f %% and %.2f %% of all seeds fail", 100*lo, 100*hi)
	}

	took := max(r.Took, time.Millisecond)
	s.ReportMetric("sim_seeds_per_minute %.0f 1/min", float64(t.Seeds)/took.Minutes())
	s.ReportMetric("sim_virtual_per_real %.0f s/s", t.Virtual.Seconds()/took.Seconds())
	s.ReportMetric("sim_cpu_per_seed %.1f ms", cpu.Seconds()*1e3/float64(max(t.Seeds+ranTwice, 1)))
}

// childrenCPU returns the CPU time of all child processes that have ended.
func childrenCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
