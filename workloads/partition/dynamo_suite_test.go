package partition_test

import (
	"fmt"
	"os"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
	"cartwheel/workloads/spec/scenario"
)

// noHints is a limit on the size of hints that no hint meets.
const noHints = 1

// Dynamo repairs a replica in three ways, and each would hide a bug in the others. So these specs
// switch off all but the one that they are about.
var _ = Describe("step by step,", func() {
	var q spec.Quorums
	BeforeEach(func() {
		q = spec.CurrentQuorums(os.LookupEnv)
		spec.Needs("N > 2", q.N > 2)
	})

	It("siblings: both sides of a partition write, and a put reconciles them", versioning, limit, func(ctx SpecContext) {
		k := suite.Config{Suite: "siblings", Nodes: max(5, q.N+q.W)}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			owners, others := c.Owners("cart")
			alice, bob := c.Client(owners[0], "cart"), c.Client(owners[1], "cart")

			By("writing on both sides of a partition")
			alicesSide := append(others[1:], owners[0]) // one owner, and fallback nodes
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
	})

	It("hinted-handoff: a fallback node keeps a write for a paused owner", handoff, limit, func(ctx SpecContext) {
		// With W = N, the write cannot succeed without a fallback node.
		k := suite.Config{Suite: "hinted-handoff", Nodes: q.N + 1, W: q.N, NoAntiEntropy: true, Repair: "none"}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			owners, others := c.Owners("cart")
			alice, paused, fallback := c.Client(owners[0], "cart"), owners[1], others[0]

			By("pausing an owner")
			resume := c.Pause(paused)
			awaitBelievedDown(alice, paused)

			By("writing to a fallback node in its place")
			alice.Put("milk")
			Expect(alice.Meta().Replies).To(ContainElement(
				And(HaveField("Node", fallback), HaveField("For", paused), HaveField("State", "ok"))))

			By("waiting for the hint to reach the resumed owner")
			resume()
			Eventually(c.Client(paused, "cart").Copy).Should(ConsistOf("milk"))
		})
	})

	It("read-repair: reads alone restore a replica", readRepair, limit, func(ctx SpecContext) {
		spec.Needs("W < N", q.W < q.N)
		k := suite.Config{Suite: "read-repair", Nodes: q.N, NoAntiEntropy: true, HintBytes: noHints}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			owners, _ := c.Owners("cart")
			alice, stale := c.Client(owners[0], "cart"), c.Client(owners[1], "cart")

			By("writing while an owner is cut off")
			heal := c.Partition(owners[1])
			awaitBelievedDown(alice, owners[1])
			alice.Put("milk")

			By("finding its copy empty after healing")
			heal()
			Eventually(stale.Copy).Should(BeEmpty())

			By("reading the key until read repair has restored the copy")
			Eventually(func(g Gomega) {
				g.Expect(alice.Get()).To(ConsistOf("milk"))
				g.Expect(stale.Copy()).To(ConsistOf("milk"))
			}).Should(Succeed())
		})
	})

	It("anti-entropy: it alone brings writes and deletes to a replica", antiEntropy, limit, func(ctx SpecContext) {
		spec.Needs("W < N", q.W < q.N)
		k := suite.Config{Suite: "anti-entropy", Nodes: q.N, Repair: "none", HintBytes: noHints}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			cart, order := c.Client("n1", "cart"), c.Client("n1", "order")

			By("storing a cart")
			cart.Put("milk")
			Eventually(c.Client("n2", "cart").Copy).Should(ConsistOf("milk"))

			By("deleting the cart and writing an order while an owner is cut off")
			heal := c.Partition("n2")
			awaitBelievedDown(cart, "n2")
			cart.Delete()
			order.Put("paid")
			Eventually(c.Client("n2", "cart").Copy).Should(ConsistOf("milk"))

			By("waiting for anti-entropy to bring both changes to every owner")
			heal()
			for _, n := range c.Nodes() {
				Eventually(c.Client(n, "order").Copy).Should(ConsistOf("paid"))
				Eventually(c.Client(n, "cart").Copy).Should(BeEmpty())
			}
		})
	})

	It("strict-quorum: a minority refuses requests despite its fallback node", quorums, limit, func(ctx SpecContext) {
		spec.Needs("1 < R < N and 1 < W < N", min(q.R, q.W) > 1 && max(q.R, q.W) < q.N)
		k := suite.Config{Suite: "strict-quorum", Nodes: q.N + 1, Quorum: "strict"}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			owners, others := c.Owners("cart")
			minority, majority := c.Client(owners[0], "cart"), c.Client(owners[1], "cart")

			By("writing and reading on the side with most owners")
			heal := c.Partition(owners[0], others[0])
			majority.Put("milk")
			Eventually(majority.Get).Should(ConsistOf("milk"))

			By("being refused on the other side")
			Expect(minority.TryPut("eggs")).NotTo(Succeed())
			Expect(minority.Get()).Error().To(HaveOccurred())

			By("reading the majority's write there after healing")
			heal()
			Eventually(minority.Get).Should(ContainElement("milk"))
		})
	})

	It("two-outages: a majority serves a bulk load through two outages", antiEntropy, limit, func(ctx SpecContext) {
		spec.Needs("R < N and 1 < W < N", q.W > 1 && max(q.R, q.W) < q.N)
		// With few partitions and small batches, 200 keys count as much data.
		k := suite.Config{Suite: "two-outages", Nodes: q.N, Settings: "partitions=4,batch-keys=2"}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			const keys = 200

			By("loading many keys while n3 is cut off")
			heal := c.Partition("n3")
			awaitBelievedDown(c.Client("n1", "0"), "n3")
			for key := range keys {
				c.Client("n1", fmt.Sprint(key)).Put("milk")
			}

			By("cutting off n1 instead, and waiting for n3 to catch up")
			c.Partition("n1")
			heal()
			for key := range keys {
				Eventually(c.Client("n3", fmt.Sprint(key)).Copy).Should(ConsistOf("milk"))
			}

			By("reading every key from the majority")
			for key := range keys {
				Eventually(c.Client("n2", fmt.Sprint(key)).Get).Should(ConsistOf("milk"))
			}
		})
	})
})

// awaitBelievedDown reads until the client's node no longer sends requests to an owner. Until then,
// TCP would deliver a write after the fault, which would pass for a repair.
func awaitBelievedDown(c *scenario.Client, owner harness.NodeID) {
	Eventually(func() bool {
		_, _ = c.Get() // a failed read also reports whom it has asked
		return slices.Contains(c.Meta().Replies, harness.Reply{Node: owner, State: "skipped"})
	}).Should(BeTrue(), "the failure detector did not notice that %s is down", owner)
}
