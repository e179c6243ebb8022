package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/search"
)

// addSearchFlags adds the flags of a search. The command then accepts every flag of "cartwheel
// test", or explains why it does not apply to a simulation.
func (a *app) addSearchFlags(c *cobra.Command, s *search.Search, commands option.CommandSet) {
	s.Job.Env = a.newEnv()
	f := c.Flags()
	f.IntVar(&s.Seeds, "seeds", 100, "number of seeds")
	f.Uint64Var(&s.First, "first", 0, "first seed; the next ones are counted up from it")
	addSimSettingsFlags(f, &s.Settings, commands)
	f.IntVar(&s.Workers, "workers", 0, "number of worker processes (default: one for each core)")
	f.DurationVar(&s.SeedTimeLimit, "limit", time.Minute,
		"real time that one seed may take; after it, it counts as hung; the default grows with the run")
	f.BoolVar(&s.UnknownOK, "allow-unknown", false, "ignore unknown seeds in the verdict")
	f.BoolVar(&s.Verbose, "verbose", false, "print the command of every simulated seed")
	f.String("cluster", sim.Backend,
		"simulate the reference store: sim, sim-grpc or sim-ties; CARTWHEEL_CLUSTER does not set it")
	f.Lookup("cluster").Annotations = map[string][]string{runflags.CommandLineOnly: nil}
	addBugFlags(f, &s.Bug)
	f.SetNormalizeFunc(func(f *pflag.FlagSet, name string) pflag.NormalizedName {
		return runflags.NormalizeFlagName(f, cmp.Or(map[string]string{"seed": "first", "count": "seeds"}[name], name))
	})

	c.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		unknown, ok := errors.AsType[*pflag.NotExistError](err)
		if ok && c.Flags().Lookup("seeds") != nil &&
			new(app).testCommand().Flags().Lookup(unknown.GetSpecifiedName()) != nil {
			err = flagNeedsRealNodesError("--" + unknown.GetSpecifiedName())
		}
		return fmt.Errorf("%w: %w", errUsage, err)
	})
}

func flagNeedsRealNodesError(flag string) error {
	return fmt.Errorf(`%s is for "cartwheel test": a simulation has no real nodes and no third-party store`, flag)
}

// prepareSearch validates the flags of a search, and sets what depends on them.
func (a *app) prepareSearch(c *cobra.Command, s *search.Search) error {
	f := c.Flags()
	if !f.Changed("limit") {
		s.SeedTimeLimit = search.ScaleTimeLimit(s.Job.Test, s.SeedTimeLimit)
	}
	if s.Seeds < 1 || s.Workers < 0 || s.SeedTimeLimit <= 0 {
		return fmt.Errorf(
			"%w: --seeds %d, --workers %d, --limit %v: want seeds and a limit above 0, and no negative workers",
			errUsage, s.Seeds, s.Workers, s.SeedTimeLimit)
	}

	cluster := f.Lookup("cluster").Value.String()
	if !launch.Simulated(cluster) {
		return fmt.Errorf("%w: %w", errUsage, flagNeedsRealNodesError("--cluster "+cluster))
	}

	s.GRPC, s.Ties = s.GRPC || cluster == sim.BackendGRPC, s.Ties || cluster == sim.BackendTies
	s.WorkerFlags = simSettingsArgs(f)
	s.Progressf, s.Print, s.ReportMetric = a.progressf, a.print, a.printMeasurement
	return s.Prepare(c.Context(), s.First)
}

// addSimSettingsFlags adds the flags that decide what a seed does. All commands that take a seed
// have them, so that the same flags give the same run. It returns their names.
func addSimSettingsFlags(f *pflag.FlagSet, s *search.Settings, commands option.CommandSet) []string {
	own := pflag.NewFlagSet("seed", pflag.ContinueOnError)
	f.SetNormalizeFunc(runflags.NormalizeFlagName)
	runflags.Add(own, &s.Job, commands)
	for name, value := range map[string]string{
		"nemesis": "partition,pause", "time": "20s", "rate": "15", "nodes": "5", "vary": "true",
	} {
		option.SetDefault(own.Lookup(name), value)
	}

	own.Lookup("time").Usage = "length of the load; in simulation it is virtual time"
	own.Lookup("rate").Usage = "operations per second, of all clients together"
	own.Lookup("nodes").Usage = "number of nodes"
	own.StringSliceVar(&s.Workloads, "workload", []string{"cart", "register"},
		"what clients do; seeds alternate among them: "+strings.Join(reference.WorkloadNames(), ", ")+
			", several at once and with other quorums as in cart.r1.w3+register, or \"all\" "+
			"that a correct store passes")

	own.BoolVar(&s.GRPC, "grpc", false,
		"use real gRPC over simulated sockets: slower, but it tests the store's network code, too")
	own.BoolVar(&s.Ties, "ties", false,
		"let many messages arrive at the same instant, to find races; cannot be repeated exactly")
	var names []string
	own.VisitAll(func(g *pflag.Flag) { names = append(names, g.Name) })
	f.AddFlagSet(own)
	return names
}

func simSettingsFlagNames() []string {
	return addSimSettingsFlags(pflag.NewFlagSet("seed", pflag.ContinueOnError), new(search.Settings), option.Sim)
}

// simSettingsArgs returns the values that the flags of addSimSettingsFlags have in f, as arguments.
func simSettingsArgs(f *pflag.FlagSet) (args []string) {
	for _, name := range simSettingsFlagNames() {
		flag := f.Lookup(name)
		value := strings.Join(runflags.Values(flag), ",")
		if o, _ := option.Lookup(name); !o.CommandLineOnly || value != flag.DefValue { // workers ignore its variable
			args = append(args, "--"+name+"="+value)
		}
	}
	return args
}
