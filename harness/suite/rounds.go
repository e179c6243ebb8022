package suite

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/engine"
	"cartwheel/internal/optional"
	"cartwheel/nemesis/schedule"
	"cartwheel/workloads/kv"
	"cartwheel/workloads/together"
)

// Rounds runs tests of one store one after another, as a [runner.Series]. Containers that it starts
// for a third-party store keep running until Stop, so all rounds until then must have the same
// nodes and settings. Valid rounds get no report. It is not safe for concurrent use.
type Rounds struct {
	// Nemeses are those that any round may have. A new cluster is prepared for all of them.
	Nemeses []string
	// Points counts earlier faults by crash point. A new cluster prefers the least tried.
	Points map[string]int

	series       runner.Series
	version      string             // of the store in the running cluster
	placements   []engine.Placement // of the runs on the running cluster
	alwaysReport bool               // see Round.AlwaysReport
}

// A Round limits one run of [Rounds], see [runner.Options].
type Round struct {
	FaultsUntil time.Duration
	OpsUntil    int
	// NoLoad keeps the clients of a third-party store idle during the faults, except on Kubernetes.
	NoLoad bool
	// AlwaysReport writes a report even if the round is valid.
	AlwaysReport bool
}

// idleGenerator is a generator that never has an operation. One that is done would end the faults
// too.
type idleGenerator struct{}

func (g idleGenerator) Next(harness.GenContext) (harness.Draw, harness.Generator) {
	return harness.Draw{State: harness.Pending}, g
}

func (g idleGenerator) Update(harness.GenContext, harness.Op) harness.Generator { return g }

// Run is like the function [Run].
func (r *Rounds) Run(ctx context.Context, k Config, limits Round, h Hooks) (harness.Result, error) {
	j := k.toJob()
	j.FaultsUntil, j.OpsUntil = limits.FaultsUntil, limits.OpsUntil
	if j.needsKubernetesDispatch() || j.usesReferenceStore() {
		return j.run(ctx, h)
	}

	ctx = engine.WithStoreProbeCache(ctx, memoForStore(ctx, j.Test))
	j.Placement = r.unlessUsed(j.Placement)
	p, err := j.resolveAfterTrialStart(ctx, h)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	if limits.NoLoad {
		p.Session.SkipsFirstWrite = true
		p.Options.Workload.Generator = func(harness.Setup) harness.Generator { return idleGenerator{} }
	}
	r.alwaysReport = limits.AlwaysReport
	return r.run(ctx, p)
}

// memoForStore returns the part of the caller's memo that is about the store of a test.
func memoForStore(ctx context.Context, t engine.Test) *sync.Map {
	key := fmt.Sprintf("%#v", []any{t.Where, t.Settings, t.Model, t.Image, t.UpgradeFrom})
	memo, _ := engine.StoreProbeCache(ctx).LoadOrStore(key, new(sync.Map))
	return memo.(*sync.Map)
}

func (r *Rounds) run(ctx context.Context, p preparedJob) (harness.Result, error) {
	o := &p.Options
	r.series.Keep, p.rounds, o.Series = !p.job.hasExternalNodes(), r, &r.series
	r.series.WriteOnce = together.Prefix(kv.Unique)
	p.SkipsValidReport = !r.alwaysReport

	defer func() { r.placements = append(r.placements, p.Test.Placement) }()
	if c := r.series.Cluster(); c != nil {
		o.Workload.Terms.Version = r.version
		p.Test.Placement = engine.NewPlacement(o.Workload.Terms.Prefix, r.placements[0].Network())
		return p.runOnCluster(ctx, c, nil)
	}

	r.placements = nil
	return p.execute(ctx)
}

// unlessUsed returns the placement, or none if the running cluster has keys with its prefix.
func (r *Rounds) unlessUsed(p engine.Placement) engine.Placement {
	samePrefix := func(earlier engine.Placement) bool { return earlier.Prefix() == p.Prefix() }
	if r.series.Cluster() != nil && slices.ContainsFunc(r.placements, samePrefix) {
		return ""
	}
	return p
}

// prepareForLaterFaults prepares a cluster that has not been started for the faults of later
// rounds. A power loss, for example, needs a disk of its own.
func (r *Rounds) prepareForLaterFaults(p preparedJob, c harness.Cluster) {
	if r == nil || !r.series.Keep || r.series.Cluster() != nil {
		return
	}

	r.version = p.Options.Workload.Terms.Version
	if tracer, ok := c.(optional.PointCounter); ok {
		tracer.TriedBefore(r.Points)
	}

	for _, name := range r.Nemeses {
		n, err := engine.ComposeNemeses(name, p.Test.Dir, schedule.Timing{})
		if err != nil {
			continue
		}
		if a, ok := n.(harness.TargetAware); ok {
			a.Meet(p.Env.Store.Connect(p.Session))
		}
		_ = n.Check(c) // the round that has this nemesis gets the error
	}
}

// Reusable reports whether another round can follow on the same nodes. That also takes a round
// that was valid, and had no fault with lasting effects.
func (r *Rounds) Reusable() bool { return !r.series.Impaired() }

// Stop removes the cluster. The next round starts a new one.
func (r *Rounds) Stop(ctx context.Context) error { return r.series.Stop(ctx) }
