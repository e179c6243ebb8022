package suite

import (
	"context"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
)

// Rounds runs tests of one store one after another, as a [runner.Series]. Containers that it starts
// for a third-party store keep running until Stop, so all rounds until then must have the same
// nodes and settings. Valid rounds get no report. It is not safe for concurrent use.
type Rounds struct {
	// Nemeses are those that any round may have. A new cluster is prepared for all of them.
	Nemeses []string
	// Points counts earlier faults by crash point. A new cluster prefers the least tried.
	Points map[string]int

	series launch.Series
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

// Run is like the function [Run].
func (r *Rounds) Run(ctx context.Context, k Config, limits Round, h Hooks) (harness.Result, error) {
	t, env, err := k.toTest(h)
	if err != nil {
		return engine.NotStartedResult(err)
	}

	r.series.Nemeses, r.series.Points = r.Nemeses, r.Points
	t.FaultsUntil, t.OpsUntil = limits.FaultsUntil, limits.OpsUntil
	env.Series, env.NoLoad, env.AlwaysReport = &r.series, limits.NoLoad, limits.AlwaysReport
	return launch.Run(ctx, t, env)
}

// Reusable reports whether another round can follow on the same nodes. That also takes a round
// that was valid, and had no fault with lasting effects.
func (r *Rounds) Reusable() bool { return r.series.Reusable() }

// Stop removes the cluster. The next round starts a new one.
func (r *Rounds) Stop(ctx context.Context) error { return r.series.Stop(ctx) }
