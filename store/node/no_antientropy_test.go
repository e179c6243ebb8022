package node_test

import (
	"context"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/node"
)

// Without anti-entropy, hints are still delivered and nodes still report when they have settled.
// Replicas for which no hint was kept stay different.
func TestWithoutAntiEntropyOnlyHintsAndReadsRepair(t *testing.T) {
	configure := func(c *node.Config) { c.RepairInterval = -1 }
	withConfiguredCluster(t, configure, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		key, list := c.keyLedBy("n1")
		lost, last := list[1], list[2]
		earlier := c.snapshot(lost)
		c.net.partition([]store.NodeID{last}, append([]store.NodeID{list[0], lost}, list[3:]...))
		if _, err := c.client(list[0]).Put(ctx, key, []byte("v"), nil, store.WriteOptions{}); err != nil {
			t.Fatal(err)
		}

		time.Sleep(5 * time.Second)
		c.net.partition()
		c.waitUntilSettled()
		if got := c.agreedState(key); len(got.Siblings) != 1 {
			t.Errorf("after the hint was delivered: %+v; want one sibling", got)
		}

		c.stop(lost) // and roll its disk back, which it does not notice
		c.disks[lost] = earlier
		c.start(lost)
		time.Sleep(time.Minute)
		if got, err := c.admin(lost).ReadReplica(ctx, key); err != nil || len(got.Siblings) != 0 {
			t.Errorf("nobody read the key, yet the old disk holds %+v, %v", got, err)
		}
		if _, err := c.client(list[0]).Get(ctx, key, store.ReadOptions{}); err != nil {
			t.Fatal(err)
		}

		c.waitUntilSettled()
		if got := c.agreedState(key); len(got.Siblings) != 1 {
			t.Errorf("after a read: %+v, want one sibling", got)
		}

		for _, id := range five {
			st, err := c.admin(id).Status(ctx)
			if err != nil {
				t.Fatal(err)
			}
			if st.Counters["repair_rounds"] > 0 {
				t.Errorf("%s has compared with another", id)
			}
		}
	})
}
