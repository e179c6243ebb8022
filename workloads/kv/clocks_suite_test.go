package kv_test

import "cartwheel/harness/suite"

// clockTrials are the controls which show that clock faults are fair: etcd does not order writes by
// time.
var clockTrials = []trial{
	{"etcd stays linearizable under clock skew", "", suite.Config{
		Suite: "etcd-clock", Target: "etcd", Workload: "cas-register", Nemesis: "clock",
	}},
	{"etcd stays linearizable when skewed nodes are paused and killed", "", suite.Config{
		Suite: "etcd-clock-kill", Target: "etcd", Workload: "cas-register",
		Nemesis: "clock,pause,kill",
	}},
}
