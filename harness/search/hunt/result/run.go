package result

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/seeds"
)

// Workers run seeds as [seeds.Run] does: they pass one outcome at a time to done, in any order, and
// start no more seeds once it has returned false.
type Workers func(ctx context.Context, order iter.Seq[uint64], done func(seeds.Outcome) bool) error

// Options say how a part is run. All are required.
type Options struct {
	Run       Workers // runs seeds; each outcome's data is a [RunSummary]
	Shrink    Workers // shrinks seeds; each outcome's data is a [Smallest]
	Repeat    func(seed uint64) string
	Save      func(Part) error
	Progressf func(format string, args ...any) // prints a line of progress
}

// RunPart runs or resumes a part until it is done or ctx ends. It first runs the seeds, then
// shrinks the sampled failures. It saves the part periodically and at the end.
func RunPart(ctx context.Context, p *Part, o Options) error {
	if err := p.searchCampaign(o).Run(ctx); err != nil {
		return err
	}

	open := p.Unshrunk()
	if len(open) == 0 {
		return nil
	}

	o.Progressf("  shrinking %d of the failures", len(open))
	err := campaign.Campaign[uint64, seeds.Outcome]{
		Tests: slices.Values(slices.Sorted(maps.Keys(open))),
		Pool:  campaign.Pool[uint64, seeds.Outcome](o.Shrink),
		Tally: func(out seeds.Outcome) bool {
			open[out.Seed].Smallest = decodeShrinkReport(out)
			p.Took += out.Took
			o.Progressf("  seed %d: %s", out.Seed, open[out.Seed].Shape)
			return true
		},
		Save: func() error { return o.Save(*p) },
	}.Run(ctx)
	if p.Plan.Target == "" {
		return err
	}

	p.renameShrunkGroups()
	return errors.Join(err, o.Save(*p))
}

// searchCampaign returns the campaign over the seeds that are left.
func (p *Part) searchCampaign(o Options) campaign.Campaign[uint64, seeds.Outcome] {
	_, count := p.Plan.Share(p.Number)
	next, began := p.nextSeed(), time.Now().Add(-p.Took)

	// Simulated seeds are counted in order, so that the result does not depend on the workers.
	// Outcomes that arrive early are buffered; the time limit per seed bounds the buffer. A run on
	// real nodes is counted at once, because its failure may not recur if an interruption loses the
	// buffered outcome.
	early := map[uint64]seeds.Outcome{}
	add := func(out seeds.Outcome) {
		if g := p.Add(out, o.Repeat); g != nil && g.Count == 1 && g.Name == "" {
			o.Progressf("  seed %d is the first of its kind: %s\n    %s", out.Seed, g.Kind, g.First.Repeat)
		}
		p.markCounted(out.Seed, next)
		next = p.nextSeed()
	}

	c := campaign.Campaign[uint64, seeds.Outcome]{
		Tests: UncountedSeeds(*p),
		Pool:  campaign.Pool[uint64, seeds.Outcome](o.Run),
		Tally: func(out seeds.Outcome) bool {
			if p.Plan.Target != "" {
				add(out)
			} else {
				early[out.Seed] = out
			}
			for out, ok := early[next]; ok; out, ok = early[next] {
				delete(early, next)
				add(out)
			}
			if p.Plan.Target == "" && p.Plan.Budget > 0 {
				p.Took = time.Since(began) // the budget is not for the sum of the workers' times
			}
			return !p.isSearchBudgetSpent()
		},
		Save: func() error { return o.Save(*p) },
		Progress: func() {
			o.Progressf("  %d of %s, %d failed", p.Tally.Seeds, story.Count(count, "seed", "seeds"), p.Tally.Failures)
		},
	}
	if p.RemainingSeeds() == 0 {
		c.Tests = campaign.Range(next, 0)
	}
	return c
}
