package target

import (
	"cmp"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/sim"
	"cartwheel/harness/cluster/sim/monitor"
	"cartwheel/harness/target/cartwheel"
)

// OwnName is the name of this repository's own store.
const OwnName = "cartwheel"

// Own returns the store of this repository.
func Own() Store {
	return Store{
		Name:  OwnName,
		Doc:   "the store of this repository, after the Dynamo paper",
		Nodes: 5, Least: cartwheel.Replicas, Copies: cartwheel.Replicas,
		Pods: &Pods{Image: docker.StoreImage, Options: func(r Run) docker.Options {
			return docker.Options{
				Command: cartwheel.Command(r.Store), Join: cartwheel.Join(r.Store),
				Port: cartwheel.Port, AdminPort: cartwheel.AdminPort,
				ClockFile: cartwheel.ClockFile, Env: []string{cartwheel.ClockEnv},
				Wall: cartwheel.Wall,
			}
		}},
		Simulate: func(tier sim.Options, o harness.StoreOptions) (func() (*sim.Cluster, error),
			harness.Target,
		) {
			if tier.Secure = true; cmp.Or(tier.Nodes, 5) != cartwheel.ReleasedNodes {
				o.Release = ""
			}
			reached := cartwheel.Seeded(sim.Names(tier.Seed)).On(o)
			if tier.Wire.Round == 0 { // a monitor needs events in one order
				m := monitor.New(cartwheel.Configure(o))
				tier.Watch = m.Watch
				reached.Monitored(m.Flaws)
			}
			if o.Release != "" {
				tier.Watch = upgrade(o.Release, tier.Watch)
			}
			fresh := func() (*sim.Cluster, error) {
				return sim.NewStore(tier, cartwheel.Configure(o))
			}
			return fresh, reached
		},
		Connect: func(r Run) harness.Target { return cartwheel.New().On(r.Store) },
	}
}

// upgrade lets the first members of a simulated cluster begin on the disks of a release.
func upgrade(release string, watch func(sim.Open) sim.Open) func(sim.Open) sim.Open {
	return func(open sim.Open) sim.Open {
		if watch != nil {
			open = watch(open)
		}
		return func(s sim.Seams) (sim.Process, error) {
			if err := cartwheel.Inherit(release, s.ID, s.FS, s.Dir); err != nil {
				return nil, err
			}
			return open(s)
		}
	}
}
