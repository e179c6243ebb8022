package node_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/node"
	"cartwheel/store/storage"
)

// A delayedDisk delays writes while it is switched on.
type delayedDisk struct {
	storage.KV
	delay *atomic.Int64
}

func (d delayedDisk) Apply(b *storage.Batch, sync bool) error {
	time.Sleep(time.Duration(d.delay.Load()))
	return d.KV.Apply(b, sync)
}

// keysLedBy returns keys whose preference lists begin with a node.
func (c *cluster) keysLedBy(first store.NodeID, count int) (keys []store.Key) {
	for i := 0; len(keys) < count; i++ {
		key := store.Key(fmt.Sprintf("cart:%d", i))
		if c.layout.PreferenceList(c.layout.Partition(key))[0] == first {
			keys = append(keys, key)
		}
	}
	return keys
}

// While client requests are slow, hints and anti-entropy are throttled but still finish. Without
// client requests they are not throttled.
func TestBackgroundWorkIsThrottledWhileClientsAreSlow(t *testing.T) {
	var delay atomic.Int64
	change := func(c *node.Config) {
		c.Disk = func(kv storage.KV) storage.KV { return delayedDisk{kv, &delay} }
	}
	withConfiguredCluster(t, change, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		share := func(id store.NodeID) uint64 {
			st, err := c.admin(id).Status(ctx)
			if err != nil {
				t.Fatal(err)
			}
			return st.Counters["admission_slices_per_second"]
		}

		c.net.partition([]store.NodeID{"n5"}, []store.NodeID{"n1", "n2", "n3", "n4"})
		puts := func(count int) {
			for _, key := range c.keysLedBy("n1", count) {
				if _, err := c.client("n1").Put(ctx, key, []byte("milk"), nil, store.WriteOptions{}); err != nil {
					t.Fatal(err)
				}
			}
		}

		puts(50)
		before := share("n1")
		delay.Store(int64(100 * time.Millisecond))
		puts(50)
		if got := share("n1"); got > before/2 || got < admission.ShareMin {
			t.Errorf("a slow foreground leaves %d slices, a fast one %d, want half of that at most, and %d at least",
				got, before, admission.ShareMin)
		}

		c.net.partition()
		puts(50)
		delay.Store(0)
		c.waitUntilSettled()

		for _, id := range five {
			st, err := c.admin(id).Status(ctx)
			if err != nil || st.Hints > 0 {
				t.Errorf("%s holds %d hints, %v; want none", id, st.Hints, err)
			}
			if got := share(id); got != admission.ShareMax {
				t.Errorf("%s has %d slices with no foreground, want all %d", id, got, admission.ShareMax)
			}
		}

		st, err := c.admin("n1").Status(ctx)
		if err != nil || st.Counters["admission_cuts"] == 0 ||
			st.Counters["admission_granted_hint"]+st.Counters["admission_granted_repair"] == 0 {
			t.Errorf("n1 counts %v, %v; want a reduced share, and slices granted for hints or repair", st.Counters, err)
		}
	})
}

// A node with slow client requests throttles the data that other nodes deliver, even if those
// nodes are fast.
func TestSlowNodeThrottlesIncomingDeliveries(t *testing.T) {
	var delay atomic.Int64
	change := func(c *node.Config) {
		if c.ID == "n5" {
			c.Disk = func(kv storage.KV) storage.KV { return delayedDisk{kv, &delay} }
		}
	}

	withConfiguredCluster(t, change, func(t *testing.T, c *cluster) {
		puts := func(by store.NodeID, count int) {
			for _, key := range c.keysLedBy(by, count) {
				if _, err := c.client(by).Put(context.Background(), key, []byte("milk"), nil,
					store.WriteOptions{}); err != nil {
					t.Fatal(err)
				}
			}
		}

		c.net.partition([]store.NodeID{"n5"}, []store.NodeID{"n1", "n2", "n3", "n4"})
		for _, id := range five[:4] {
			puts(id, 100)
		}

		delay.Store(int64(100 * time.Millisecond))
		c.net.partition()
		puts("n5", 100)
		delay.Store(0)
		c.waitUntilSettled()

		count := func(id store.NodeID, name string) uint64 {
			st, err := c.admin(id).Status(context.Background())
			if err != nil || st.Hints > 0 {
				t.Errorf("%s holds %d hints, %v; want none", id, st.Hints, err)
			}
			return st.Counters["admission_"+name]
		}

		if arrived, waited := count("n5", "granted_arrival"), count("n5",
			"waited_arrival_microseconds"); arrived == 0 || waited == 0 {
			t.Errorf("n5 admitted %d slices of what others delivered, which waited %d us, want some of both",
				arrived, waited)
		}

		for _, id := range five[:4] {
			if cuts := count(id, "cuts"); cuts > 0 {
				t.Errorf("%s took slices away %d times, though it is fast", id, cuts)
			}
		}
	})
}

// Throttled background work does not delay a node's shutdown.
func TestThrottledNodeClosesPromptly(t *testing.T) {
	// every client request misses this target
	change := func(c *node.Config) { c.AdmissionTarget = time.Nanosecond }
	withConfiguredCluster(t, change, func(t *testing.T, c *cluster) {
		c.net.partition([]store.NodeID{"n5"}, []store.NodeID{"n1", "n2", "n3", "n4"})
		for _, key := range c.keysLedBy("n1", 20) {
			if _, err := c.client("n1").Put(context.Background(), key, make([]byte, 256<<10), nil,
				store.WriteOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		c.net.partition()
		time.Sleep(time.Second)
		for _, id := range five {
			began := time.Now()
			c.stop(id)
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("%s took %v to end, want at most 2s", id, took)
			}
		}
	})
}
