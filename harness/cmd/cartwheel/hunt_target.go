package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/interrupt"
)

// seedsWithinBudget is the default number of seeds with a budget. It is so large that the budget
// ends the hunt first.
const seedsWithinBudget = 100_000

// sharedHuntFlags are the flags outside of [option.Table] that a hunt on real nodes has in
// common with one in simulation.
var sharedHuntFlags = []string{
	"workload", "seeds", "first", "part", "parts", "shrink", "folder", "results", "allow-unknown",
	"workers", "junit", "summary", "figures", "budget", "fail-fast", "verbose",
}

// realNodesOnlyFlags are those that only a hunt on real nodes has.
var realNodesOnlyFlags = []string{
	"known", "state", "baseline", "last-good", "overtime", "deadline", "k8s-client-image", "k8s-copy",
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
	return o.In&option.Searches == option.Hunt || slices.Contains(realNodesOnlyFlags, g.Name)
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
	if !simulated && err == nil {
		client, _ := a.lookupEnv("CARTWHEEL_CLIENT")
		err = useDefaultTargetFile(f, f.Changed("client") || client != "")
	}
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

// huntOnRealNodes runs a hunt on real nodes.
func (a *app) huntOnRealNodes(ctx context.Context, f *pflag.FlagSet, h *huntOptions) error {
	o := h.onRealNodes
	if err := errors.Join(h.validateAndSetDefaults(f, false), refuseZeroFlags(f, "budget")); err != nil {
		return err
	}
	if f.Changed("baseline") && o.Baseline == "" { // as from a variable that the job has not set
		return fmt.Errorf("%w: --baseline is empty", errUsage)
	}
	if f.Changed("deadline") && o.Deadline < hunt.DeadlineMin {
		return fmt.Errorf("%w: --deadline %v: must be at least %v", errUsage, o.Deadline, hunt.DeadlineMin)
	}
	if o.Overtime < 0 {
		return fmt.Errorf("%w: --overtime %v: must not be negative", errUsage, o.Overtime)
	}
	if f.Changed("overtime") && o.Baseline == "" {
		return fmt.Errorf("%w: --overtime needs --baseline", errUsage)
	}
	if o.NamedLastGood != "" && o.Baseline != hunt.LastGood {
		return fmt.Errorf("%w: --last-good needs --baseline %s", errUsage, hunt.LastGood)
	}

	o.Job = launch.Job{Test: runflags.GivenTest(f, option.Hunt), Env: a.newEnv()}
	if !f.Changed("nemesis") {
		o.Job.Nemesis = engine.AllNemeses
	}
	runflags.DefaultNoFaultsIfExternal(f, &o.Job)
	o.Workloads, o.PlainKeys = h.Workloads, f.Changed("unusual-keys") && !o.Job.UnusualKeys

	o.First, o.Seeds, o.Part, o.Parts = h.First, h.Seeds, h.Part, h.Parts
	o.Shrink, o.Budget, o.FailFast = h.Shrink, h.Budget, h.FailFast
	o.Workers, o.UnknownOK = h.Workers, h.UnknownOK
	o.Results, o.Folder, o.Progressf = h.Results, h.Folder, a.progressf
	if !f.Changed("shrink") {
		o.Shrink = 1
	}
	return a.runRealNodesHunt(ctx, &hunt.Hunt{Options: o}, *h)
}

// verdictTime is how long before its deadline a hunt stops waiting for its clean-up.
const verdictTime = time.Second

// runRealNodesHunt runs a hunt and gives its verdict. The hunt's log has all that is known at any
// time, so neither a kill after a signal nor a clean-up that hangs leaves the job without a result.
func (a *app) runRealNodesHunt(ctx context.Context, real *hunt.Hunt, h huntOptions) error {
	var folder atomic.Pointer[string]
	folder.Store(new(""))
	real.OnLogOpened = func() { folder.Store(new(real.Folder)) }

	stopFollowing := onInterrupt(ctx, func() {
		a.progressf("%s", interruptNote)
		if dir := *folder.Load(); dir != "" && !h.mergedElsewhere {
			a.saveHuntSoFar(dir, h.UnknownOK)
		}
	})

	type outcome struct {
		part result.Part
		err  error
	}
	ended := make(chan outcome, 1)
	var running sync.WaitGroup
	running.Go(func() {
		part, err := real.RunPart(ctx)
		ended <- outcome{part, err}
	})

	var overdue <-chan time.Time
	if real.Deadline > 0 {
		overdue = time.After(real.Deadline - verdictTime)
	}

	var last outcome
	select {
	case last = <-ended:
		running.Wait()
		h.Folder = real.Folder
	case <-overdue: // the hunt is abandoned, and ends with the process
		last.err = fmt.Errorf("%w before the hunt had cleaned up: run 'cartwheel clean', and check that "+
			"no fault is left", interrupt.ErrDeadline)
	}

	stopFollowing()
	if errors.Is(last.err, interrupt.ErrDeadline) {
		h.Folder = *folder.Load()
	}
	return a.finishHuntPart(ctx, h, last.part, last.err)
}

// saveHuntSoFar writes the page and the JUnit file of a hunt that is still running, see
// [onInterrupt].
func (a *app) saveHuntSoFar(folder string, unknownOK bool) {
	if r, err := result.Merge(folder, unknownOK); err == nil {
		r.Folder, r.Program = folder, programName(os.Args[0])
		_ = page.WritePage(folder, r)
		_ = writeFileIfNamed(a.ci.junit, report.JUnitKind.WriteNamed, page.WriteJUnit, r)
	}
}
