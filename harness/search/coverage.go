package search

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"cartwheel/harness/search/hunt"
	"cartwheel/harness/search/program"
	"cartwheel/harness/search/reach"
	"cartwheel/harness/search/seeds"
	"cartwheel/harness/suite"
)

// CoverageOptions has the options of [Search.RunCoverageGuided].
type CoverageOptions struct {
	Dir       string // for the results
	Corpus    string // a file of initial seeds; optional
	UnitTests bool   // also list what only the store's unit tests reach
}

// RunCoverageGuided runs a coverage-guided search: workers record which statements of the store
// they execute, and seeds that reach new ones are mutated. The result is nil if the search did not
// start.
func (s Search) RunCoverageGuided(ctx context.Context, o CoverageOptions) (r *hunt.Result, err error) {
	var corpus reach.Corpus
	if o.Corpus != "" {
		f, err := os.Open(o.Corpus)
		if err == nil {
			err = errors.Join(corpus.Read(f), f.Close())
		}
		if err != nil {
			return nil, fmt.Errorf("%w: --corpus %q: %w", program.ErrUsage, o.Corpus, err)
		}
	}

	err = program.WithCheckout(ctx, func(c *program.Checkout) (err error) {
		s.Progressf("building this command with counters in the store")
		s.CoverageDir = c.Dir
		if s.Program, err = c.Build(ctx, reach.BuildFlags(program.Package)...); err != nil {
			return err
		}

		var reached reach.Map
		var readErr error
		r, err = s.runSeeds(ctx, corpus.Seeds(s.First, s.Seeds, suite.Mutate), func(o seeds.Outcome) {
			if readErr != nil || o.End == seeds.Crashed || o.End == seeds.Hung { // no profile
				return
			}
			profiles, err := reach.Take(ctx, s.CoverageDir, o.Seed)
			if reached.Add(o.Seed, s.repeatCommand(o.Seed), profiles) {
				corpus.Keep(o.Seed)
			}
			readErr = err
		})

		if err := reached.Write(o.Dir); err != nil {
			return err
		}

		s.Print("\n%s\nwhat no run reached: grep never %s", reached.Table(), filepath.Join(o.Dir, "lines.txt"))
		if err = errors.Join(err, readErr); err != nil || !o.UnitTests {
			return err
		}
		return s.writeUnitOnlyCoverage(ctx, c, &reached, filepath.Join(o.Dir, "rest.txt"))
	})
	return r, err
}

// writeUnitOnlyCoverage lists in a file the statements that only unit tests reach.
func (s Search) writeUnitOnlyCoverage(ctx context.Context, c *program.Checkout, reached *reach.Map, file string) error {
	s.Progressf("running the store's unit tests with counters")
	profiles, err := reach.UnitTests(ctx, c.Root, c.Dir)
	if err != nil {
		return err
	}
	summary, list, err := reached.Rest(c.Root, profiles)
	if err != nil {
		return err
	}
	s.Print("\n%s\nall of it: %s", summary, file)
	return os.WriteFile(file, list, 0o644)
}
