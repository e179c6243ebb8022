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

// targetSeeds is the default number of seeds on real nodes. It is so large that the budget ends
// the hunt first.
const targetSeeds = 100_000

// searchFlagsOfHunts are the flags outside of [option.Table] that a hunt on real nodes has in
// common with one in simulation.
var searchFlagsOfHunts = []string{
	"workload", "seeds", "first", "part", "parts", "shrink", "folder", "results", "allow-unknown",
	"keep-going", "workers", "junit", "summary", "figures",
}

// realNodeFlags are those that only a hunt on real nodes has.
var realNodeFlags = []string{
	"budget", "fail-fast", "known", "state", "k8s-client-image", "k8s-copy",
}

// onRealNodes reports whether the flags ask for a hunt on real nodes. It returns an error if flags
// for real nodes and for simulation are mixed.
func onRealNodes(f *pflag.FlagSet) (real bool, err error) {
	real = slices.ContainsFunc([]string{"target", "compose", "attach", "nodes-at", "ssh"}, f.Changed)
	f.Visit(func(g *pflag.Flag) {
		o, _ := option.Named(g.Name)
		takes := o.In&option.Hunt != 0 ||
			slices.Contains(realNodeFlags, g.Name)
		switch {
		case slices.Contains(searchFlagsOfHunts, g.Name):
		case strings.HasPrefix(g.Name, "k8s-") && !takes:
		case !real && takes && o.In&option.Sim == 0:
			err = errors.Join(err, fmt.Errorf("%w: --%s is for a hunt on real nodes: add --target "+
				"or --attach", errUsage, g.Name))
		case real && !takes:
			err = errors.Join(err, fmt.Errorf("%w: --%s is for a hunt in simulation, and not for "+
				"one on real nodes", errUsage, g.Name))
		}
	})
	return real, err
}

// huntTarget runs a hunt on real nodes. Flags that were not given have the defaults of a test.
func (a *app) huntTarget(ctx context.Context, f *pflag.FlagSet, h huntOptions) error {
	if err := errors.Join(h.validate(f), refuseZero(f, "budget")); err != nil {
		return err
	}
	for _, o := range option.Table {
		if knob := o.InKnobs(&h.Knobs); knob.IsValid() && !f.Changed(o.Name) && o.Name != "nemesis" {
			knob.SetZero()
		}
	}
	h.Knobs.Program, h.Say = programName(os.Args[0]), a.say
	runflags.SetDefaultNemesis(f, &h.Knobs)
	if !f.Changed("shrink") {
		h.Shrink = 1
	}
	if !f.Changed("seeds") {
		h.Seeds = targetSeeds
	} else if !f.Changed("budget") {
		h.budget = 0
	}
	real := realnodes.Hunt{
		Hunt: h.Hunt, Budget: h.budget, FailFast: h.failFast,
		KnownFile: h.known, StateFile: h.state,
	}
	p, err := real.RunPart(ctx)
	h.Folder = real.Folder
	return a.partEnded(ctx, h, p, err)
}
