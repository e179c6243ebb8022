package kv_test

import (
	"os"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
)

// ownEtcd is a target file with additional commands, and a hook that does nothing.
const ownEtcd = "testdata/etcd-leader.yaml"

// operationTrials are the runs with hooks, scripts, membership changes and upgrades.
var operationTrials = []trial{
	{
		"etcd stays linearizable under compaction, defragmentation and kills of its leader",
		"",
		suite.Config{
			Suite: "etcd-hooks", Target: "etcd", Workload: "cas-register",
			Nemesis: "operator=compact+defrag,kill=leader",
		},
	},
	{
		"etcd stays linearizable when a command names its leader, and a script starves it",
		"",
		suite.Config{
			Suite: "etcd-script", Target: ownEtcd, Workload: "cas-register",
			Nemesis: "kill=leader,../../docs/examples/fault.sh",
		},
	},
	{"etcd stays linearizable when members join, leave and are replaced", "", suite.Config{
		Suite: "etcd-membership", Target: "etcd", Workload: "cas-register",
		Nemesis: "membership", Time: 90 * time.Second, // enough for three changes
	}},
	{"etcd stays linearizable when members change during partitions", "", suite.Config{
		Suite: "etcd-membership-partition", Target: "etcd", Workload: "cas-register",
		Nemesis: "partition,membership", Time: 95 * time.Second,
	}},
	{
		"etcd stays linearizable when learners are promoted, and members remove themselves",
		"",
		suite.Config{
			Suite: "etcd-learners", Target: ownEtcd, Workload: "cas-register",
			Nemesis: "kill=one,membership", Time: time.Minute,
		},
	},
	{"etcd stays linearizable during an upgrade from 3.4 to 3.5", "", suite.Config{
		Suite: "etcd-upgrade", Target: "etcd:3.5.21", UpgradeFrom: "3.4", Workload: "cas-register",
		Nemesis: "partition,pause",
	}},
	{"the reference store keeps carts during an upgrade from 83c09d4", "", suite.Config{
		Suite: "upgrade-83c09d4", Target: "cartwheel", UpgradeFrom: "83c09d4",
		Nemesis: "partition", Time: time.Minute,
	}},
	{"the reference store keeps carts during an upgrade from a5945cc", "", suite.Config{
		Suite: "upgrade-a5945cc", Target: "cartwheel", UpgradeFrom: "a5945cc",
		Nemesis: "partition", Time: time.Minute,
	}},
}

func selectsEtcd() bool {
	stores := os.Getenv("STORES")
	return stores == "" || slices.Contains(strings.Split(stores, ","), "etcd")
}

var _ = Describe("faults that do nothing", Label("stores"), func() {
	if !selectsEtcd() {
		return
	}
	It("make a run unknown", limit, func(ctx SpecContext) {
		res := spec.Run(ctx, os.LookupEnv, suite.Config{
			Suite: "etcd-idle", Target: ownEtcd, Nemesis: "operator=idle,/usr/bin/true", Control: true,
		})
		Expect(res.Verdict).To(Equal(harness.Unknown), spec.Describe(res))
		Expect(res.Reasons).To(ContainElements(ContainSubstring("it had no effect"),
			ContainSubstring("must exit with 1 without the fault")), spec.Describe(res))
	})
})
