package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
	"cartwheel/store/rpc"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
)

// enableCollection makes nodes scan for tombstones every few seconds.
func enableCollection(c *node.Config) { c.TombstoneInterval = 5 * time.Second }

// isCollected reports whether no owner has a record of the key.
func (c *cluster) isCollected(key store.Key) bool {
	c.t.Helper()
	for _, o := range c.layout.Owners(c.layout.Partition(key)) {
		if got, err := c.admin(o).ReadReplica(context.Background(), key); err != nil || len(got.Siblings) > 0 {
			return false
		}
	}
	return true
}

// deleteKey reads a key through a node, and deletes the versions that it finds.
func (c *cluster) deleteKey(at store.NodeID, key store.Key) {
	c.t.Helper()
	read, err := c.client(at).Get(context.Background(), key, store.ReadOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := c.client(at).Delete(context.Background(), key, read.Context, store.WriteOptions{}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) put(at store.NodeID, key store.Key, value string, o store.WriteOptions) {
	c.t.Helper()
	if _, err := c.client(at).Put(context.Background(), key, []byte(value), nil, o); err != nil {
		c.t.Fatal(err)
	}
}

// Deleted keys eventually disappear from every disk. Other keys stay, and a deleted key can be
// written again.
func TestTombstonesAreCollected(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		for i := range 40 {
			c.put(five[i%5], store.Key(fmt.Sprintf("k%d", i)), "v", store.WriteOptions{})
		}

		for i := range 20 {
			c.deleteKey(five[i%5], store.Key(fmt.Sprintf("k%d", i)))
		}

		c.waitFor("collection", func() bool {
			for i := range 20 {
				if !c.isCollected(store.Key(fmt.Sprintf("k%d", i))) {
					return false
				}
			}
			return true
		})

		c.put("n2", "k0", "again", store.WriteOptions{})
		c.waitUntilSettled()
		for i := range 40 {
			read, err := c.client("n1").Get(ctx, store.Key(fmt.Sprintf("k%d", i)), store.ReadOptions{})
			want := []string(nil)
			switch {
			case i == 0:
				want = []string{"again"}
			case i >= 20:
				want = []string{"v"}
			}
			if err != nil || !slices.Equal(values(read.Siblings), want) {
				t.Errorf("k%d: %q, %v; want %q", i, values(read.Siblings), err, want)
			}
		}
		c.checkTrees()
	})
}

// Any unreachable member delays collection: an owner with the old value, a node with a hint of it,
// or any other. When all are back, the tombstone reaches every owner and is collected.
func TestUnreachableMemberDelaysCollection(t *testing.T) {
	for _, tt := range []struct {
		name string
		away func(list []store.NodeID) store.NodeID
	}{
		{"an owner", func(list []store.NodeID) store.NodeID { return list[1] }},
		{"no owner", func(list []store.NodeID) store.NodeID { return list[4] }},
	} {
		for _, power := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, without power %t", tt.name, power), func(t *testing.T) {
				withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
					key, list := c.keyLedBy("n1")
					absent := tt.away(list)
					c.put("n1", key, "old", store.WriteOptions{W: 3, Mode: store.Strict})
					if power {
						c.crash(absent)
					} else {
						c.net.partition([]store.NodeID{absent},
							slices.DeleteFunc(slices.Clone(list), func(n store.NodeID) bool { return n == absent }))
					}

					time.Sleep(5 * time.Second)
					c.deleteKey("n1", key)
					time.Sleep(2 * time.Minute)
					for _, o := range list[:3] {
						if o == absent {
							continue
						}
						if got, err := c.admin(o).ReadReplica(context.Background(), key); err != nil ||
							!slices.Equal(values(got.Siblings), []string{"†"}) {
							t.Errorf("%s holds %q, %v, while %s is away; want a tombstone",
								o, values(got.Siblings), err, absent)
						}
					}

					c.net.partition()
					if power {
						c.start(absent)
					}

					c.waitFor("collection", func() bool { return c.isCollected(key) })
					time.Sleep(time.Minute) // time for any remaining copy to resurrect the value
					if !c.isCollected(key) {
						t.Error("the key came back")
					}
				})
			})
		}
	}
}

// putWithFallback crashes the second owner of a key, and puts a value, so that the first fallback
// node stores a hint.
func (c *cluster) putWithFallback(key store.Key, list []store.NodeID) (absent, fallback store.NodeID) {
	c.crash(list[1])
	time.Sleep(5 * time.Second)
	c.put("n1", key, "old", store.WriteOptions{W: 3})
	return list[1], list[3]
}

// A fallback node is stopped with a hint of the old value. The tombstone must still exist when the
// hint is delivered.
func TestHintOlderThanATombstoneDoesNotBringTheValueBack(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		absent, fallback := c.putWithFallback(key, list)
		hints, err := c.admin(fallback).HintStats(context.Background())
		if err != nil || len(hints) == 0 {
			t.Fatalf("%s holds %v, %v; want a hint", fallback, hints, err)
		}

		c.crash(fallback)
		c.start(absent)
		time.Sleep(5 * time.Second)
		c.deleteKey("n1", key)
		time.Sleep(2 * time.Minute)
		if c.isCollected(key) {
			t.Error("collected while a member with an older hint was away")
		}

		c.start(fallback)
		c.waitFor("collection", func() bool { return c.isCollected(key) })
		time.Sleep(time.Minute)
		if !c.isCollected(key) {
			t.Error("the key came back")
		}
	})
}

// A value that is written while its key's tombstone waits to be collected stays.
func TestWriteDuringCollectionStays(t *testing.T) {
	for after := range 12 {
		withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
			key, _ := c.keyLedBy("n1")
			c.put("n1", key, "old", store.WriteOptions{})
			c.deleteKey("n1", key)
			time.Sleep(time.Duration(after) * 700 * time.Millisecond)
			read, err := c.client("n2").Get(context.Background(), key, store.ReadOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := c.client("n2").Put(context.Background(), key, []byte("new"), read.Context,
				store.WriteOptions{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			c.waitUntilSettled()
			if got := values(c.agreedState(key).Siblings); !slices.Equal(got, []string{"new"}) {
				t.Errorf("after %d: replicas hold %q; want new", after, got)
			}
		})
	}
}

// During a membership change, no tombstone is collected that the new owners lack. All are
// collected eventually.
func TestCollectionAndChangesOfMembers(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		for i := range 30 {
			c.put(five[i%5], store.Key(fmt.Sprintf("k%d", i)), "v", store.WriteOptions{})
		}

		c.start("n6")
		c.waitFor("n6 to ask", func() bool { return c.isWaitingToJoin("n1", "n6") })
		for i := range 30 {
			c.deleteKey(five[i%5], store.Key(fmt.Sprintf("k%d", i)))
			if i == 10 {
				c.waitFor("the join to be taken on, which a sweep may put off", func() bool {
					plan, err := c.admin("n1").Stage(context.Background(),
						client.Wish{Kind: client.WishJoin, Node: "n6", Address: "n6:7070"})
					if err != nil { // it was already staged
						plan, err = c.admin("n1").Plan(context.Background())
					}
					if err == nil {
						_, err = c.admin("n1").Commit(context.Background(), plan.Number)
					}
					return err == nil
				})
			}
		}

		time.Sleep(time.Minute)
		c.waitForMembers(append(slices.Clone(five), "n6")...)
		c.waitFor("collection", func() bool {
			for _, id := range c.runningNodes() {
				for i := range 30 {
					if got, err := c.admin(id).ReadReplica(context.Background(),
						store.Key(fmt.Sprintf("k%d", i))); err == nil && len(got.Siblings) > 0 {
						return false
					}
				}
			}
			return true
		})
	})
}

// A tombstone is not collected while a reachable owner lacks it, because that owner's old value
// would come back.
func TestTombstoneThatAnOwnerLacksStays(t *testing.T) {
	alone := func(c *node.Config) { // no hinted handoff, no anti-entropy
		enableCollection(c)
		c.RepairInterval, c.HintSizeBytesMax = -1, 1
	}
	withConfiguredCluster(t, alone, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		c.put("n1", key, "old", store.WriteOptions{W: 3, Mode: store.Strict})
		c.net.partition(list[1:2], slices.Concat(list[:1], list[2:]))
		time.Sleep(5 * time.Second)

		read, err := c.client("n1").Get(context.Background(), key, store.ReadOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.client("n1").Delete(context.Background(), key, read.Context,
			store.WriteOptions{W: 2, Mode: store.Strict}); err != nil {
			t.Fatal(err)
		}

		c.net.partition()
		time.Sleep(2 * time.Minute)
		read, err = c.client("n1").Get(context.Background(), key, store.ReadOptions{
			R:    3,
			Mode: store.Strict,
		})
		if err != nil || !slices.Equal(values(read.Siblings), []string{"†"}) {
			t.Errorf("got %q, %v; want a tombstone", values(read.Siblings), err)
		}

		// The read has repaired the owner, and now the tombstone may go.
		c.waitFor("collection", func() bool { return c.isCollected(key) })
	})
}

// An undeliverable hint delays collection, even if all members are up.
func TestUndeliveredHintDelaysCollection(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		absent, fallback := c.putWithFallback(key, list)
		c.net.partition([]store.NodeID{absent}, []store.NodeID{fallback})
		c.start(absent)
		time.Sleep(30 * time.Second)
		c.deleteKey("n1", key)
		time.Sleep(2 * time.Minute)
		if c.isCollected(key) {
			t.Error("collected while a hint waited")
		}
		c.net.partition()
		c.waitFor("collection", func() bool { return c.isCollected(key) })
		time.Sleep(time.Minute)
		if !c.isCollected(key) {
			t.Error("the key came back")
		}
	})
}

// A message that was sent before a sweep and arrives after it is refused because of its layout
// version. So are the records of a former member.
func TestLateMessagesDoNotResurrectCollectedValues(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		c.commitChange("n1", client.Wish{Kind: client.WishLeave, Node: "n5"})
		c.waitForMembers(five[:4]...)
		key := store.Key("deleted")
		c.put("n1", key, "old", store.WriteOptions{W: 3})
		m, err := c.admin("n1").Members(ctx)
		if err != nil {
			t.Fatal(err)
		}

		at := m.Live[0].Stamp
		var owner store.NodeID
		var state []byte
		for _, id := range five[:4] {
			if got, err := c.admin(id).ReadReplica(ctx, key); err == nil && len(got.Siblings) > 0 {
				owner, state = id, got.State
			}
		}

		gone := func() bool {
			got, err := c.admin(owner).ReadReplica(ctx, key)
			return err == nil && len(got.Siblings) == 0
		}

		c.deleteKey("n1", key)
		c.waitFor("collection", gone)
		peer := storepb.NewPeerClient(link{c.net, "n5", owner})
		if _, err := peer.ReplicaMerge(ctx, &storepb.ReplicaMergeRequest{
			Key: []byte(key), State: state, Stamp: &storepb.Stamp{From: "n1", Version: at.Number, Id: at.ID},
		}); !errors.Is(rpc.Decode(err), store.ErrWrongRing) {
			t.Errorf("a message from before: got %v, want %v", err, store.ErrWrongRing)
		}

		if _, err := peer.HandOver(ctx, &storepb.HandOverRequest{
			From: "n5", Partition: uint32(c.layout.Partition(key)),
			States: []*storepb.KeyState{{Key: []byte(key), State: state}},
		}); !errors.Is(rpc.Decode(err), store.ErrNotMember) {
			t.Errorf("what a former member holds: got %v, want %v", err, store.ErrNotMember)
		}

		time.Sleep(time.Minute)
		if !gone() {
			t.Error("the key came back")
		}
	})
}

// Records that remain on a former owner delay collection: they would come back if the node became
// an owner again.
func TestRecordsOnFormerOwnerDelayCollection(t *testing.T) {
	idle := func(c *node.Config) {
		enableCollection(c)
		c.DropInterval = 24 * time.Hour
	}
	withClusterOfNodes(t, three, idle, func(t *testing.T, c *cluster) {
		for i := range 30 {
			c.put("n1", store.Key(fmt.Sprintf("k%d", i)), "v", store.WriteOptions{W: 3})
		}

		c.start("n4")
		c.waitFor("n4 to ask", func() bool { return c.isWaitingToJoin("n1", "n4") })
		c.commitChange("n1", client.Wish{Kind: client.WishJoin, Node: "n4", Address: "n4:7070"})
		c.waitFor("the join", func() bool {
			m, err := c.admin("n4").Members(context.Background())
			return err == nil && len(m.Live) == 1 && len(m.Nodes) == 4
		})

		c.deleteKey("n1", "k0")
		time.Sleep(2 * time.Minute)
		read, err := c.client("n1").Get(context.Background(), "k0", store.ReadOptions{
			R:    3,
			Mode: store.Strict,
		})
		if err != nil || !slices.Equal(values(read.Siblings), []string{"†"}) {
			t.Errorf("got %q, %v; want a tombstone", values(read.Siblings), err)
		}
	})
}

// checkFenced checks that a node with a rolled-back disk refuses to serve its copy of a deleted key
// and reports why, and that the other owners have no copy.
func (c *cluster) checkFenced(back store.NodeID, key store.Key, owners []store.NodeID) {
	c.t.Helper()
	for _, o := range owners {
		got, err := c.admin(o).ReadReplica(context.Background(), key)
		if o == back && err == nil || o != back && (err != nil || len(got.Siblings) > 0) {
			c.t.Errorf("%s shows %q, %v; want an error on %s and no value elsewhere",
				o, values(got.Siblings), err, back)
		}
	}
	if st, err := c.admin(back).Status(context.Background()); err != nil || st.Fault == "" {
		c.t.Errorf("%s says of itself %q, %v; want a fault", back, st.Fault, err)
	}
}

// One node's disk is rolled back to before a delete whose tombstone was collected. The node must
// not spread or serve the old value. With an empty disk it may rejoin.
func TestRolledBackDiskDoesNotResurrectValues(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		back := list[1]
		c.put("n1", key, "old", store.WriteOptions{W: 3, Mode: store.Strict})
		past := c.disks[back].CrashClone(vfs.CrashCloneCfg{})
		c.deleteKey("n1", key)
		c.waitFor("collection", func() bool { return c.isCollected(key) })
		c.crash(back)
		c.disks[back] = past
		c.start(back)
		time.Sleep(2 * time.Minute)
		c.checkFenced(back, key, list[:3])

		read, err := c.client(back).Get(context.Background(), key, store.ReadOptions{})
		if err == nil && len(read.Siblings) > 0 {
			t.Errorf("asked itself, %s shows %q; want nothing", back, values(read.Siblings))
		}

		c.crash(back)
		c.disks[back] = vfs.NewCrashableMem()
		c.start(back)
		c.put("n1", key, "new", store.WriteOptions{W: 2})
		c.waitUntilSettled()
		if got := values(c.agreedState(key).Siblings); !slices.Equal(got, []string{"new"}) {
			t.Errorf("with an empty disk: replicas hold %q", got)
		}
	})
}

// A node that starts from a backup from before a collection is treated like one with a rolled-back
// disk.
func TestOldBackupDoesNotResurrectValues(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		back := list[1]
		c.put("n1", key, "old", store.WriteOptions{W: 3, Mode: store.Strict})
		// in-memory nodes refuse backups, so copy the directory instead
		fs := c.disks[back].CrashClone(vfs.CrashCloneCfg{})
		c.deleteKey("n1", key)
		c.waitFor("collection", func() bool { return c.isCollected(key) })
		c.crash(back)
		err := errors.Join(storage.RestoreBackup(fs, "data", "restored"),
			fs.Rename("data", "before"), fs.Rename("restored", "data"))
		if err != nil {
			t.Fatal(err)
		}
		c.disks[back] = fs
		c.start(back)
		time.Sleep(2 * time.Minute)
		c.checkFenced(back, key, list[:3])
	})
}

// A disk image is taken after the node has recorded the first sweep, but before it has delivered a
// hint from before the delete. The node records a second sweep before anything is collected, so
// the image is detected as rolled back.
func TestDiskImageBetweenSweepsDoesNotResurrectValues(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		key, list := c.keyLedBy("n1")
		absent, fallback := c.putWithFallback(key, list)
		c.net.partition([]store.NodeID{absent}, []store.NodeID{fallback}) // the hint stays
		c.start(absent)
		time.Sleep(30 * time.Second)
		before := c.layoutVersion(fallback)
		c.deleteKey("n1", key)
		c.waitFor("the sweep to be noted by all", func() bool { return c.layoutVersion(fallback) > before })
		time.Sleep(20 * time.Second)
		if c.isCollected(key) {
			t.Fatal("collected while a hint waited")
		}

		image := c.disks[fallback].CrashClone(vfs.CrashCloneCfg{})
		c.net.partition()
		c.waitFor("collection", func() bool { return c.isCollected(key) })
		c.crash(fallback)
		c.disks[fallback] = image
		c.start(fallback)
		time.Sleep(2 * time.Minute)

		for _, o := range list[:3] {
			if got, err := c.admin(o).ReadReplica(context.Background(), key); err != nil || len(got.Siblings) > 0 {
				t.Errorf("%s shows %q, %v; want no value", o, values(got.Siblings), err)
			}
		}
		if st, err := c.admin(fallback).Status(context.Background()); err != nil || st.Fault == "" {
			t.Errorf("%s says of itself %q, %v; want a fault", fallback, st.Fault, err)
		}
	})
}

// layoutVersion returns the number of a node's layout version, once that has settled.
func (c *cluster) layoutVersion(id store.NodeID) uint64 {
	m, err := c.admin(id).Members(context.Background())
	if err != nil || len(m.Live) != 1 {
		return 0
	}
	return m.Live[0].Stamp.Number
}

// Every crash makes a node continue as a new actor, and every coordinator adds one too. Retired
// actors are pruned from the vectors, sessions that have seen them keep working, and a new member
// receives the pruned entries.
func TestRetiredActorsArePruned(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		key, list := c.keyLedBy("n1")
		session := c.client("n1").Session()
		entries := func() int {
			read, err := c.client("n2").Get(ctx, key, store.ReadOptions{R: 3, Mode: store.Strict})
			if err != nil {
				t.Fatal(err)
			}
			return read.Meta.VectorEntries
		}

		most := 0
		for i := range 4 {
			for _, at := range list[:3] {
				if _, err := c.client(at).Update(ctx, key, func([]store.Sibling) ([]byte, error) {
					return fmt.Append(nil, i, at), nil
				}); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := session.Get(ctx, key, store.ReadOptions{}); err != nil {
				t.Fatal(err)
			}
			most = max(most, entries())
			for _, at := range list[:3] {
				c.crash(at)
				c.start(at)
				time.Sleep(5 * time.Second)
			}
		}

		c.waitFor("pruning", func() bool { return entries() <= 3 })
		if most < 4 {
			t.Errorf("%d entries at most prove nothing", most)
		}

		c.waitUntilSettled()
		shown := func(read store.ReadResult, err error) {
			t.Helper()
			if err != nil || len(read.Siblings) != 1 || string(read.Siblings[0].Value) != "3"+string(list[2]) {
				t.Errorf("got %q, %v; want only 3%s", values(read.Siblings), err, list[2])
			}
		}

		shown(session.Get(ctx, key, store.ReadOptions{}))
		for _, at := range list[:3] { // the pruned entries must survive a restart
			c.crash(at)
			c.start(at)
			time.Sleep(5 * time.Second)
		}

		shown(session.Get(ctx, key, store.ReadOptions{}))
		if _, err := session.Put(ctx, key, []byte("after"), store.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		if got, err := c.client("n3").Get(ctx, key, store.ReadOptions{}); err != nil ||
			!slices.Equal(values(got.Siblings), []string{"after"}) {
			t.Errorf("a context with entries that are gone: got %q, %v", values(got.Siblings), err)
		}
		c.waitUntilSettled()
		c.checkTrees()
	})
}
