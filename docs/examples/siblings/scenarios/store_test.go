package scenarios_test

import (
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
	"os"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

func TestScenarios(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "scenarios")
}

var _ = DescribeTable("keeps the writes of both sides of a partition",
	func(ctx SpecContext, nodes int, settings string) {
		k := suite.Config{Target: "../cartwheel.yaml", Suite: "siblings", Nodes: nodes, Settings: settings}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			owners, others := c.Owners("cart")
			alice, bob := c.Client(owners[0], "cart"), c.Client(owners[1], "cart")

			By("writing on both sides of a partition")
			alicesSide := append(others[:len(others)/2], owners[0]) // one owner, and half of the other nodes
			heal := c.Partition(alicesSide...)
			alice.Put("milk")
			bob.Put("eggs")

			By("reading both siblings after healing")
			heal()
			Eventually(alice.Get).Should(ConsistOf("milk", "eggs"))

			By("reconciling them with one put")
			alice.Put("milk+eggs")
			Eventually(bob.Get).Should(ConsistOf("milk+eggs"))
		})
	},
	Entry("on three nodes, where Alice's node is alone", 3, "w=1"),
	Entry("on five nodes, where a fallback node completes her quorum", 5, "w=2"),
)

var _ = It("hands a write off to an owner that was down", func(ctx SpecContext) {
	k := suite.Config{Target: "../cartwheel.yaml", Suite: "hinted-handoff", Nodes: 4}
	scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
		owners, others := c.Owners("cart")
		fallback := c.Client(others[0], "cart")

		By("writing while an owner is down")
		restart := c.Kill(owners[2])
		c.Client(owners[0], "cart").Put("milk")
		Eventually(fallback.Copy).Should(ConsistOf("milk"))

		By("restarting it while only the fallback node can send it the write")
		resume := c.Pause(owners[0], owners[1])
		restart()
		Eventually(c.Client(owners[2], "cart").Copy).Should(ConsistOf("milk"))

		By("waiting until the fallback node has dropped its copy")
		resume()
		Eventually(fallback.Copy).Should(BeEmpty())
	})
})
