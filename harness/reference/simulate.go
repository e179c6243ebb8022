package reference

import (
	"cmp"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/reference/sim/invariant"
)

// Simulate returns a function that makes a simulated cluster, and the target that connects to it.
// Use both for one run only.
func Simulate(tier sim.Options, o harness.StoreOptions) (func() (*sim.Cluster, error), harness.Target) {
	tier.Secure = true
	if cmp.Or(tier.Nodes, DefaultNodes) != ReleasedNodes {
		o.Release = ""
	}

	target := NewSeededTarget(sim.WriteIDSource(tier.Seed)).WithOptions(o)
	if tier.Wire.RoundArrivalsTo == 0 { // the monitor needs a total order of events
		m := invariant.New(Configure(o))
		tier.Watch = m.Watch
		target.SetMonitor(m.Flaws)
	}

	switch {
	case o.Release != "":
		tier.Watch = withSimStartHook(tier.Watch, func(s *sim.NodeEnv) error {
			return copyReleaseDisk(o.Release, s.ID, s.FS, s.Dir)
		})
	case o.GrowsFromOneNode:
		tier.Watch = withSimStartHook(tier.Watch, func(s *sim.NodeEnv) error { return bootstrapAlone(o, s) })
	}

	newCluster := func() (*sim.Cluster, error) { return sim.NewStore(tier, Configure(o)) }
	return newCluster, target
}

// withSimStartHook extends a watch so that do runs before each process of a simulated cluster
// starts.
func withSimStartHook(watch func(sim.Open) sim.Open, do func(*sim.NodeEnv) error) func(sim.Open) sim.Open {
	return func(open sim.Open) sim.Open {
		if watch != nil {
			open = watch(open)
		}
		return func(s sim.NodeEnv) (sim.Process, error) {
			if err := do(&s); err != nil {
				return nil, err
			}
			return open(s)
		}
	}
}

// bootstrapAlone makes the first member create a one-node cluster with one replica per key. All
// nodes then start with seeds instead of a member list.
func bootstrapAlone(o harness.StoreOptions, s *sim.NodeEnv) error {
	members := s.Members
	for _, m := range members {
		if m.ID != s.ID {
			s.Seeds = append(s.Seeds, m)
		}
	}

	s.Members = nil
	if _, err := s.FS.Stat(s.Dir); err == nil || len(members) == 0 || members[0].ID != s.ID {
		return nil
	}

	singleNode := *s
	singleNode.Members, singleNode.Seeds = members[:1], nil
	p, err := sim.Store(configureAlone(o))(singleNode)
	if err != nil {
		return err
	}
	return p.Close()
}
