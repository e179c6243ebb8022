package node_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
)

var strictWrite = store.WriteOptions{Mode: store.Strict}

func (c *cluster) status(id store.NodeID) client.Status {
	c.t.Helper()
	st, err := c.admin(id).Status(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	return st
}

// collect deletes a key, and waits until its tombstone is gone.
func (c *cluster) collect(key store.Key) {
	c.t.Helper()
	c.deleteKey("n1", key)
	c.waitFor("collection", func() bool { return c.isCollected(key) })
	c.waitUntilSettled()
}

func (c *cluster) waitUntilFenced(nodes ...store.NodeID) {
	c.t.Helper()
	for _, id := range nodes {
		c.waitFor(string(id)+" to be fenced", func() bool { return c.status(id).Fenced })
	}
}

// wantFenced checks that nodes still have fenced data after a long time, and after a restart.
func (c *cluster) wantFenced(nodes ...store.NodeID) {
	c.t.Helper()
	for _, id := range nodes {
		c.crash(id)
		c.start(id)
	}

	time.Sleep(time.Minute)
	for _, id := range nodes {
		if st := c.status(id); !st.Fenced || st.Settled {
			c.t.Errorf("%s: fenced %t, settled %t; want only fenced", id, st.Fenced, st.Settled)
		}
	}
}

// keepData keeps the data of fenced nodes.
func (c *cluster) keepData(nodes ...store.NodeID) {
	c.t.Helper()
	for _, id := range nodes {
		if err := c.admin(id).KeepFencedData(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
	}
}

// discardData discards the data of fenced nodes, and restarts them as the daemon does.
func (c *cluster) discardData(nodes ...store.NodeID) {
	c.t.Helper()
	for _, id := range nodes {
		if err := c.admin(id).DiscardFencedData(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
		c.crash(id)
		c.start(id)
	}
}

func TestOldBackupStaysOutLikeANodeThatIsDown(t *testing.T) {
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		c.put("n1", "secret", "old", toAllThree)
		c.put("n1", "cart", "milk", toAllThree)
		earlier := c.snapshot("n2")
		c.collect("secret")

		c.crash("n2")
		c.disks["n2"] = restoredDisk(t, earlier)
		c.start("n2")
		c.waitUntilFenced("n2")
		c.wantFenced("n2")

		if _, err := c.client("n2").Get(t.Context(), "secret", store.ReadOptions{}); !errors.Is(err, store.ErrDown) {
			t.Errorf("get through the fenced node: got %v, want ErrDown", err)
		}
		c.put("n1", "new", "eggs", strictWrite)
		c.wantRead("n1", "cart", store.ReadOptions{}, "milk")
		c.wantRead("n1", "secret", store.ReadOptions{})

		c.discardData("n2")
		c.waitUntilSettled()
		c.wantRead("n2", "secret", store.ReadOptions{R: 3, Mode: store.Strict})
		c.wantRead("n2", "new", store.ReadOptions{R: 3, Mode: store.Strict}, "eggs")
		if err := c.admin("n2").KeepFencedData(t.Context()); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("keep data that is discarded: got %v, want ErrInvalid", err)
		}
	})
}

func TestBackupsWithTheOnlyCopyWaitForTheOperator(t *testing.T) {
	for name, keep := range map[string]bool{"keep": true, "discard": false} {
		t.Run(name, func(t *testing.T) {
			withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
				key, list := c.keyLedBy("n1")
				owners := list[:3]
				c.put("n1", key, "milk", toAllThree)
				backups := map[store.NodeID]*vfs.MemFS{}
				for _, id := range owners {
					backups[id] = restoredDisk(t, c.snapshot(id))
				}
				c.put("n1", "scrap", "x", toAllThree)
				c.collect("scrap")

				for _, id := range owners {
					c.crash(id)
				}
				for _, id := range owners {
					c.disks[id] = backups[id]
					c.start(id)
				}
				c.waitUntilFenced(owners...)
				time.Sleep(5 * time.Second)
				c.wantNoQuorum(list[3], key, store.ReadOptions{})

				c.wantFenced(owners...)
				for _, through := range list[3:] {
					c.wantNoQuorum(through, key, store.ReadOptions{})
					c.wantNoQuorum(through, key, strictRead)
				}

				if keep {
					c.keepData(owners...)
					c.waitUntilSettled()
					c.wantRead(list[3], key, strictRead, "milk")
				} else {
					c.discardData(owners...)
					c.waitUntilSettled()
					c.wantRead(list[3], key, strictRead)
				}
			})
		})
	}
}

// n1 and n3 have no copy. They must not end their refills without the data of n2.
func TestFencedDataDelaysTheRefillOfOtherOwners(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		c.put("n1", key, "milk", toAllThree)
		earlier := c.snapshot(list[1])
		c.put("n1", "scrap", "x", toAllThree)
		c.collect("scrap")

		for _, id := range list[:3] {
			c.crash(id)
		}
		c.disks[list[0]], c.disks[list[1]], c.disks[list[2]] = nil, earlier, nil
		c.start(list[1])
		c.waitUntilFenced(list[1])
		c.start(list[0])
		c.start(list[2])

		c.wantFenced(list[1])
		c.wantNoQuorum(list[3], key, strictRead)
		c.wantNoQuorum(list[3], key, store.ReadOptions{})

		c.keepData(list[1])
		c.waitUntilSettled()
		c.wantRead(list[3], key, strictRead, "milk")
	})
}

func TestWriteThatAnOldDiskAcknowledgedAloneIsNotDiscarded(t *testing.T) {
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		c.put("n1", "scrap", "x", toAllThree)
		earlier := c.snapshot("n2")
		c.collect("scrap")

		c.crash("n2")
		c.net.partition([]store.NodeID{"n2"}, []store.NodeID{"n1", "n3"})
		c.disks["n2"] = earlier
		c.start("n2")
		c.put("n2", "cart", "milk", store.WriteOptions{W: 1})
		c.crash("n2")
		c.start("n2")

		c.net.partition()
		c.waitUntilFenced("n2")
		c.wantFenced("n2")
		c.keepData("n2")
		c.waitUntilSettled()
		c.wantRead("n1", "cart", strictRead, "milk")
	})
}

func TestJoiningCopyBringsNoDeletedValuesBack(t *testing.T) {
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		secrets := []store.Key{"secret 1", "secret 2", "secret 3", "secret 4"}
		for _, key := range secrets {
			c.put("n1", key, "old", toAllThree)
		}
		c.disks["n4"] = restoredDisk(t, c.snapshot("n3"))
		for _, key := range secrets {
			c.collect(key)
		}

		c.start("n4")
		c.waitFor("n4 to ask for a role", func() bool { return c.isWaitingToJoin("n1", "n4") })
		c.commitChange("n1", client.Wish{Kind: client.WishJoin, Node: "n4"})
		c.waitUntilFenced("n4")
		c.discardData("n4")
		c.waitForMembers(five[:4]...)
		c.waitUntilSettled()

		for _, key := range secrets {
			c.wantRead("n1", key, store.ReadOptions{R: 3, Mode: store.Strict})
		}
	})
}

func TestNewDisksKeepTheWritesThatTheyAcknowledged(t *testing.T) {
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		c.put("n1", "scrap", "x", toAllThree)
		c.collect("scrap")
		for _, id := range three {
			c.crash(id)
		}

		for _, id := range three[:2] {
			c.disks[id] = nil
			c.start(id)
		}
		for _, id := range three[:2] {
			c.put(id, store.Key(id), "milk", strictWrite)
		}

		c.start("n3")
		c.waitUntilSettled()
		for _, id := range three[:2] {
			c.wantRead("n3", store.Key(id), store.ReadOptions{R: 3}, "milk")
		}
	})
}

// The backup of n1 knows no other member, but its settings ask for three replicas.
func TestBackupOfASingleMemberWaitsForTheGrownCluster(t *testing.T) {
	withClusterOfNodes(t, three[:1], func(k *node.Config) { k.N = 1 }, func(t *testing.T, c *cluster) {
		c.put("n1", "cart", "old", store.WriteOptions{})
		earlier := c.snapshot("n1")
		c.stop("n1")
		c.configure = nil
		c.start("n1")
		for _, id := range three[1:] {
			c.start(id)
			c.waitFor("a request for a role", func() bool { return c.isWaitingToJoin("n1", id) })
		}
		c.commitChange("n1",
			client.Wish{Kind: client.WishJoin, Node: "n2"}, client.Wish{Kind: client.WishJoin, Node: "n3"})
		c.waitForMembers(three...)
		c.waitUntilSettled()

		c.crash("n3")
		c.put("n1", "cart", "new", strictWrite)
		c.stop("n1")
		c.stop("n2")
		c.disks["n1"] = restoredDisk(t, earlier)
		c.start("n1")
		time.Sleep(time.Minute)
		if got, err := c.client("n1").Get(t.Context(), "cart", strictRead); !errors.Is(err, store.ErrDown) {
			t.Errorf("get through the backup: %q, %v; want ErrDown", values(got.Siblings), err)
		}

		c.start("n3")
		c.wantNoQuorum("n3", "cart", strictRead) // before any gossip
		time.Sleep(time.Minute)
		if c.status("n1").Unconfirmed {
			t.Error("n1 is unconfirmed, want n3 to have confirmed it")
		}
		c.wantNoQuorum("n3", "cart", strictRead)

		c.start("n2")
		c.waitUntilSettled()
		got := values(c.agreedState("cart").Siblings)
		if slices.Sort(got); !slices.Equal(got, []string{"new", "old"}) {
			t.Errorf("the owners have %q, want both writes", got)
		}
	})
}

// Each new disk gets the record with a write, which has no pruned entries.
func TestSessionSurvivesRestartsAndNewDisks(t *testing.T) {
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		update := func(through store.NodeID) store.Context {
			res, err := c.client(through).Update(t.Context(), "cart", func([]store.Sibling) ([]byte, error) {
				return []byte("milk"), nil
			})
			if err != nil {
				t.Fatal(err)
			}
			return res.Context
		}

		floor := update("n1")
		for range 4 {
			c.stop("n1")
			c.start("n1")
			update("n1")
		}
		time.Sleep(time.Minute)

		c.configure = func(k *node.Config) { k.DropInterval = time.Minute } // the refill comes late
		for _, id := range three {
			c.stop(id)
			c.disks[id] = nil
			c.start(id)
			c.waitFor(fmt.Sprint(id, " to know the layout"), func() bool { return c.nodes[id].Layouts().Swept() > 0 })
			update(id)
			c.waitUntilSettled()
		}

		plain, err := c.client("n1").Get(t.Context(), "cart", store.ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for _, floor := range []store.Context{floor, plain.Context} {
			got, err := c.client("n1").Get(t.Context(), "cart", store.ReadOptions{Floor: floor})
			if err != nil || got.Meta.VectorEntries != plain.Meta.VectorEntries {
				t.Errorf("a read in a session: %d entries, %v; want %d",
					got.Meta.VectorEntries, err, plain.Meta.VectorEntries)
			}
		}
	})
}

// The refusals of outdated nodes must not make them look up, or writes are forwarded only to them.
func TestFallbackNodesTakeTheWritesOfOutdatedOwners(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		c.put("n1", key, "milk", toAllThree)
		earlier := map[store.NodeID]*vfs.MemFS{}
		for _, id := range list[:3] {
			earlier[id] = c.snapshot(id)
		}
		c.put("n1", "scrap", "x", toAllThree)
		c.collect("scrap")

		for _, id := range list[:3] {
			c.crash(id)
			c.disks[id] = earlier[id]
			c.start(id)
		}
		for range 20 { // a peer that is called all the time is never probed
			c.wantNoQuorum(list[3], key, store.ReadOptions{})
			time.Sleep(250 * time.Millisecond)
		}
		c.put(list[3], key, "eggs", store.WriteOptions{})
	})
}
