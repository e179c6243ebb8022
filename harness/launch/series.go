package launch

import (
	"context"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/optional"
	"cartwheel/harness/runner"
	"cartwheel/internal/secret"
	"cartwheel/nemesis/schedule"
	"cartwheel/workloads/kv"
	"cartwheel/workloads/together"
)

// A Series is the nodes of consecutive runs of a third-party store, see [runner.Series]. Containers
// that a run starts keep running until Stop, so all runs until then must have the same nodes and
// settings. It is not safe for concurrent use.
type Series struct {
	// Nemeses are those that any run may have. A new cluster is prepared for all of them.
	Nemeses []string
	// Points counts earlier faults by crash point. A new cluster prefers the least tried.
	Points map[string]int

	series     runner.Series
	version    string             // of the store in the running cluster
	placements []engine.Placement // of the runs on the running cluster
}

// idleGenerator is a generator that never has an operation. One that is done would end the faults
// too.
type idleGenerator struct{}

func (g idleGenerator) Next(harness.GenContext) (harness.Draw, harness.Generator) {
	return harness.Draw{State: harness.Pending}, g
}

func (g idleGenerator) Update(harness.GenContext, harness.Op) harness.Generator { return g }

// execute does a run on the running cluster, or else on a new one.
func (s *Series) execute(ctx context.Context, p preparedJob) (harness.Result, error) {
	o := &p.Options
	s.series.Keep, o.Series = !p.job.hasExternalNodes(), &s.series
	s.series.WriteOnce = together.Prefix(kv.Unique)
	p.SkipsValidReport = !p.job.AlwaysReport
	if p.job.NoLoad {
		p.Session.SkipsFirstWrite = true
		o.Workload.Generator = func(harness.Setup) harness.Generator { return idleGenerator{} }
	}

	if err := s.series.RestoreMembers(ctx); err != nil {
		p.Notef("the run gets new nodes, because the last change of members could not be undone: %v",
			secret.Error(err, p.Env.Secrets.Mask))
		if err := s.Stop(ctx); err != nil {
			return engine.NotStartedResult(err)
		}
	}

	defer func() { s.placements = append(s.placements, p.Test.Placement) }()
	if c := s.series.Cluster(); c != nil {
		o.Workload.Terms.Version = s.version
		p.Test.Placement = engine.NewPlacement(o.Workload.Terms.Prefix, s.placements[0].Network())
		return p.runOnCluster(ctx, c, nil)
	}

	s.placements = nil
	return p.execute(ctx)
}

// unlessUsed returns the placement, or none if the running cluster has keys with its prefix.
func (s *Series) unlessUsed(p engine.Placement) engine.Placement {
	samePrefix := func(earlier engine.Placement) bool { return earlier.Prefix() == p.Prefix() }
	if s != nil && s.series.Cluster() != nil && slices.ContainsFunc(s.placements, samePrefix) {
		return ""
	}
	return p
}

// prepareForLaterFaults prepares a cluster that has not been started for the faults of later
// runs. A power loss, for example, needs a disk of its own.
func (s *Series) prepareForLaterFaults(p preparedJob, c harness.Cluster) {
	if s == nil || !s.series.Keep || s.series.Cluster() != nil {
		return
	}

	s.version = p.Options.Workload.Terms.Version
	if tracer, ok := c.(optional.PointCounter); ok {
		tracer.TriedBefore(s.Points)
	}

	for _, name := range s.Nemeses {
		n, err := engine.ComposeNemeses(name, p.Test.Dir, schedule.Timing{})
		if err != nil {
			continue
		}
		if a, ok := n.(harness.TargetAware); ok {
			a.SetTarget(p.Store.Connect(p.Session))
		}
		_ = n.Check(c) // the run that has this nemesis gets the error
	}
}

// Reusable reports whether another run can follow on the same nodes. That also takes a run that
// was valid, and had no fault with lasting effects.
func (s *Series) Reusable() bool { return !s.series.Impaired() }

// RestoreMembers undoes the changes of members that the last run has left standing. The next run
// does that too, but takes new nodes if it fails.
func (s *Series) RestoreMembers(ctx context.Context) error { return s.series.RestoreMembers(ctx) }

// Stop removes the cluster. The next run starts a new one.
func (s *Series) Stop(ctx context.Context) error { return s.series.Stop(ctx) }
