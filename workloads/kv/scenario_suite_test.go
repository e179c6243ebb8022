package kv_test

import (
	"os"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
	"cartwheel/workloads/spec/scenario"
)

var _ = Describe("a scenario with a target file,", Label("stores"), func() {
	if !selectsEtcd() {
		return
	}

	It("etcd-scenario: only the majority of etcd accepts a write", limit, func(ctx SpecContext) {
		spec.Needs("CLUSTER=docker", spec.Current(os.LookupEnv).Cluster == "docker")
		scenario.Run(ctx, os.LookupEnv, suite.Config{Suite: "etcd-scenario", Target: ownEtcd}, func(c *scenario.Cluster) {
			minority, majority := c.Client("n1", "cart"), c.Client("n2", "cart")

			By("writing on both sides of a partition")
			heal := c.Partition("n1")
			majority.Put("milk")
			Expect(c.Client("n1", "order").TryPut("paid")).NotTo(Succeed())

			By("reading the majority's write after healing")
			heal()
			Eventually(minority.Get).Should(ConsistOf("milk"))
		})
	})
})
