package node_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/node"
	"cartwheel/store/storage"
)

// startWithMembers starts nodes whose settings have other members than those of the cluster.
func (c *cluster) startWithMembers(all []store.NodeID, nodes ...store.NodeID) {
	c.t.Helper()
	first := c.first
	defer func() { c.first = first }()

	c.first = all
	for _, id := range nodes {
		c.start(id)
	}
}

// wantConflict checks that nodes refuse reads and writes, and say why.
func (c *cluster) wantConflict(cause string, nodes ...store.NodeID) {
	c.t.Helper()
	for _, id := range nodes {
		_, getErr := c.client(id).Get(c.t.Context(), "cart", store.ReadOptions{R: 1})
		_, putErr := c.client(id).Put(c.t.Context(), "cart", []byte("lost"), nil, store.WriteOptions{W: 1})
		for _, err := range []error{getErr, putErr} {
			if !errors.Is(err, store.ErrDown) || !strings.Contains(err.Error(), cause) {
				c.t.Errorf("a request through %s: got %v, want ErrDown with %q", id, err, cause)
			}
		}
		if st := c.status(id); !st.Conflict || !strings.Contains(st.Fault, cause) {
			c.t.Errorf("%s: got the fault %q, want a conflict with %q", id, st.Fault, cause)
		}
	}
}

const otherCluster = "belongs to another cluster"

func TestNewNodesFoundNoClusterBesideTheirMembers(t *testing.T) {
	for name, old := range map[string]int{"a minority is new": 3, "a majority is new": 1} {
		t.Run(name, func(t *testing.T) {
			configure := func(k *node.Config) { k.N = min(3, len(k.Members)) }
			withClusterOfNodes(t, five[:old], configure, func(t *testing.T, c *cluster) {
				c.put("n1", "cart", "milk", store.WriteOptions{})
				added := five[old:]
				c.startWithMembers(five, added...)
				c.wantConflict(otherCluster, added...)

				for _, id := range added {
					c.stop(id)
				}
				c.startWithMembers(five, added...)
				c.wantConflict(otherCluster, added...)

				c.net.partition(five[:old], added)
				time.Sleep(time.Minute)
				c.wantConflict(otherCluster, added...)
				c.wantRead("n1", "cart", strictRead, "milk")
			})
		})
	}
}

func TestNewNodesServeInAPartitionUntilTheyMeetAnotherCluster(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		c.net.partition(three, five[3:])
		c.startWithMembers(five, five[3:]...)
		time.Sleep(10 * time.Second)
		c.put("n4", "cart", "milk", store.WriteOptions{})

		c.net.partition()
		time.Sleep(2 * time.Second)
		c.wantConflict(otherCluster, five[3:]...)
	})
}

func TestWipedNodeWithWrongSettingsStopsOnlyItself(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		time.Sleep(time.Second)
		c.stop("n3")
		c.disks["n3"] = nil
		c.startWithMembers(five, "n3")

		time.Sleep(time.Minute)
		c.wantConflict(otherCluster, "n3")
		c.put("n1", "cart", "milk", strictWrite)
	})
}

func TestFirstStartContinuesWithoutAMistypedNode(t *testing.T) {
	mistype := func(k *node.Config) {
		if k.ID == "n3" {
			k.Partitions = 8
		}
	}
	withClusterOfNodes(t, three, mistype, func(t *testing.T, c *cluster) {
		c.wantConflict(otherCluster, three...)
		c.stop("n3")
		time.Sleep(5 * time.Second)
		c.put("n1", "cart", "milk", strictWrite)

		c.start("n3") // a cluster with data does not give way to it
		time.Sleep(5 * time.Second)
		c.wantConflict(otherCluster, "n3")
		c.wantRead("n1", "cart", strictRead, "milk")
	})
}

// Only n1 and the lost disk of n2 have the write, and n1 is down. n3 knows that disk.
func TestWipedNodeCountsForNoStrictRead(t *testing.T) {
	for name, start := range map[string]func(*cluster){
		"it starts last":  func(c *cluster) { c.start("n3"); time.Sleep(time.Minute); c.start("n2") },
		"it starts first": func(c *cluster) { c.start("n2"); time.Sleep(time.Minute); c.start("n3") },
		"it starts in a short partition": func(c *cluster) {
			c.net.partition([]store.NodeID{"n2"}, []store.NodeID{"n3"})
			c.start("n2")
			c.start("n3")
			time.Sleep(1100 * time.Millisecond)
			c.net.partition()
		},
		"it joins": func(c *cluster) {
			c.start("n3")
			c.configure = func(k *node.Config) { k.Members, k.Seeds = nil, []string{"n3:7070"} }
			c.start("n2")
			for !c.nodes["n2"].Layouts().Joined() {
				time.Sleep(100 * time.Microsecond)
			}
		},
	} {
		for _, through := range three[1:] {
			t.Run(name+"/through "+string(through), func(t *testing.T) {
				withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
					c.put("n3", "first", "tea", toAllThree)
					c.stop("n3")
					c.put("n1", "cart", "milk", strictWrite)
					c.stop("n1")
					c.stop("n2")
					c.disks["n2"] = nil

					start(c)
					c.wantNoQuorum(through, "cart", strictRead)
				})
			})
		}
	}
}

func TestCloseEndsTheWaitForTheRollCall(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		c.net.partition(three[:1], three[1:])
		began := time.Now()
		time.AfterFunc(100*time.Millisecond, func() { _ = c.nodes["n1"].Close() }) // closed again later

		_, err := c.client("n1").Put(t.Context(), "cart", []byte("milk"), nil, store.WriteOptions{W: 1})
		if took := time.Since(began); !store.Definite(err) || took > 200*time.Millisecond {
			t.Errorf("got %v after %v, want a definite refusal at the close", err, took)
		}
	})
}

// n3 is down, so no majority of the clocks agrees.
func TestOneWrongClockOfTwoExpiresNothingEarly(t *testing.T) {
	for _, offset := range []time.Duration{-time.Hour, time.Hour} {
		withClusterOfNodes(t, three, withSkewedClock(offset), func(t *testing.T, c *cluster) {
			tenMinutes := store.WriteOptions{TTL: 10 * time.Minute}
			c.put("n2", "earlier", "1", tenMinutes)
			c.stop("n3")
			c.stop("n1")
			c.start("n1")
			c.put("n1", "at the start", "2", tenMinutes)
			c.wantRead("n1", "earlier", store.ReadOptions{}, "1")
			time.Sleep(time.Minute)
			c.put("n1", "later", "3", tenMinutes)

			c.start("n3")
			c.waitUntilSettled()
			c.wantRead("n2", "at the start", strictRead, "2")
			c.wantRead("n2", "later", strictRead, "3")

			if offset < 0 { // the latest clock is right, so the value lives no longer than it should
				time.Sleep(tenMinutes.TTL)
				got, err := c.client("n2").Get(t.Context(), "later", strictRead)
				if err != nil || slices.Contains(values(got.Siblings), "3") {
					t.Errorf("after its time to live: got %q, %v; want no value", values(got.Siblings), err)
				}
			}
		})
	}
}

// backUp returns a disk for each node, with a backup of that node in the directory "backup".
func (c *cluster) backUp(name string, id uint64) map[store.NodeID]*vfs.MemFS {
	c.t.Helper()
	copies := map[store.NodeID]*vfs.MemFS{}
	for _, n := range c.first {
		copies[n] = vfs.NewCrashableMem()
		dir, _, err := c.admin(n).BackupWithID(c.t.Context(), name, id)
		if err == nil {
			_, err = vfs.Clone(c.disks[n], copies[n], dir, "backup")
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
	return copies
}

func TestCopiesOfDifferentBackupsFormNoCluster(t *testing.T) {
	const otherBackup = "restored from another backup"
	for name, test := range map[string]struct {
		nodes    []store.NodeID
		mondayID uint64
	}{
		"one of three":      {three, 1},
		"one without an id": {three, 0},
		"two of four":       {five[:4], 1},
	} {
		t.Run(name, func(t *testing.T) {
			configure := func(k *node.Config) {
				enableCollection(k)
				k.FS = notInMemory{k.FS}
			}
			withClusterOfNodes(t, test.nodes, configure, func(t *testing.T, c *cluster) {
				c.put("n1", "cart", "deleted", toAllThree)
				monday := c.backUp("monday", test.mondayID)
				c.collect("cart")
				disks, wrong := c.backUp("tuesday", 2), test.nodes[2:]
				for _, id := range wrong {
					disks[id] = monday[id]
				}

				c.close()
				c.name, c.disks = "second", disks
				for _, id := range test.nodes {
					err := storage.RestoreIntoNewCluster(disks[id], "backup", "data", c.name, id, members(c.first...))
					if err != nil {
						t.Fatal(err)
					}
					c.start(id)
				}
				c.wantConflict(otherBackup, "n3")

				time.Sleep(time.Minute)
				if len(wrong) > 1 {
					c.wantConflict(otherBackup, test.nodes...)
					return
				}
				if st := c.status("n3"); !st.Fenced || !strings.Contains(st.Fault, otherBackup) {
					t.Errorf("got the fault %q, want a fence that names the backup", st.Fault)
				}
				c.put("n1", "later", "eggs", store.WriteOptions{})

				c.discardData("n3")
				c.waitUntilSettled()
				c.wantRead("n3", "cart", store.ReadOptions{R: 3, Mode: store.Strict})
			})
		})
	}
}

// notInMemory hides the type of a file system, so that a node makes backups on it.
type notInMemory struct{ vfs.FS }
