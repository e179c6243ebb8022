package kv_test

import "cartwheel/harness/suite"

// diskTrials are the runs with power loss and damaged files.
//
// Redis runs as a single node, because Sentinel may promote a lagging replica even if the primary
// has synced.
var diskTrials = []trial{
	{"Redis with appendfsync always survives power loss", "", suite.Config{
		Suite: "redis-power-always", Target: "redis", Settings: "appendfsync=always",
		Workload: "set", Nemesis: "power=all", Nodes: 1,
	}},
	{"PostgreSQL with fsync=on survives power loss", "", suite.Config{
		Suite: "postgres-power-on", Target: "postgres", Settings: "fsync=on", Workload: "set",
		Nemesis: "power", Rate: 50,
	}},
	{"etcd stays linearizable under power loss", "", suite.Config{
		Suite: "etcd-power", Target: "etcd", Workload: "cas-register", Nemesis: "power",
	}},
	{"the reference store keeps carts under power loss", "", suite.Config{
		Suite: "cart-power", Target: "cartwheel", Nemesis: "power",
	}},
	{"the reference store keeps carts under power loss and flipped bits", "", suite.Config{
		Suite: "cart-power-rotten", Target: "cartwheel",
		Nemesis: "power=one+all,disk=rotten+rotting",
	}},
}
