package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness/cluster/sim"
	"cartwheel/harness/suite"
)

// searchFlags adds the flags of a search. With them it understands every flag of "cartwheel test",
// or says why a simulation has no use for it.
func (a *app) searchFlags(c *cobra.Command, s *search) {
	f := c.Flags()
	f.IntVar(&s.seeds, "seeds", 100, "number of seeds")
	f.Uint64Var(&s.first, "first", 0, "first seed; the next ones are counted up from it")
	s.seedFlags(f)
	f.IntVar(&s.workers, "workers", 0, "number of worker processes (default: one for each core)")
	f.DurationVar(&s.limit, "limit", time.Minute,
		"real time that one seed may take; after it, it counts as hung; the default grows with the run")
	f.BoolVar(&s.keepGoing, "keep-going", false, "continue after a failure")
	f.BoolVar(&s.unknownOK, "allow-unknown", false, "ignore unknown seeds in the verdict")
	f.BoolVar(&s.verbose, "verbose", false, "print the command of every seed")
	f.StringVar(&s.cluster, "cluster", sim.World,
		"sim, sim-grpc as with --grpc, or sim-ties as with --ties; CARTWHEEL_CLUSTER does not set it")
	f.Lookup("cluster").Annotations = map[string][]string{typedOnly: nil}
	s.bug.choose(f)
	a.ci.flags(f)
	f.SetNormalizeFunc(func(f *pflag.FlagSet, name string) pflag.NormalizedName {
		return quorumFlags(f, cmp.Or(map[string]string{"seed": "first", "count": "seeds"}[name], name))
	})
	c.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		var unknown *pflag.NotExistError
		if errors.As(err, &unknown) && c.Flags().Lookup("seeds") != nil &&
			new(app).testCommand().Flags().Lookup(unknown.GetSpecifiedName()) != nil {
			err = notSimulated("--" + unknown.GetSpecifiedName())
		}
		return fmt.Errorf("%w: %w", errUsage, err)
	})
}

func notSimulated(flag string) error {
	return fmt.Errorf(`%s is for "cartwheel test": a simulation has no real nodes and no other store`,
		flag)
}

// A seed of up to so many operations, and seconds of all nodes, ends well within the default limit.
const limitOps, limitNodeSeconds = 1000, 300

// limitFor returns how long a seed of a run may take, if one of the usual size may take usual.
func limitFor(k suite.Knobs, usual time.Duration) time.Duration {
	size := k.Time.Seconds() * max(k.Rate/limitOps, float64(k.Nodes)/limitNodeSeconds)
	return max(usual, time.Duration(float64(usual)*min(size, 1000)).Round(time.Second))
}

func (s *search) checkSearch(f *pflag.FlagSet) error {
	if !f.Changed("limit") {
		s.limit = limitFor(s.knobs, s.limit)
	}
	if s.seeds < 1 || s.workers < 0 || s.limit <= 0 {
		return fmt.Errorf(
			"%w: --seeds %d, --workers %d, --limit %v: want seeds and a limit above 0, and no negative workers",
			errUsage, s.seeds, s.workers, s.limit)
	}
	if !suite.Simulated(s.cluster) {
		return fmt.Errorf("%w: %w", errUsage, notSimulated("--cluster "+s.cluster))
	}
	s.grpc, s.ties = s.grpc || s.cluster == sim.WorldGRPC, s.ties || s.cluster == sim.WorldTies
	return s.check()
}

// withWorkers gives the workers a program with the bug, if one is to be planted, until do returns.
func (a *app) withWorkers(ctx context.Context, s *search, do func() error) error {
	if !s.bug.wanted() {
		return do()
	}
	return a.withBug(ctx, s.bug, func(binary string) error {
		s.program = binary
		return do()
	})
}
