package target

import (
	"cmp"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/reference/cartwheel"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/reference/sim/monitor"
)

// OwnName is the name of the reference store.
const OwnName = "cartwheel"

// Own returns the reference store.
func Own() Store {
	return Store{
		Name:   OwnName,
		Doc:    "the store of this repository, after the Dynamo paper",
		Nodes:  5,
		Least:  cartwheel.Replicas,
		Copies: cartwheel.Replicas,
		Pods: &Pods{
			Image: docker.StoreImage,
			Options: func(r Run) docker.Options {
				return docker.Options{
					Command:   cartwheel.Command(r.Store),
					Join:      cartwheel.Join(r.Store),
					Port:      cartwheel.Port,
					AdminPort: cartwheel.AdminPort,
					ClockFile: cartwheel.ClockFile,
					Wall:      cartwheel.Wall,
				}
			},
		},
		Simulate: func(tier sim.Options, o harness.StoreOptions) (func() (*sim.Cluster, error), harness.Target) {
			if tier.Secure = true; cmp.Or(tier.Nodes, 5) != cartwheel.ReleasedNodes {
				o.Release = ""
			}

			reached := cartwheel.Seeded(sim.Names(tier.Seed)).On(o)
			if tier.Wire.Round == 0 { // the monitor needs a total order of events
				m := monitor.New(cartwheel.Configure(o))
				tier.Watch = m.Watch
				reached.Monitored(m.Flaws)
			}

			switch {
			case o.Release != "":
				tier.Watch = withSimStartHook(tier.Watch, func(s *sim.Seams) error {
					return cartwheel.Inherit(o.Release, s.ID, s.FS, s.Dir)
				})
			case o.Grown:
				tier.Watch = withSimStartHook(tier.Watch, func(s *sim.Seams) error { return bootstrapAlone(o, s) })
			}

			newCluster := func() (*sim.Cluster, error) { return sim.NewStore(tier, cartwheel.Configure(o)) }
			return newCluster, reached
		},
		Connect: func(r Run) harness.Target { return cartwheel.New().On(r.Store) },
	}
}

// withSimStartHook extends a watch so that do runs before each process of a simulated cluster
// starts.
func withSimStartHook(watch func(sim.Open) sim.Open, do func(*sim.Seams) error) func(sim.Open) sim.Open {
	return func(open sim.Open) sim.Open {
		if watch != nil {
			open = watch(open)
		}
		return func(s sim.Seams) (sim.Process, error) {
			if err := do(&s); err != nil {
				return nil, err
			}
			return open(s)
		}
	}
}

// bootstrapAlone makes the first member create a one-node cluster with one replica per key. All
// nodes then start with seeds instead of a member list.
func bootstrapAlone(o harness.StoreOptions, s *sim.Seams) error {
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
	p, err := sim.Store(cartwheel.Alone(o))(singleNode)
	if err != nil {
		return err
	}
	return p.Close()
}
