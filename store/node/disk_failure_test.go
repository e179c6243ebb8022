package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
	"cartwheel/store/storage"
)

// A failingDisk fails all writes once it is switched on.
type failingDisk struct {
	storage.KV
	full *atomic.Bool
}

func (d failingDisk) Apply(b *storage.Batch, sync bool) error {
	if d.full.Load() {
		return errors.New("no space left on device")
	}
	return d.KV.Apply(b, sync)
}

// A node whose disk fails writes is replaced by fallback nodes, and forwards the writes that it is
// asked to coordinate. It must not keep answering with errors (seeded bug M32).
func TestNodeWithAFullDiskLeavesService(t *testing.T) {
	var full atomic.Bool
	change := func(c *node.Config) {
		if c.ID == "n1" {
			c.Disk = func(kv storage.KV) storage.KV { return failingDisk{kv, &full} }
		}
	}

	withConfiguredCluster(t, change, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		key, _ := c.keyLedBy("n1")
		put := func(through store.NodeID) error {
			_, err := c.client(through).Put(ctx, key, []byte("milk"), nil, store.WriteOptions{})
			return err
		}
		if err := put("n1"); err != nil {
			t.Fatal(err)
		}

		full.Store(true)
		if err := put("n1"); client.Outcome(err) != store.OutcomeUnknown {
			t.Errorf("the write that met the full disk: %v", err)
		}

		for i := range 5 {
			if err := errors.Join(put("n1"), put("n2")); err != nil {
				t.Errorf("write %d after the disk was full: %v", i, err)
			}
		}

		time.Sleep(5 * time.Second)
		for _, id := range five[1:] {
			st, err := c.admin(id).Status(ctx)
			if err != nil || st.Peers[0].Node != "n1" || st.Peers[0].Up {
				t.Errorf("%s believes %+v, %v; want n1 down", id, st.Peers[0], err)
			}
		}

		st, err := c.admin("n1").Status(ctx)
		if err != nil || st.Fault == "" {
			t.Errorf("n1 says %q of its disk, %v; want a fault", st.Fault, err)
		}

		full.Store(false)
		c.stop("n1")
		c.start("n1")
		c.waitUntilSettled()
		if got := c.agreedState(key); len(got.Siblings) != 12 && len(got.Siblings) != 11 {
			t.Errorf("%d siblings after the restart, want 11 acknowledged ones and perhaps the unknown",
				len(got.Siblings))
		}
	})
}

// After a bit flip on one owner's disk, no read returns "not found" or misses an acknowledged
// write, and the record is restored.
func TestBitThatFlipsOnDiskIsRestored(t *testing.T) {
	var rot corruptRecord
	change := func(c *node.Config) {
		if c.ID == "n1" {
			c.Disk = func(kv storage.KV) storage.KV { return corruptingDisk{kv, &rot} }
		}
	}

	withConfiguredCluster(t, change, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		key, _ := c.keyLedBy("n1")
		if _, err := c.client("n2").Put(ctx, key, []byte("milk"), nil, store.WriteOptions{W: 3}); err != nil {
			t.Fatal(err)
		}

		rot.begin(key)
		if _, err := c.admin("n1").ReadReplica(ctx, key); err == nil {
			t.Error("the damaged record could be read")
		}

		for i, id := range five {
			res, err := c.client(id).Get(ctx, key, store.ReadOptions{})
			if err != nil || fmt.Sprint(values(res.Siblings)) != "[milk]" {
				t.Errorf("read %d through %s: %v, %v; want milk", i, id, values(res.Siblings), err)
			}
		}

		c.waitUntilSettled()
		if got := c.agreedState(key); fmt.Sprint(values(got.Siblings)) != "[milk]" {
			t.Errorf("all hold %v, want milk", values(got.Siblings))
		}
		if st, err := c.admin("n1").Status(ctx); err != nil || st.Counters["storage_restored"] != 1 {
			t.Errorf("restored %d, %v; want 1", st.Counters["storage_restored"], err)
		}
	})
}
