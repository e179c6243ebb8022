package mechanical

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"cartwheel/harness/search/campaign"
)

// Options configure a random-mutant campaign. All but Tests are required.
type Options struct {
	Sites []Site
	// Search returns the n-th trial of the randomized search, counted from 0. The search has as
	// many trials as fit into Time.
	Search func(n int) Trial
	Time   time.Duration // CPU time, so that other load on the machine does not count
	Tests  []Trial       // unit tests, whose detection rate is compared with that of the search
	// Number of mutants, drawn at random from the sites that the search covers.
	Bugs    int
	Seed    uint64
	Workers int           // trials at the same time
	Grace   time.Duration // a trial counts as hung after this plus five times its usual duration
	Tell    func(Hunted)  // called after each bug, not concurrently
}

// Hunted is the result for one mutant.
type Hunted struct {
	Site
	ByHunt, ByTests string // how the search and the unit tests detected it; empty: undetected
	Effect          bool   // the mutant changed the output of a search trial
}

// A Tally sums up the results of a campaign.
type Tally struct {
	Trials, Sites, Reached, Tried int
	ByHunt, ByTests, ByEither     int
	Effective                     int      // mutants that changed the output of a search trial
	LeftOut                       []string // tests that fail without a bug
}

func (t *Tally) add(h Hunted) {
	if t.Tried++; h.Effect {
		t.Effective++
	}
	t.ByHunt += min(len(h.ByHunt), 1)
	t.ByTests += min(len(h.ByTests), 1)
	t.ByEither += min(len(h.ByHunt+h.ByTests), 1)
}

// Hunt runs the trials without a mutant to record their coverage, and then tests the mutants one
// by one.
func Hunt(ctx context.Context, o Options) (t Tally, err error) {
	search, tests, err := o.measureCoverage(ctx)
	if err != nil {
		return t, err
	}

	reached := slices.DeleteFunc(slices.Clone(o.Sites), func(s Site) bool {
		return !slices.ContainsFunc(search, func(t Trial) bool { return t.covered[s.ID] })
	})
	t = Tally{Trials: len(search), Sites: len(o.Sites), Reached: len(reached)}
	for _, test := range tests {
		if test.covered == nil {
			t.LeftOut = append(t.LeftOut, test.Name)
		}
	}

	r := rand.New(rand.NewPCG(o.Seed, 0))
	r.Shuffle(len(reached), func(i, j int) { reached[i], reached[j] = reached[j], reached[i] })
	err = campaign.Campaign[Site, Hunted]{
		Tests: slices.Values(reached[:min(o.Bugs, len(reached))]),
		Pool: campaign.FixedPool(o.Workers, func(ctx context.Context, s Site) (h Hunted, err error) {
			h.Site = s
			if h.ByHunt, h.Effect, err = o.testMutant(ctx, s, search); err == nil {
				h.ByTests, _, err = o.testMutant(ctx, s, tests)
			}
			return h, err
		}),
		Tally: func(h Hunted) bool {
			t.add(h)
			o.Tell(h)
			return true
		},
	}.Run(ctx)
	return t, err
}

// measureCoverage runs the trials without a bug. It returns the tests with the fastest first.
func (o Options) measureCoverage(ctx context.Context) (search, tests []Trial, err error) {
	for spent := time.Duration(0); spent < o.Time; {
		t := o.Search(len(search))
		if err := t.measureCoverage(ctx); err != nil {
			return nil, nil, err
		}
		search, spent = append(search, t), spent+max(t.baseline.cpuTime, time.Millisecond)
	}

	err = campaign.Campaign[Trial, Trial]{
		Tests: slices.Values(o.Tests),
		Pool: campaign.FixedPool(o.Workers, func(ctx context.Context, t Trial) (Trial, error) {
			err := t.measureCoverage(ctx)
			if errors.Is(err, errFalseAlarm) {
				err = nil // the test needs files that the copy lacks, so it is left out
			}
			return t, err
		}),
		Tally: func(t Trial) bool {
			tests = append(tests, t)
			return true
		},
	}.Run(ctx)

	slices.SortFunc(tests, func(a, b Trial) int { return cmp.Compare(a.baseline.wallTime, b.baseline.wallTime) })
	return search, tests, err
}

// testMutant runs the trials that cover the site with its mutant enabled. It returns how the first
// failing trial failed, or "" if all pass.
func (o Options) testMutant(ctx context.Context, s Site, trials []Trial) (failure string, effect bool, err error) {
	for _, t := range trials {
		if !t.covered[s.ID] {
			continue
		}
		r, err := t.run(ctx, Variable+"="+strconv.Itoa(s.ID), o.Grace+5*t.baseline.wallTime)
		if err != nil {
			return "", false, fmt.Errorf("bug %d: %s: %w", s.ID, t.Name, err)
		}
		if r.failure != "" {
			return r.failure, true, nil
		}
		effect = effect || r.output != t.baseline.output
	}
	return "", effect, nil
}
