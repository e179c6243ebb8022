package scenarios_test

import (
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
)

// These tests and specs are run one by one. A line that a message must name ends with a comment.

var (
	simulated = suite.Config{Nodes: 3}
	onMock    = suite.Config{Target: "mock.yaml", NodesAt: os.Getenv("MOCK")}
)

func put(c *cluster) { c.Client("n1", "k").Put("milk") }

func spec(text string, k suite.Config, script func(SpecContext, *cluster), decorators ...any) bool {
	return It(text, append(decorators, Offset(1), func(ctx SpecContext) {
		scenario.Run(ctx, os.LookupEnv, k, func(c *cluster) { script(ctx, c) })
	})...)
}

func TestSimulated(t *testing.T) { scenario.Test(t, simulated, put) }

func TestMock(t *testing.T) { scenario.Test(t, onMock, put) }

func TestLateCall(t *testing.T) {
	scenario.Test(t, simulated, func(c *cluster) {
		put(c)
		t.Cleanup(func() { c.Client("n1", "k").Get() }) // late cleanup
	})
}

var _ = Describe("late call", Ordered, func() {
	var alice *scenario.Client
	BeforeAll(func(ctx SpecContext) {
		scenario.Run(ctx, os.LookupEnv, simulated, func(c *cluster) { put(c); alice = c.Client("n1", "k") })
	})
	It("reads", func() { Expect(alice.Get()).To(ConsistOf("milk")) }) // late spec
})

var _ = spec("repeated", simulated, func(_ SpecContext, c *cluster) { put(c) }, MustPassRepeatedly(3))

var _ = spec("labelled", simulated, func(ctx SpecContext, c *cluster) {
	put(c)
	c.Inject("power=all")()
	Eventually(ctx, read(c)).Should(ConsistOf("milk"))
}, Label("fast"))

// In its first attempt, each spec finds a violation and then ends in its own way.
var _ = DescribeTable("flaky store", FlakeAttempts(2),
	func(ctx SpecContext, end func(SpecContext)) {
		scenario.Run(ctx, os.LookupEnv, onMock, func(c *cluster) {
			if put(c); CurrentSpecReport().NumAttempts == 1 {
				c.Client("n1", "lost").Put("milk")
				c.Client("n1", "lost").Get()
				end(ctx)
			}
		})
	},
	Entry("returns", func(SpecContext) {}),
	Entry("panics", func(SpecContext) { panic("my own panic") }),
	Entry("times out", func(ctx SpecContext) { <-ctx.Done() }, NodeTimeout(5*time.Second)),
	Entry("skips", func(SpecContext) { Skip("the rest") }),
)

var _ = spec("skipping script", simulated, func(_ SpecContext, c *cluster) { put(c); Skip("the rest") })

var _ = spec("flaky script", simulated, func(_ SpecContext, c *cluster) {
	put(c)
	Expect(CurrentSpecReport().NumAttempts).To(Equal(2))
}, FlakeAttempts(2))

func TestUnmet(t *testing.T) {
	scenario.Test(t, onMock, func(c *cluster) {
		put(c)
		Expect(read(c)()).To(ConsistOf("eggs")) // unmet
	})
}

func TestNamedFault(t *testing.T) {
	k := onMock
	k.Nemesis = "./cut.sh"
	scenario.Test(t, k, func(c *cluster) { put(c); c.Inject("./cut.sh", "n3") })
}

func TestUndescribedAnswer(t *testing.T) {
	scenario.Test(t, onMock, func(c *cluster) {
		put(c)
		heal := c.Inject("./cut.sh", "n3")
		Expect(c.Client("n3", "k").TryPut("queued")).To(Succeed())
		heal()
		Expect(read(c)()).To(ConsistOf("queued"))
	})
}

// sleepUnderFault says when the fault is active.
func sleepUnderFault(c *cluster) {
	put(c)
	c.Inject("./cut.sh", "n3")
	fmt.Println("the fault is active")
	time.Sleep(time.Hour) // sleep
}

func TestSleep(t *testing.T) { scenario.Test(t, onMock, sleepUnderFault) }

func TestSleepSuccessor(*testing.T) {}

var _ = spec("sleeps", onMock, func(_ SpecContext, c *cluster) { sleepUnderFault(c) })

var _ = Describe("timeout", func() {
	spec("of a sleep", onMock, func(_ SpecContext, c *cluster) { sleepUnderFault(c) },
		SpecTimeout(5*time.Second), GracePeriod(time.Millisecond))
	spec("of a wait", onMock, func(ctx SpecContext, c *cluster) { put(c); Eventually(ctx, c.Nodes).Should(BeEmpty()) },
		NodeTimeout(2*time.Second))
	spec("in simulation", simulated, func(ctx SpecContext, c *cluster) { put(c); <-ctx.Done(); <-make(chan bool) },
		SpecTimeout(2*time.Second))
	spec("is followed", simulated, func(_ SpecContext, c *cluster) { put(c) })
})

var _ = Describe("stopped clock", func() {
	spec("by a mutex", simulated, func(_ SpecContext, c *cluster) {
		var mu sync.Mutex
		mu.Lock()
		c.Concurrently(func() { put(c); mu.Unlock() }, func() {
			mu.Lock() // mutex
		})
	})
	spec("is followed", simulated, func(_ SpecContext, c *cluster) { put(c) })
})

// The first two specs leave a goroutine behind, whose expectation fails during the third.
var _ = Describe("left behind", Ordered, ContinueOnFailure, func() {
	resume := make(chan bool)
	var failing sync.WaitGroup
	failLater := func(matcher OmegaMatcher) {
		defer failing.Done()
		<-resume // forgotten
		Expect("earlier spec").To(matcher)
	}

	spec("by a time limit", onMock, func(_ SpecContext, c *cluster) { put(c); failing.Add(1); failLater(BeEmpty()) },
		SpecTimeout(3*time.Second))
	spec("by its script", onMock, func(_ SpecContext, c *cluster) { put(c); failing.Add(1); go failLater(BeTrue()) })
	spec("is followed", onMock, func(_ SpecContext, c *cluster) { put(c); close(resume); failing.Wait() })
})

func TestErrorInScript(t *testing.T) {
	scenario.Test(t, simulated, func(c *cluster) { put(c); t.Error("want eggs") })
}

// Only Ginkgo is told about these failures.
var _ = Describe("own goroutine", Ordered, ContinueOnFailure, func() {
	start := func(body func()) *sync.WaitGroup {
		var running sync.WaitGroup
		running.Go(func() { defer GinkgoRecover(); body() })
		return &running
	}
	fail := func() {
		Fail("want eggs") // goroutine fails
	}
	after := func(wait time.Duration) func() { return func() { time.Sleep(wait); fail() } }

	spec("fails", onMock, func(_ SpecContext, c *cluster) { put(c); start(fail).Wait() })
	spec("fails in simulation", simulated, func(_ SpecContext, c *cluster) { put(c); start(fail).Wait() })
	spec("panics", simulated, func(_ SpecContext, c *cluster) { put(c); start(func() { panic("mine") }).Wait() })
	spec("fails after the script", simulated, func(_ SpecContext, c *cluster) { put(c); start(after(time.Second)) })
	spec("fails much later", simulated, func(_ SpecContext, c *cluster) { put(c); start(after(time.Minute)) })
	spec("passes", simulated, func(_ SpecContext, c *cluster) { start(func() { put(c) }).Wait() })
})
