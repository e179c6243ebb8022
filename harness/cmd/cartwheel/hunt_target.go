package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartwheel/internal/engine/option"
	"cartwheel/internal/engine/runflags"
	"cartwheel/internal/search/realnodes"
)

// defaultRealNodeSeeds is the default number of seeds on real nodes. It is so large that the budget
// ends the hunt first.
const defaultRealNodeSeeds = 100_000

// sharedHuntFlags are the flags outside of [option.Table] that a hunt on real nodes has in
// common with one in simulation.
var sharedHuntFlags = []string{
	"workload", "seeds", "first", "part", "parts", "shrink", "folder", "results", "allow-unknown",
	"keep-going", "workers", "junit", "summary", "figures",
}

// realNodesOnlyFlags are those that only a hunt on real nodes has.
var realNodesOnlyFlags = []string{
	"budget", "fail-fast", "known", "state", "baseline", "overtime", "k8s-client-image", "k8s-copy",
}

// flagsImplyingRealNodes are the flags that make a hunt one on real nodes.
var flagsImplyingRealNodes = []string{"target", "compose", "attach", "nodes-at", "ssh"}

// isSimulationOnlyFlag reports whether a hunt on real nodes refuses a flag.
func isSimulationOnlyFlag(g *pflag.Flag) bool {
	o, _ := option.Lookup(g.Name)
	return o.In&option.Hunt == 0 && !strings.HasPrefix(g.Name, "k8s-") &&
		!slices.Contains(slices.Concat(sharedHuntFlags, realNodesOnlyFlags), g.Name)
}

// isRealNodesOnlyFlag reports whether a hunt in simulation refuses a flag.
func isRealNodesOnlyFlag(g *pflag.Flag) bool {
	o, _ := option.Lookup(g.Name)
	return o.In&(option.Hunt|option.Sim) == option.Hunt || slices.Contains(realNodesOnlyFlags, g.Name)
}

// wantsRealNodes reports whether the flags or the environment ask for a hunt on real nodes. Only
// such a hunt reads the variables that describe a store. It is an error to mix flags for real nodes
// and for simulation.
func (a *app) wantsRealNodes(f *pflag.FlagSet) (real bool, err error) {
	simulated := false
	f.Visit(func(g *pflag.Flag) { simulated = simulated || isSimulationOnlyFlag(g) })
	err = a.setFlagsFromEnv(f, func(g *pflag.Flag) bool {
		return !simulated && slices.Contains(flagsImplyingRealNodes, g.Name)
	})
	if real = slices.ContainsFunc(flagsImplyingRealNodes, f.Changed); real && err == nil {
		err = a.setFlagsFromEnv(f, func(g *pflag.Flag) bool { return !isSimulationOnlyFlag(g) })
	}

	f.Visit(func(g *pflag.Flag) {
		switch {
		case !real && isRealNodesOnlyFlag(g):
			err = errors.Join(err, fmt.Errorf("%w: --%s is for a hunt on real nodes: add --target "+
				"or --attach", errUsage, g.Name))
		case real && isSimulationOnlyFlag(g):
			err = errors.Join(err, fmt.Errorf("%w: --%s is for a hunt in simulation, and not for "+
				"one on real nodes", errUsage, g.Name))
		}
	})
	return real, err
}

// huntOnRealNodes runs a hunt on real nodes. Flags that were not given have the defaults of a test.
func (a *app) huntOnRealNodes(ctx context.Context, f *pflag.FlagSet, h huntOptions) error {
	if err := errors.Join(h.validateAndSetDefaults(f), refuseZeroFlags(f, "budget")); err != nil {
		return err
	}
	if f.Changed("baseline") && h.baseline == "" { // as from a variable that the job has not set
		return fmt.Errorf("%w: --baseline is empty", errUsage)
	}
	if h.overtime < 0 {
		return fmt.Errorf("%w: --overtime %v: must not be negative", errUsage, h.overtime)
	}
	if f.Changed("overtime") && h.baseline == "" {
		return fmt.Errorf("%w: --overtime needs --baseline", errUsage)
	}

	for _, o := range option.Table {
		if knob := o.FieldInConfig(&h.Config); knob.IsValid() && !f.Changed(o.Name) && o.Name != "nemesis" {
			knob.SetZero()
		}
	}
	h.Config.Program, h.Progressf = programName(os.Args[0]), a.progressf
	runflags.DefaultNoFaultsIfExternal(f, &h.Config)
	if !f.Changed("shrink") {
		h.Shrink = 1
	}
	if !f.Changed("seeds") {
		h.Seeds = defaultRealNodeSeeds
	} else if !f.Changed("budget") {
		h.budget = 0
	}
	real := realnodes.Hunt{
		Hunt: h.Hunt, Budget: h.budget, FailFast: h.failFast,
		KnownFile: h.known, StateFile: h.state, Baseline: h.baseline, Overtime: h.overtime,
	}
	p, err := real.RunPart(ctx)
	h.Folder = real.Folder
	return a.finishHuntPart(ctx, h, p, err)
}
