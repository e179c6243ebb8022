package partition_test

import (
	"fmt"
	"os"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
	"cartwheel/workloads/spec/scenario"
)

const (
	// longOutage is long enough for a backoff to grow, and for a short limit on age to pass.
	longOutage = 5 * time.Minute
	// recoveryLimit is a few rounds of probes, handoff and anti-entropy.
	recoveryLimit = 10 * time.Second
)

// These specs need many restarts or much time, which only the simulation has to spare.
var _ = Describe("step by step,", simulated, func() {
	var q spec.Quorums
	BeforeEach(func() {
		q = spec.CurrentQuorums(os.LookupEnv)
		spec.Needs("R < N and W < N", q.N > 2 && max(q.R, q.W) < q.N)
	})

	It("long-outage: hints outlast a long partition, and arrive soon after it", handoff, limit, func(ctx SpecContext) {
		k := suite.Config{Suite: "long-outage", Nodes: q.N + 1, NoAntiEntropy: true, Repair: "none"}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			owners, others := c.Owners("cart")
			alice, absent, heir := c.Client(owners[0], "cart"), owners[1], others[0]

			By("pausing the coordinator, which must still notice failures afterwards")
			resume := c.Pause(owners[0])
			time.Sleep(5 * time.Second)
			resume()

			By("writing at the start of a long partition")
			heal := c.Partition(absent)
			awaitBelievedDown(alice, absent)
			alice.Put("milk")
			time.Sleep(longOutage)

			By("finding the write on the owner soon after healing")
			heal()
			Eventually(c.Client(absent, "cart").Copy, recoveryLimit).Should(ConsistOf("milk"))
			Eventually(c.Client(absent, "cart").WithQuorum(q.N).Get, recoveryLimit).Should(ConsistOf("milk"))

			By("writing while that owner is cut off again, and the fallback node reaches only that owner")
			holders := slices.Delete(slices.Clone(owners), 1, 2)
			heal = c.Cut(scenario.Links{absent: holders[:1], heir: holders})
			awaitBelievedDown(alice, absent)
			time.Sleep(5 * time.Second) // the coordinator must also give up on the fallback node
			alice.Put("eggs")
			time.Sleep(time.Second) // the monitor requires a copy only of records from before a change

			By("removing that owner, which takes until the fallback node can copy the write")
			c.Concurrently(func() { c.Leave(absent) }, func() {
				time.Sleep(recoveryLimit)
				heal()
			})
			Eventually(c.Client(heir, "cart").Copy, recoveryLimit).Should(ConsistOf("eggs"))
		})
	})

	It("tombstones: a delete outlasts a long outage, and is then collected", deletes, limit, func(ctx SpecContext) {
		k := suite.Config{
			Suite: "tombstones", Nodes: q.N, Repair: "none", HintBytes: noHints,
			Settings: "partitions=4,tombstone-interval=2s",
		}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			alice := c.Client("n1", "cart")
			alice.WithQuorum(q.N).Put("milk")
			// This backs up n3. In the end it restores n3, and wipes n2.
			recoverFromBackup := c.Inject("disk=disaster", "n3", "n2")

			By("deleting a cart while an owner is dead for long")
			restart := c.Kill("n2")
			alice.Delete()
			time.Sleep(longOutage)

			By("finding it deleted there soon after the restart")
			restart()
			Eventually(c.Client("n2", "cart").Copy, recoveryLimit).Should(BeEmpty())

			By("finding it still deleted when an old backup returns after the tombstone is collected")
			time.Sleep(30 * time.Second)
			recoverFromBackup()
			time.Sleep(30 * time.Second)
			bob := c.Client("n2", "cart").WithQuorum(q.N)
			Eventually(bob.Get).Should(BeEmpty())

			By("writing it again")
			c.Client("n1", "cart").Put("eggs")
			Eventually(bob.Get).Should(ConsistOf("eggs"))
		})
	})

	It("long-vector: a value stays superseded after many actors have written", versioning, limit, func(ctx SpecContext) {
		k := suite.Config{Suite: "long-vector", Nodes: q.N, HintBytes: noHints, Settings: "partitions=4"}
		scenario.Run(ctx, os.LookupEnv, k, func(c *scenario.Cluster) {
			const actors = 70
			alice, writers := c.Client("n1", "cart"), []harness.NodeID{"n1", "n3"}
			alice.WithQuorum(q.N).Put("old")

			By("overwriting it after each of many restarts, while an owner is cut off")
			heal := c.Partition("n2")
			last := "old"
			for i := range actors {
				writer := writers[i%len(writers)]
				c.Kill(writer)()
				Eventually(alice.Via(writer).Get).Should(ContainElement(last)) // a small quorum may be behind
				last = fmt.Sprint("v", i)
				alice.Via(writer).Put(last)
			}

			By("finding only the last value on that owner after healing")
			heal()
			Eventually(c.Client("n2", "cart").Copy).Should(ConsistOf(last))

			By("superseding the siblings of many actors with one context")
			const siblings = 20
			for i := range siblings {
				c.Kill("n1")()
				c.Client("n1", "cart").Put(fmt.Sprint("s", i))
			}
			Eventually(alice.Get).Should(HaveLen(siblings + 1))
			alice.Put("merged")
			Expect(alice.WithQuorum(q.N).Get()).To(ConsistOf("merged"))
		})
	})
})
