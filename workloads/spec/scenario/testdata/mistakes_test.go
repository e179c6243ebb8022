package scenarios_test

import (
	"os"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
)

// Each spec must fail at the line of its entry. Its text is the verdict and a part of the message.
var _ = DescribeTable("script", Label("mistakes"),
	func(ctx SpecContext, script func(*cluster)) {
		scenario.Run(ctx, os.LookupEnv, suite.Config{Nodes: 4, Settings: "partitions=8"}, func(c *cluster) {
			c.Client("n1", "k").Put("milk")
			script(c)
		})
	},
	Entry("invalid: to consist of", func(c *cluster) { Expect(c.Client("n1", "k").Get()).To(ConsistOf("eggs")) }),
	Entry("invalid: my own check", func(*cluster) { Fail("my own check") }),
	Entry("invalid: has logged it", func(c *cluster) { c.Watch("opened node")() }),
	Entry("invalid: to be true", func(c *cluster) { twice(func() { Expect(false).To(BeTrue()) }) }),
	Entry(`invalid: get of "k" at n1 returned ["milk-1"]`, func(c *cluster) { Expect(read(c)()).To(Equal("milk")) }),
	Entry("invalid: to be nil", func(c *cluster) { c.Client("n1", "k").Delete(); Eventually(read(c)).Should(BeNil()) }),
	Entry("invalid: got nil", func(c *cluster) { Expect(c.Client("n1", "k").TryPut("x")).To(MatchError("refused")) }),
	Entry("invalid: to be empty", func(c *cluster) { expectEmpty(c.Nodes()) }),
	Entry("invalid: to be false", func(c *cluster) { refusedAtStoppedNode(c); Expect(true).To(BeFalse()) }),
	Entry("invalid: to equal", func(c *cluster) { c.Concurrently(func() { select {} }, func() { Ω(1).To(Equal(2)) }) }),
	Entry("unknown: an error-type", func(c *cluster) { Eventually(read(c), "1s").Should(Succeed()) }),
	Entry("unknown: to compare", func(c *cluster) { Expect(c.Client("n1", "k").TryPut("x")).To(Equal(nil)) }),
	Entry("unknown: a boolean", func(c *cluster) { Eventually(func(g Gomega) { g.Ω(1).To(BeTrue()) }, 1).To(Succeed()) }),
	Entry("unknown: valid parsable duration", func(c *cluster) { Eventually(read(c), "soon").Should(BeEmpty()) }),
	Entry("unknown: already removed n2", func(c *cluster) { c.Leave("n2"); c.Leave("n2") }),
	Entry("unknown: undo f2 before f1", func(c *cluster) { _, undo := c.Join(); c.Join(); undo() }),
	Entry("unknown: stopped it", func(c *cluster) { c.Kill("n2"); Expect(c.Client("n2", "k").Get()).To(BeEmpty()) }),
	Entry("unknown: was not met", func(c *cluster) { wipe(c, c.Nodes()...); Expect(read(c)()).To(ConsistOf("milk")) }),
	Entry("invalid: was not met", func(c *cluster) { wipe(c, "n2", "n3"); Expect(c.Nodes()).To(BeEmpty()) }),
	Entry("unknown: cut it off", func(c *cluster) { c.Partition("n2"); c.Client("n2", "k").Put("eggs") }),
	Entry(`unknown: no node "n9"`, func(c *cluster) { c.Kill("n9") }),
	Entry("unknown: index out of range", func(c *cluster) { c.Kill(c.Nodes()[9]) }),
	Entry("unknown: out of range [8]", func(c *cluster) { c.During(func() {}, func() { c.Kill(c.Nodes()[8]) }) }),
	Entry("unknown: a sequence of 4", func(c *cluster) { c.Inject("kill=rolling") }),
	Entry("unknown: heal f1 first", func(c *cluster) { c.Inject("clock=bump"); c.Inject("clock=bump") }),
	Entry("unknown: cannot do scan", func(c *cluster) { c.Keys("n1", "k") }),
	Entry("unknown: at most 1024 bytes", func(c *cluster) { c.Client("n1", string(make([]byte, 1025))).Get() }),
	Entry("unknown: use TryPut", func(c *cluster) { c.Client("n1", "k").Put(string(make([]byte, 5<<20))) }),
	Entry("unknown: cannot log", func(c *cluster) { c.Kill("n2"); c.Watch("opened node", "n2")() }),
	Entry("unknown: role hint-holder", func(c *cluster) { c.Inject("kill=hint-holder") }),
	Entry("unknown: matcher requires", func(c *cluster) { Expect(c.Nodes()).To(ContainSubstring("n1")) }),
	Entry("unknown: has signature", func(c *cluster) { Eventually(c.Client("n1", "k").TryPut).Should(Succeed()) }),
	Entry("unknown: same instant", func(c *cluster) { twice(func() { c.Client("n1", "k").Get() }) }),
)

// These scripts are left behind, and the message names the line of the entry.
var _ = DescribeTable("blocked", Label("mistakes"),
	func(ctx SpecContext, script func(*cluster)) {
		scenario.Run(ctx, os.LookupEnv, suite.Config{Nodes: 3, Time: time.Second}, func(c *cluster) {
			c.Client("n1", "k").Put("milk")
			script(c)
		})
	},
	Entry("unknown: not ended within 1m1s", func(*cluster) { <-make(chan bool) }),
	Entry("unknown: raise Time", func(*cluster) { time.Sleep(time.Hour) }),
	Entry("unknown: without waiting for its goroutine", func(*cluster) { go func() { select {} }() }),
)

// These specs fail at the call of Run.
var _ = DescribeTable("settings", Label("mistakes"),
	func(ctx SpecContext, k suite.Config) {
		scenario.Run(ctx, os.LookupEnv, k, func(c *cluster) { c.Client("n1", "k").Put("milk") })
	},
	Entry("unknown: Nemesis names membership", suite.Config{Nemesis: "membership=join"}),
	Entry("unknown: names ./cut.sh", suite.Config{Target: "mock.yaml", NodesAt: onMock.NodesAt, Nemesis: "./cut.sh"}),
	Entry(": remove its setting for --rate", suite.Config{Rate: 10}),
	Entry(": only the reference store can be simulated", suite.Config{Target: "etcd", Cluster: "sim"}),
	Entry("unknown: missing.yaml", suite.Config{Target: "missing.yaml"}), // and is not skipped
)

func TestFatal(t *testing.T) {
	scenario.Test(t, suite.Config{Nodes: 3}, func(*cluster) { t.Fatal("my own check") })
}

type cluster = scenario.Cluster

func twice(f func()) {
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			f()
		})
	}
	both.Wait()
}

func read(c *cluster) func() ([]string, error) { return c.Client("n1", "k").Get }

func wipe(c *cluster, nodes ...harness.NodeID) { c.Inject("disk=wipe", nodes...)() }

func expectEmpty(list any) { ExpectWithOffset(1, list).To(BeEmpty()) }

func refusedAtStoppedNode(c *cluster) {
	c.Kill("n2")
	Expect(c.Client("n2", "k").Get()).Error().To(HaveOccurred())
}
