package scenario_test

//cartwheel:test slow

import (
	"context"
	"errors"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
)

// The forms are those of "Making Asynchronous Assertions" in Gomega's manual.
func TestEveryFormOfEventuallyPassesInVirtualTime(t *testing.T) {
	ctx := t.Context()
	simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		alice := c.Client("n1", "k")
		alice.Put("milk")
		milk := ConsistOf("milk")

		// Each of these must wait, because its first attempt fails.
		late := func() func() ([]string, error) {
			due := time.Now().Add(time.Second)
			return func() ([]string, error) {
				if time.Now().Before(due) {
					return nil, errors.New("too early")
				}
				return alice.Get()
			}
		}
		Eventually(ctx, late()).Should(milk)
		Eventually(late(), ctx).Should(milk)
		Eventually(late(), "5s", 0.1, ctx).ShouldNot(BeEmpty())
		Eventually(late()).WithContext(ctx).Within(time.Minute).ProbeEvery(time.Second).MustPassRepeatedly(3).To(milk)
		EventuallyWithOffset(0, ctx, late()).WithTimeout(time.Minute).WithPolling(time.Second).NotTo(BeEmpty())

		read := late()
		Eventually(func(g Gomega, _ context.Context, want ...string) {
			g.Expect(read()).To(ConsistOf(want))
			g.Consistently(ctx, alice.Get).Should(milk)
		}).WithContext(ctx).WithArguments("milk").Should(Succeed())

		closed := make(chan bool)
		time.AfterFunc(time.Second, func() { close(closed) })
		Consistently(ctx, closed).ShouldNot(Receive())
		Eventually(ctx, closed).Should(BeClosed())

		Consistently(func() bool { StopTrying("enough").Successfully().Now(); return false }, ctx).Should(BeTrue())
	})
}

func TestContextOfASimulatedScriptCanBeCanceledAfterIt(t *testing.T) {
	outer := t.Context()
	simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		alice := c.Client("n1", "k")
		alice.Put("milk")

		ctx, cancel := context.WithTimeout(outer, 30*time.Minute)
		t.Cleanup(cancel)
		Eventually(ctx, alice.Get).Should(ConsistOf("milk"))
	})
}

func TestEventuallyWaitsAsLongAsItsLimitSays(t *testing.T) {
	ctx := t.Context()
	never := func() bool { return false }
	within := func(limit time.Duration, wait func(context.Context)) func() {
		return func() {
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			wait(ctx)
		}
	}
	wait := func(ctx context.Context) { Eventually(ctx, never).Should(BeTrue()) }
	earlier, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()

	simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		c.Client("n1", "k").Put("milk")
		for _, test := range []struct {
			want time.Duration
			says string
			wait func()
		}{
			{time.Minute, "Timed out", func() { wait(ctx) }},
			{5 * time.Second, "deadline exceeded", within(5*time.Second, wait)},
			{70 * time.Second, "deadline exceeded", within(70*time.Second, wait)},
			{5 * time.Minute, "Timed out", func() { wait(earlier) }},
			{2 * time.Second, "Timed out", func() { Eventually(ctx, never, "2s").Should(BeTrue()) }},
			{0, "no more", func() { Eventually(ctx, func() error { return StopTrying("no more") }).Should(Succeed()) }},
			{3 * time.Second, "try again", func() {
				Eventually(func() error { return TryAgainAfter(time.Hour) }, "3s", ctx).Should(Succeed())
			}},
			{time.Second, "try again", func() {
				Eventually(func() error { return TryAgainAfter(0) }, "1s").Should(Succeed())
			}},
			{time.Second, "Timed out", func() { Eventually(never, "1s").WithPolling(0).Should(BeTrue()) }},
			{time.Second, "Timed out", func() { Eventually(make(chan bool), "1s", "0s").Should(Receive()) }},
			{4 * time.Second, "context canceled", within(4*time.Second, func(ctx context.Context) {
				Eventually(ctx, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }).Should(Succeed())
			})},
			{time.Second, "Timed out", func() { SetDefaultEventuallyTimeout(time.Second); wait(ctx) }},
		} {
			began := time.Now()
			Expect(InterceptGomegaFailure(test.wait)).To(MatchError(ContainSubstring(test.says)))
			Expect(time.Since(began).Round(time.Second)).To(Equal(test.want), test.says)
		}
	})
}

func TestSuitesOwnDefaultTimeoutApplies(t *testing.T) {
	SetDefaultEventuallyTimeout(3 * time.Second)
	defer SetDefaultEventuallyTimeout(time.Second)

	simulate(t, suite.Config{Nodes: 3}, func(c *scenario.Cluster) {
		c.Client("n1", "k").Put("milk")
		failures := InterceptGomegaFailures(func() { Eventually(c.Nodes).Should(BeEmpty()) })
		Expect(failures).To(ConsistOf(HavePrefix("Timed out after 3.000s")))
	})
}
