package sim

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
)

// inStoreBubble runs a test on three started nodes of the reference store, with both transports.
// The clients are connected to n1.
func inStoreBubble(t *testing.T, f func(t *testing.T, c *Cluster, kv *client.Client, admin *client.Admin)) {
	t.Helper()
	for _, real := range []bool{false, true} {
		t.Run(fmt.Sprint("gRPC ", real), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				bufferWrites := func(c *node.Config) { c.ObjectBuffer = true }
				c, err := NewStore(Options{Seed: 1, Nodes: 3, GRPC: real}, bufferWrites)
				must(t, err)
				must(t, c.Start(t.Context()))
				defer func() { must(t, c.Stop(context.Background())) }()

				conn, err := c.Conn(0, "n1")
				must(t, err)
				time.Sleep(3 * time.Second)
				f(t, c, client.New(conn, client.Options{Rand: WriteIDSource(0)}), client.NewAdmin(conn))
			})
		})
	}
}

// A node whose timers kept running would probe its peers in vain, and believe that they are down.
func TestPausedNodeRunsNoProbes(t *testing.T) {
	inStoreBubble(t, func(t *testing.T, c *Cluster, _ *client.Client, admin *client.Admin) {
		must(t, c.Pause(t.Context(), "n1"))
		time.Sleep(time.Minute)
		must(t, c.Resume(t.Context(), "n1"))
		time.Sleep(5 * time.Second)

		st, err := admin.Status(t.Context())
		must(t, err)
		if stalls, downs := st.Counters["detector_stalls"], st.Counters["detector_downs"]; stalls != 1 || downs != 0 {
			t.Errorf("n1 noticed %d stalls and %d peers going down, want 1 and 0", stalls, downs)
		}
	})
}

// The timer that syncs buffered writes has no effect during a pause, so a power loss undoes them.
func TestPausedNodeSyncsNothing(t *testing.T) {
	inStoreBubble(t, func(t *testing.T, c *Cluster, kv *client.Client, admin *client.Admin) {
		ctx := t.Context()
		_, err := kv.Put(ctx, "cart", []byte("milk"), nil, store.WriteOptions{W: 3, Durability: store.DurabilityNone})
		must(t, err)

		must(t, c.Pause(ctx, "n1"))
		time.Sleep(time.Minute)
		for _, n := range []harness.NodeID{"n1", "n2", "n3"} { // the others must not repair n1
			must(t, c.Kill(ctx, n))
		}
		must(t, c.Restart(ctx, "n1"))
		time.Sleep(5 * time.Second)

		if got, err := admin.ReadReplica(ctx, "cart"); err != nil || len(got.Siblings) > 0 {
			t.Errorf("n1 has %d versions, %v; want none", len(got.Siblings), err)
		}
	})
}
