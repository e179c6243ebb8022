package kv_test

import "cartwheel/harness/suite"

// deleteTrials are the runs with deletes, and those of Swift.
var deleteTrials = []trial{
	{"etcd keeps deleted keys deleted", "", suite.Config{
		Suite: "etcd-delete", Target: "etcd", Workload: "delete",
		Nemesis: "partition,pause,kill",
	}},
	{"Swift keeps writes and deletes with a long reclaim_age", "", suite.Config{
		Suite: "swift", Target: "swift", Workload: "delete", Nemesis: "partition,kill",
	}},
}
