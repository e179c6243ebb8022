package node_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
	"cartwheel/store/storage"
)

func (c *cluster) snapshotAll() map[store.NodeID]*vfs.MemFS {
	all := map[store.NodeID]*vfs.MemFS{}
	for _, id := range c.first {
		all[id] = c.snapshot(id)
	}
	return all
}

// restoreAsNewCluster replaces all nodes by those of a new cluster.
func (c *cluster) restoreAsNewCluster(name string, backups map[store.NodeID]*vfs.MemFS) {
	c.t.Helper()
	for _, id := range c.first {
		c.crash(id)
	}

	c.name = name
	for _, id := range c.first {
		fs := vfs.NewCrashableMem()
		_, err := vfs.Clone(backups[id], fs, "data", "backup")
		if err == nil {
			err = storage.RestoreIntoNewCluster(fs, "backup", "data", name, id, members(c.first...))
		}
		if err != nil {
			c.t.Fatal(err)
		}
		c.disks[id] = fs
		c.start(id)
	}
	c.waitUntilSettled()
}

func TestBackupsServeNothingUntilAnIntactMemberConfirmsThem(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		backups := c.snapshotAll()
		c.put("n1", "cart", "milk", toAllThree)
		for _, id := range three {
			c.crash(id)
		}
		for _, id := range three[:2] {
			c.disks[id] = restoredDisk(t, backups[id])
			c.start(id)
		}

		time.Sleep(time.Minute)
		for _, id := range three[:2] {
			_, err := c.client(id).Put(t.Context(), "other", []byte("eggs"), nil, store.WriteOptions{W: 1})
			if !errors.Is(err, store.ErrDown) || !c.status(id).Unconfirmed {
				t.Errorf("put through %s: got %v, want ErrDown from an unconfirmed node", id, err)
			}
		}

		c.start("n3")
		c.waitUntilSettled()
		c.wantRead("n1", "cart", store.ReadOptions{R: 3, Mode: store.Strict}, "milk")
	})
}

func TestEmptyDisksDoNotMakeBackupsDispensable(t *testing.T) {
	withClusterOfNodes(t, five, enableCollection, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		c.put("n1", key, "milk", toAllThree)
		backup := c.snapshot("n1")
		c.put("n1", "scrap", "x", toAllThree)
		c.collect("scrap")

		for _, id := range list[:3] {
			c.crash(id)
			c.disks[id] = nil
		}
		for _, id := range list[:3] {
			c.start(id)
		}
		c.waitUntilSettled()

		c.crash("n1")
		c.disks["n1"] = restoredDisk(t, backup)
		c.start("n1")
		c.wantFenced("n1")
		c.keepData("n1")
		c.waitUntilSettled()
		c.wantRead(list[3], key, strictRead, "milk")
	})
}

func TestAbandonedBackupNeverReachesTheRestoredCluster(t *testing.T) {
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		c.put("n1", "cart", "milk", toAllThree)
		good := c.snapshotAll()
		c.collect("cart")
		c.put("n1", "mistake", "x", toAllThree)
		abandoned := c.snapshot("n3")

		c.restoreAsNewCluster("second", good)
		c.put("n1", "later", "eggs", toAllThree)

		c.crash("n3")
		c.disks["n3"] = restoredDisk(t, abandoned)
		c.start("n3")
		c.wantFenced("n3")
		c.wantRead("n1", "cart", strictRead, "milk")
		c.wantRead("n1", "mistake", strictRead)

		c.discardData("n3")
		c.waitUntilSettled()
		all := store.ReadOptions{R: 3, Mode: store.Strict}
		c.wantRead("n3", "cart", all, "milk")
		c.wantRead("n3", "later", all, "eggs")
		c.wantRead("n3", "mistake", all)
	})
}

func TestEmptyDiskRefillsInARestoredCluster(t *testing.T) {
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		c.put("n1", "cart", "milk", toAllThree)
		c.restoreAsNewCluster("second", c.snapshotAll())

		c.crash("n2")
		c.disks["n2"] = nil
		c.start("n2")
		c.waitUntilSettled()
		c.wantRead("n2", "cart", store.ReadOptions{R: 3, Mode: store.Strict}, "milk")
	})
}

// The empty disks take writes and restart before they meet the only node that has the old data.
func TestEmptyMajorityStaysInARestoredCluster(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		c.put("n1", "cart", "milk", toAllThree)
		c.restoreAsNewCluster("second", c.snapshotAll())
		for _, id := range three {
			c.crash(id)
		}

		empty := three[:2]
		for _, id := range empty {
			c.disks[id] = nil
			c.start(id)
		}
		c.put("n1", "later", "eggs", store.WriteOptions{W: 2})
		for _, id := range empty {
			c.stop(id)
			c.start(id)
		}

		c.start("n3")
		for _, id := range empty {
			c.wantFenced(id)
			c.keepData(id)
		}
		c.waitUntilSettled()
		all := store.ReadOptions{R: 3, Mode: store.Strict}
		c.wantRead("n1", "cart", all, "milk")
		c.wantRead("n3", "later", all, "eggs")
	})
}

func TestOldDisksNeverFormTheAbandonedClusterAgain(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		good := c.snapshotAll()
		c.put("n1", "mistake", "x", toAllThree)
		abandoned := c.snapshotAll()
		c.restoreAsNewCluster("second", good)
		c.put("n1", "later", "eggs", toAllThree)

		old := three[:2]
		for _, id := range old {
			c.crash(id)
			c.disks[id] = abandoned[id]
			c.start(id)
			if _, err := c.client(id).Get(t.Context(), "mistake", store.ReadOptions{R: 1}); err == nil {
				t.Errorf("%s answers a read from the abandoned disk", id)
			}
		}
		for _, id := range old {
			c.wantFenced(id)
			c.discardData(id)
		}

		c.waitUntilSettled()
		all := store.ReadOptions{R: 3, Mode: store.Strict}
		c.wantRead("n1", "later", all, "eggs")
		c.wantRead("n1", "mistake", all)
	})
}

// The operator adds a name to a cluster that has none, and wipes one node.
func TestEmptyDiskWithAWrongNameFencesNobody(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		c.put("n1", "cart", "milk", toAllThree)
		restartAll := func(name string) {
			for _, id := range three {
				c.stop(id)
			}
			c.name, c.disks["n3"] = name, nil
			for _, id := range three {
				c.start(id)
			}
		}

		restartAll("wrong")
		time.Sleep(time.Minute)
		if s := c.status("n1"); s.Fenced || !s.Unconfirmed || !strings.Contains(s.Fault, "--cluster-name") {
			t.Errorf("got the fault %q, want an unconfirmed node that names the flag", s.Fault)
		}

		restartAll("")
		c.keepData("n1")
		c.waitUntilSettled()
		c.wantRead("n3", "cart", store.ReadOptions{R: 3, Mode: store.Strict}, "milk")
	})
}

func TestNewClusterRefusesTheNameOfItsBackup(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		c.restoreAsNewCluster("second", c.snapshotAll())

		err := storage.RestoreIntoNewCluster(c.snapshot("n1"), "data", "new", "second", "n1", members(three...))
		if !errors.Is(err, store.ErrInvalid) {
			t.Errorf("got %v, want ErrInvalid", err)
		}
	})
}

func TestNewClusterRefusesTheBackupOfAnotherNode(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		err := storage.RestoreIntoNewCluster(c.snapshot("n1"), "data", "new", "drill", "n2", members(three...))
		if !errors.Is(err, store.ErrInvalid) {
			t.Errorf("got %v, want ErrInvalid", err)
		}
	})
}

// The members of the drill name the original n3 by mistake.
func TestDrillFencesNoNodeOfTheOriginal(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		c.put("n1", "cart", "milk", toAllThree)
		drill := []store.Member{{ID: "n1", Address: "d1:7070"}, {ID: "n2", Address: "d2:7070"}, members("n3")[0]}
		for i, host := range []store.NodeID{"d1", "d2"} {
			fs := c.snapshot(drill[i].ID)
			if err := storage.RestoreIntoNewCluster(fs, "data", "new", "drill", drill[i].ID, drill); err != nil {
				t.Fatal(err)
			}
			c.disks[host] = fs
			c.configure = func(k *node.Config) {
				k.ID, k.Dir, k.Members, k.Seeds, k.ClusterName = drill[i].ID, "new", drill, nil, "drill"
			}
			c.start(host)
		}

		time.Sleep(time.Minute)
		c.wantRead("n3", "cart", store.ReadOptions{R: 3, Mode: store.Strict}, "milk")
	})
}

func TestMovedNodeRestartsWithItsFirstSettings(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		c.commitChange("n1", client.Wish{Kind: client.WishSet, Node: "n2", Address: "n2:7071"})
		c.waitUntilSettled()

		c.stop("n2")
		c.start("n2")
		c.put("n2", "cart", "milk", toAllThree)
	})
}
