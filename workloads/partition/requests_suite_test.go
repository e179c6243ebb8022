package partition_test

import (
	"os"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/nemesis"
	"cartwheel/workloads/spec"
	"cartwheel/workloads/spec/scenario"
)

// hop is how long a message takes on a slowed link. It is long enough to aim a fault between two
// messages, and too short for a timeout.
const hop = 60 * time.Millisecond

// slowDown delays the messages from one node to others by a hop.
func slowDown(c *scenario.Cluster, from harness.NodeID, to ...harness.NodeID) (heal func()) {
	f := harness.Fault{Kind: nemesis.PacketKind, Nodes: []harness.NodeID{from}, Shape: &harness.Shape{Delay: hop}}
	for _, n := range to {
		f.Links = append(f.Links, harness.Link{From: from, To: n})
	}
	return c.InjectFault(f)
}

// These specs aim at single requests, which takes the exact times of the simulation.
var _ = Describe("step by step,", simulated, func() {
	var q spec.Quorums
	BeforeEach(func() {
		q = spec.CurrentQuorums(os.LookupEnv)
		spec.Needs("1 < R < N and 1 < W < N", min(q.R, q.W) > 1 && max(q.R, q.W) < q.N)
	})

	It("fallback-order: the first reachable nodes take a write", handoff, limit, func(ctx SpecContext) {
		k := suite.Config{Suite: "fallback-order", Nodes: q.N + 3}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			owners, others := c.Owners("cart")
			alice, absent := c.Client(owners[0], "cart"), owners[1]

			By("killing an owner")
			c.Kill(absent)
			for _, n := range append(others, owners[0]) {
				awaitBelievedDown(alice.Via(n), absent)
			}

			By("finding the next node of the preference list, the only further one that coordinates")
			next := slices.DeleteFunc(others, func(n harness.NodeID) bool {
				alice.Via(n).Put("milk")
				return alice.Meta().Forwarded
			})
			Expect(next).To(HaveLen(1))

			By("writing and reading on that node in place of the owner")
			asksNextNode := ContainElement(And(HaveField("Node", next[0]), HaveField("For", absent)))
			alice.WithQuorum(q.N).Put("eggs")
			Expect(alice.Meta().Replies).To(asksNextNode)
			Expect(alice.WithQuorum(q.N).Get()).To(ConsistOf("eggs"))
			Expect(alice.Meta().Replies).To(asksNextNode)
		})
	})

	It("cut-repair: a read fails if its blocking repair does", readRepair, limit, func(ctx SpecContext) {
		k := suite.Config{
			Suite: "cut-repair", Nodes: q.N, Quorum: "strict", Repair: "blocking",
			NoAntiEntropy: true, HintBytes: noHints,
		}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			alice, rest := c.Client("n1", "cart"), c.Nodes()[1:]

			By("writing to one replica alone")
			heal := c.Partition("n1")
			time.Sleep(recoveryLimit) // n1 must give up on the others
			alice.WithQuorum(1).Put("milk")
			heal()
			Eventually(c.Client("n1", "order").WithQuorum(q.N).Get).Should(BeEmpty())

			By("killing the other replicas after they have answered a read, and before its repair")
			slowDown(c, "n1", rest...)
			c.Concurrently(func() {
				Expect(alice.Get()).Error().To(MatchError(ContainSubstring("too few owners")))
			}, func() {
				time.Sleep(hop * 3 / 2)
				c.Kill(rest...)
			})
		})
	})

	It("lost-reply: a write whose reply is lost is not sent again", quorums, limit, func(ctx SpecContext) {
		k := suite.Config{Suite: "lost-reply", Nodes: q.N + 1, Quorum: "strict", Cluster: "sim-grpc"}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			owners, others := c.Owners("cart")
			alice := c.Client(others[0], "cart")

			By("writing through a node that forwards the write")
			alice.WithQuorum(q.N).Put("eggs")
			coordinator := alice.Meta().Coordinator
			replicas := slices.DeleteFunc(owners, func(n harness.NodeID) bool { return n == coordinator })

			By("killing the coordinator after it has sent the next write to the replicas")
			for _, n := range replicas {
				slowDown(c, n, coordinator)
			}
			c.Concurrently(func() {
				Expect(alice.TryPut("milk")).NotTo(Succeed())
			}, func() {
				time.Sleep(hop * 2 / 3)
				c.Kill(coordinator)
			})

			By("finding that the write has taken effect")
			Eventually(c.Client(replicas[0], "cart").Copy).Should(ConsistOf("milk"))
		})
	})

	It("reconnect: connections return soon after a long outage", recovery, limit, func(ctx SpecContext) {
		k := suite.Config{Suite: "reconnect", Nodes: q.N, Quorum: "strict", Cluster: "sim-grpc", Settings: "partitions=4"}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			By("writing at the start of a long partition")
			heal := c.Partition("n2")
			c.Client("n1", "cart").Put("milk")
			time.Sleep(longOutage)

			By("reading from all replicas through every node, soon after healing")
			heal()
			Eventually(func(g Gomega) {
				for _, n := range c.Nodes() {
					g.Expect(c.Client(n, "cart").WithQuorum(q.N).Get()).To(ConsistOf("milk"))
				}
			}, recoveryLimit/2).Should(Succeed())
		})
	})
})
