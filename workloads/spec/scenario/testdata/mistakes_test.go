package scenarios_test

import (
	"os"
	"sync"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
)

// Each spec must fail at the line of its entry. Its text is the verdict and a part of the message.
var _ = DescribeTable("script",
	func(ctx SpecContext, script func(*cluster)) {
		scenario.Run(ctx, os.LookupEnv, suite.Config{Nodes: 3}, func(c *cluster) {
			c.Client("n1", "k").Put("milk")
			script(c)
		})
	},
	Entry("invalid: to consist of", func(c *cluster) { Expect(c.Client("n1", "k").Get()).To(ConsistOf("eggs")) }),
	Entry("invalid: my own check", func(*cluster) { Fail("my own check") }),
	Entry("invalid: has logged it", func(c *cluster) { c.Watch("opened node")() }),
	Entry("invalid: to be true", func(c *cluster) { twice(func() { Expect(false).To(BeTrue()) }) }),
	Entry("unknown: use ConsistOf", func(c *cluster) { Expect(c.Client("n1", "k").Get()).To(Equal("milk")) }),
	Entry("unknown: stopped it", func(c *cluster) { c.Kill("n2"); Expect(c.Client("n2", "k").Get()).To(BeEmpty()) }),
	Entry("unknown: cut it off", func(c *cluster) { c.Partition("n2"); c.Client("n2", "k").Put("eggs") }),
	Entry(`unknown: no node "n9"`, func(c *cluster) { c.Kill("n9") }),
	Entry("unknown: index out of range", func(c *cluster) { c.Kill(c.Nodes()[9]) }),
	Entry("unknown: out of range [8]", func(c *cluster) { c.During(func() {}, func() { c.Kill(c.Nodes()[8]) }) }),
	Entry("unknown: a sequence of 3", func(c *cluster) { c.Inject("kill=rolling") }),
	Entry("unknown: heal f1 first", func(c *cluster) { c.Inject("clock=bump"); c.Inject("clock=bump") }),
	Entry("unknown: cannot do scan", func(c *cluster) { c.Keys("n1", "k") }),
	Entry("unknown: cannot log", func(c *cluster) { c.Kill("n2"); c.Watch("opened node", "n2")() }),
	Entry("unknown: role hint-holder", func(c *cluster) { c.Inject("kill=hint-holder") }),
	Entry("unknown: matcher requires", func(c *cluster) { Expect(c.Nodes()).To(ContainSubstring("n1")) }),
	Entry("unknown: has signature", func(c *cluster) { Eventually(c.Client("n1", "k").TryPut).Should(Succeed()) }),
	Entry("unknown: same instant", func(c *cluster) { twice(func() { c.Client("n1", "k").Get() }) }),
)

// These specs fail at the call of Run.
var _ = DescribeTable("settings",
	func(ctx SpecContext, k suite.Config) {
		scenario.Run(ctx, os.LookupEnv, k, func(c *cluster) { c.Client("n1", "k").Put("milk") })
	},
	Entry("unknown: Nemesis names membership", suite.Config{Nemesis: "membership=join"}),
	Entry(": remove Rate", suite.Config{Rate: 10}),
	Entry(": only the reference store can be simulated", suite.Config{Target: "etcd", Cluster: "sim"}),
	Entry("unknown: missing.yaml", suite.Config{Target: "missing.yaml"}), // and is not skipped
)

func TestFatal(t *testing.T) {
	scenario.Test(t, suite.Config{Nodes: 3}, func(*cluster) { t.Fatal("my own check") })
}

func TestGoroutine(t *testing.T) {
	scenario.Test(t, suite.Config{Nodes: 3}, func(c *cluster) { twice(func() { c.Client("n1", "k").Put("milk") }) })
}

type cluster = scenario.Cluster

func twice(f func()) {
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			defer GinkgoRecover()
			f()
		})
	}
	both.Wait()
}
