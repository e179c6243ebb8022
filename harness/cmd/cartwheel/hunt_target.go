package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness/suite"
	"cartwheel/internal/engine/runflags"
	"cartwheel/internal/search"
)

// targetSeeds is the number of seeds of a hunt that its budget ends.
const targetSeeds = 100_000

// targetHunt holds the flags of a hunt on real nodes.
type targetHunt struct {
	knobs  suite.Knobs
	budget time.Duration
	own    *pflag.FlagSet // the flags that a hunt in simulation lacks
}

func (t *targetHunt) flags(f *pflag.FlagSet) {
	t.own = pflag.NewFlagSet("target", pflag.ContinueOnError)
	runflags.Target(t.own, &t.knobs)
	runflags.Timeouts(t.own, &t.knobs)
	t.own.StringVar(&t.knobs.Image, "image", "",
		"container image of the store (default: the target's own)")
	t.own.DurationVar(&t.budget, "budget", 30*time.Minute,
		"on real nodes: time for searching and shrinking; with --seeds the default is no limit")
	t.own.VisitAll(func(g *pflag.Flag) { // a variable must not turn a simulation into real runs
		g.Annotations = map[string][]string{typedOnly: nil}
	})
	t.own.Lookup("target").Usage = "search real nodes of this store: a name from " +
		"\"cartwheel targets\", or a file that describes a store"
	f.AddFlagSet(t.own)
}

// wanted reports whether the flags ask for real nodes. It refuses those of the other kind of hunt.
func (t *targetHunt) wanted(f *pflag.FlagSet) (real bool, err error) {
	real = slices.ContainsFunc([]string{"target", "attach", "nodes-at", "ssh"}, f.Changed)
	shared := []string{
		"workload", "nemesis", "time", "rate", "nodes", "concurrency", "gaps", "seeds", "first",
		"part", "parts", "shrink", "folder", "results", "allow-unknown", "keep-going", "junit",
		"summary", "figures",
	}
	f.Visit(func(g *pflag.Flag) {
		switch own := t.own.Lookup(g.Name) != nil; {
		case own && !real:
			err = errors.Join(err, fmt.Errorf("%w: --%s is for a hunt on real nodes: add --target "+
				"or --attach", errUsage, g.Name))
		case !own && real && !slices.Contains(shared, g.Name) && !strings.HasPrefix(g.Name, "k8s-"):
			err = errors.Join(err, fmt.Errorf("%w: --%s is for a hunt in simulation, and not for "+
				"one on real nodes", errUsage, g.Name))
		}
	})
	return real, err
}

// huntTarget runs a hunt on real nodes. Flags that were not given have the defaults of a test.
func (a *app) huntTarget(ctx context.Context, f *pflag.FlagSet, t *targetHunt, h huntOptions,
) error {
	if err := errors.Join(h.validate(f),
		refuseZero(f, "time", "nodes", "concurrency", "budget")); err != nil {
		return err
	}
	k, given := t.knobs, h.Knobs
	k.Nemesis, k.Concurrency, k.Gaps = given.Nemesis, given.Concurrency, given.Gaps
	k.Program, a.k8s.Options = programName(os.Args[0]), h.kube
	for name, use := range map[string]func(){
		"time": func() { k.Time = given.Time }, "rate": func() { k.Rate = given.Rate },
		"nodes": func() { k.Nodes = given.Nodes },
	} {
		if f.Changed(name) {
			use()
		}
	}
	runflags.SetDefaultNemesis(f, &k)
	if !f.Changed("shrink") {
		h.Shrink = 1
	}
	if !f.Changed("seeds") {
		h.Seeds = targetSeeds
	} else if !f.Changed("budget") {
		t.budget = 0
	}
	h.Knobs, h.Say = k, a.say
	real := search.TargetHunt{Hunt: h.Hunt, Budget: t.budget}
	p, err := real.RunPart(ctx)
	h.Folder = real.Folder
	return a.partEnded(ctx, h, p, err)
}
