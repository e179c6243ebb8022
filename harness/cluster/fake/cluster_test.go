package fake_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/harness/cluster/fake"
)

// The conformance suite needs network traffic and disk writes, so the test generates them.
func TestClusterConformance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fake.New(5)
		ctx, cancel := context.WithCancel(t.Context())
		var nodes sync.WaitGroup
		defer nodes.Wait()
		defer cancel()
		nodes.Go(func() {
			for ctx.Err() == nil {
				for _, l := range clustertest.AllLinks(append(c.Nodes(), c.Spares()...)) {
					c.Send(l.From, l.To)
				}
				for _, n := range c.Nodes() {
					c.WriteToDisk(n)
				}
				time.Sleep(100 * time.Millisecond) // virtual time
			}
		})
		clustertest.Run(t, func() harness.Cluster { return c })
	})
}
