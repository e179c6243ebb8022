package scenarios_test

import (
	"context"
	"fmt"
	"os"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"

	"cartwheel/workloads/spec/scenario"
)

// All of these specs pass. The decorators are those of "Decorator Reference" in Ginkgo's manual.
var _ = Describe("idioms", Label("idioms"), func() {
	putAndRead := func(ctx SpecContext, c *cluster) {
		put(c)
		Eventually(ctx, read(c)).Should(ConsistOf("milk"))
	}

	spec("of scheduling", simulated, putAndRead, Serial, SpecPriority(1), SemVerConstraint(">= 1.0.0"))
	spec("of limits", simulated, putAndRead, SpecTimeout(time.Hour), NodeTimeout(time.Hour), GracePeriod(time.Second))
	spec("of progress", simulated, putAndRead, PollProgressAfter(time.Millisecond), PollProgressInterval(time.Second))
	spec("pending", simulated, func(SpecContext, *cluster) { Fail("it has run") }, Pending)

	type key struct{}
	spec("around", simulated, func(ctx SpecContext, c *cluster) {
		put(c)
		Eventually(ctx, func(ctx SpecContext) any { return ctx.Value(key{}) }).Should(Equal("value"))
	}, AroundNode(func(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, "value") }))

	Describe("ordered", Ordered, ContinueOnFailure, func() {
		BeforeEach(func(ctx SpecContext) { scenario.Run(ctx, os.LookupEnv, simulated, put) }, OncePerOrdered)
		spec("first", simulated, putAndRead)
		spec("second", simulated, putAndRead)
	})

	spec("within the script", simulated, func(ctx SpecContext, c *cluster) {
		DeferCleanup(c.Partition("n3"))
		By("writing", func() { put(c) })
		AddReportEntry("nodes", c.Nodes())
		GinkgoWriter.Println("written")

		buffer := gbytes.NewBuffer()
		go func() {
			defer GinkgoRecover()
			values, err := read(c)()
			fmt.Fprint(buffer, values, err)
		}()
		Eventually(ctx, buffer).Should(gbytes.Say(`\[milk\] <nil>`))

		Eventually(func(g Gomega, ctx SpecContext) {
			g.Expect(ctx.SpecReport().LeafNodeText).To(Equal("within the script"))
		}).WithContext(ctx).Should(Succeed())
	})
})
