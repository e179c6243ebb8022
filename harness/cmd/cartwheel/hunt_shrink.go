package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"

	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/hunt"
	"cartwheel/harness/shrink"
	"cartwheel/harness/suite"
)

const (
	// shrinkTries ends the search for a smaller run. With a time instead, the shape would depend
	// on the speed of the machine.
	shrinkTries = 150
	// shrinkLimit is how many times --limit such a search may take before it counts as hung.
	shrinkLimit = 20
)

// shrinkSeed finds the smallest run of a failing seed, in a worker process.
func (s search) shrinkSeed(ctx context.Context, j seeds.Job) (r seeds.Report) {
	small, err := s.smallest(ctx, j.Seed)
	if err == nil {
		r.Data, err = json.Marshal(hunt.SmallestOf(small.Outcome))
	}
	if err != nil {
		r.Failed, r.Error = true, err.Error()
	}
	return r
}

func (s search) smallest(ctx context.Context, seed uint64) (small suite.Shrunk, err error) {
	k := s.knobsOf(seed)
	if k.Results, err = os.MkdirTemp(s.shrinkIn, "seed-"); err != nil {
		return small, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(k.Results)) }()
	res, err := suite.Run(ctx, k, suite.Hooks{})
	if err != nil {
		return small, err
	}
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	return suite.Shrink(ctx, suite.Shrinking{
		Path: res.Dir, Results: k.Results, Budget: shrinkLimit * s.limit,
		Progress: func(p shrink.Progress) {
			if p.Tries >= shrinkTries {
				enough()
			}
		},
	})
}
