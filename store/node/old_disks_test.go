package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/internal/testmark"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/node"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
)

var (
	strictRead = store.ReadOptions{Mode: store.Strict}
	toAllThree = store.WriteOptions{W: 3, Mode: store.Strict}
)

func (c *cluster) snapshot(id store.NodeID) *vfs.MemFS {
	return c.disks[id].CrashClone(vfs.CrashCloneCfg{})
}

// restoredDisk returns an empty disk on which a snapshot was restored as a backup.
func restoredDisk(t *testing.T, snapshot *vfs.MemFS) *vfs.MemFS {
	t.Helper()
	fs := vfs.NewCrashableMem()
	_, err := vfs.Clone(snapshot, fs, "data", "backup")
	if err = errors.Join(err, storage.RestoreBackup(fs, "backup", "data")); err != nil {
		t.Fatal(err)
	}
	return fs
}

func removeAll(t *testing.T, fs *vfs.MemFS, names ...string) *vfs.MemFS {
	t.Helper()
	for _, name := range names {
		if err := fs.RemoveAll("data/" + name); err != nil {
			t.Fatal(err)
		}
	}
	return fs
}

func (c *cluster) wantRead(through store.NodeID, key store.Key, o store.ReadOptions, want ...string) {
	c.t.Helper()
	got, err := c.client(through).Get(c.t.Context(), key, o)
	if err != nil || !slices.Equal(values(got.Siblings), want) {
		c.t.Errorf("get %s through %s: %q, %v; want %q", key, through, values(got.Siblings), err, want)
	}
}

func (c *cluster) wantNoQuorum(through store.NodeID, key store.Key, o store.ReadOptions) {
	c.t.Helper()
	if got, err := c.client(through).Get(c.t.Context(), key, o); !errors.Is(err, store.ErrNoQuorum) {
		c.t.Errorf("get %s through %s with %+v: %q, %v; want ErrNoQuorum", key, through, o, values(got.Siblings), err)
	}
}

// n2 comes back without the write "last", which only n1 has besides, and n1 is down. A strict read
// must not miss that write, and a sloppy read must not wait for n1.
func TestReadsDuringRefill(t *testing.T) {
	for _, c := range []struct {
		name string
		disk func(t *testing.T, earlier, last *vfs.MemFS) *vfs.MemFS
	}{
		{"backup", func(t *testing.T, earlier, _ *vfs.MemFS) *vfs.MemFS { return restoredDisk(t, earlier) }},
		{"backup copied into place", func(t *testing.T, earlier, _ *vfs.MemFS) *vfs.MemFS {
			return removeAll(t, earlier, "identity", "history", "disks")
		}},
		{"snapshot", func(_ *testing.T, earlier, _ *vfs.MemFS) *vfs.MemFS { return earlier }},
		{"empty disk", func(*testing.T, *vfs.MemFS, *vfs.MemFS) *vfs.MemFS { return nil }},
		{"no databases", func(t *testing.T, _, last *vfs.MemFS) *vfs.MemFS {
			return removeAll(t, last, "data", "hints")
		}},
		{"no data and no identity", func(t *testing.T, _, last *vfs.MemFS) *vfs.MemFS {
			return removeAll(t, last, "data", "identity")
		}},
		{"earlier database", func(t *testing.T, earlier, last *vfs.MemFS) *vfs.MemFS {
			if _, err := vfs.Clone(earlier, removeAll(t, last, "data"), "data/data", "data/data"); err != nil {
				t.Fatal(err)
			}
			return last
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withClusterOfNodes(t, three, nil, func(t *testing.T, cl *cluster) {
				cl.put("n1", "first", "milk", toAllThree)
				cl.waitUntilSettled()
				earlier := cl.snapshot("n2")

				cl.stop("n2")
				cl.start("n2")
				cl.put("n2", "forgotten", "tea", toAllThree)
				cl.stop("n3")
				cl.put("n2", "last", "eggs", store.WriteOptions{Mode: store.Strict})
				cl.stop("n1")
				cl.stop("n2")

				cl.disks["n2"] = c.disk(t, earlier, cl.disks["n2"])
				cl.start("n2")
				cl.start("n3")
				time.Sleep(time.Minute)
				cl.stop("n2") // the node must remember the state of its disk
				cl.start("n2")
				time.Sleep(5 * time.Second)

				for _, through := range three[1:] {
					cl.wantRead(through, "first", store.ReadOptions{}, "milk")
					cl.wantNoQuorum(through, "last", strictRead)
					cl.wantNoQuorum(through, "last", store.ReadOptions{PR: 2})
					cl.wantRead(through, "unwritten", store.ReadOptions{})
				}

				cl.start("n1")
				cl.waitUntilSettled()
				cl.stop("n1")
				cl.wantRead("n3", "last", strictRead, "eggs")
			})
		})
	}
}

// The node's own answer comes first, but it counts only if too few others answer.
func TestRefillingNodeIsLastResort(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		earlier := c.snapshot("n2")
		c.put("n1", "cart", "milk", toAllThree)
		c.stop("n2")

		c.disks["n2"] = restoredDisk(t, earlier)
		c.start("n2")
		for c.status("n2").Unconfirmed {
			time.Sleep(time.Millisecond)
		}
		c.wantRead("n2", "cart", store.ReadOptions{R: 1}, "milk")
	})
}

func TestSnapshotOfStoppedNodeLosesNoWrite(t *testing.T) {
	withClusterOfNodes(t, three, nil, func(t *testing.T, c *cluster) {
		c.put("n1", "cart", "before", toAllThree)
		c.stop("n1")
		earlier := c.snapshot("n1")
		c.start("n1")
		c.put("n1", "cart", "forgotten", toAllThree)
		c.stop("n1")

		c.disks["n1"] = earlier
		c.start("n1")
		c.put("n1", "cart", "after", toAllThree)
		c.waitUntilSettled()

		got := values(c.agreedState("cart").Siblings)
		if slices.Sort(got); !slices.Equal(got, []string{"after", "before", "forgotten"}) {
			t.Errorf("the owners have %q, want all three writes", got)
		}
		if st, err := c.admin("n1").Status(t.Context()); err != nil || st.Counters["storage_amnesia"] != 1 {
			t.Errorf("amnesia: got %d alarms, %v; want 1", st.Counters["storage_amnesia"], err)
		}
	})
}

func TestFullDisksServeReads(t *testing.T) {
	var full atomic.Bool
	configure := func(c *node.Config) {
		c.Disk = func(kv storage.KV) storage.KV { return failingDisk{kv, &full} }
	}

	withClusterOfNodes(t, three, configure, func(t *testing.T, c *cluster) {
		c.put("n1", "cart", "milk", toAllThree)
		full.Store(true)
		for _, id := range three {
			if _, err := c.client(id).Put(t.Context(), "other", []byte("eggs"), nil, store.WriteOptions{W: 1}); err == nil {
				t.Fatal("a full disk took a write")
			}
		}
		time.Sleep(10 * time.Second)

		for _, id := range three {
			c.wantRead(id, "cart", store.ReadOptions{}, "milk")
			c.wantRead(id, "cart", store.ReadOptions{R: 3, Mode: store.Strict}, "milk")
			if page, err := c.client(id).List(t.Context(), "", "", 0); err != nil || len(page.Keys) != 1 {
				t.Errorf("list through %s: %q, %v; want one key", id, page.Keys, err)
			}

			st, err := c.admin(id).Status(t.Context())
			if err != nil || st.Peers[0].Up && st.Peers[1].Up {
				t.Errorf("%s believes %+v, %v; want a peer down for writes, or the reads prove little", id, st.Peers, err)
			}
		}
	})
}

// A node that has sent no write to the full owners learns from their answers that it has to ask
// the fallback nodes.
func TestFullOwnersDoNotHideWritesOfFallbackNodes(t *testing.T) {
	for name, o := range map[string]store.ReadOptions{
		"default": {}, "sampled": {Repair: store.RepairSampled}, "basic quorum": {NotFound: store.NotFoundBasicQuorum},
	} {
		t.Run(name, func(t *testing.T) {
			full := map[store.NodeID]*atomic.Bool{}
			configure := func(c *node.Config) {
				isFull := new(atomic.Bool)
				full[c.ID], c.Disk = isFull, func(kv storage.KV) storage.KV { return failingDisk{kv, isFull} }
			}

			withConfiguredCluster(t, configure, func(t *testing.T, c *cluster) {
				key, list := c.keyLedBy("n1")
				for _, id := range list[:3] {
					full[id].Store(true)
				}
				c.waitFor("a write on the fallback nodes", func() bool {
					_, err := c.client(list[3]).Update(t.Context(), key, func([]store.Sibling) ([]byte, error) {
						return []byte("milk"), nil
					})
					return err == nil
				})

				c.stop(list[4]) // it forgets which owners are full
				c.start(list[4])
				for _, through := range slices.Backward(list) {
					got, err := c.client(through).Get(t.Context(), key, o)
					if err != nil || !slices.Contains(values(got.Siblings), "milk") {
						t.Errorf("get through %s: %q, %v; want milk", through, values(got.Siblings), err)
					}
				}
			})
		})
	}
}

// An empty node copies a deleted value from a snapshot, before either meets the intact owner.
func TestEmptyNodeDoesNotPassOnDeletedValues(t *testing.T) {
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		c.put("n1", "secret", "old", toAllThree)
		earlier := c.snapshot("n2")
		c.deleteKey("n1", "secret")
		c.waitFor("collection", func() bool { return c.isCollected("secret") })
		for _, id := range three {
			c.crash(id)
		}

		c.disks["n1"], c.disks["n2"] = nil, earlier
		c.start("n1")
		c.start("n2")
		time.Sleep(10 * time.Second)
		if got, err := c.admin("n1").ReadReplica(t.Context(), "secret"); err != nil || len(got.Siblings) == 0 {
			t.Fatalf("n1 has %q, %v; want it to have copied the value", values(got.Siblings), err)
		}

		c.start("n3")
		c.waitUntilFenced(three[:2]...)
		c.discardData(three[:2]...)
		c.waitUntilSettled()
		c.wantRead("n3", "secret", store.ReadOptions{R: 3, Mode: store.Strict})
	})
}

// A stallingLink holds the replies to one method until release is closed, as a process does that is
// paused after it has received them. It refuses the other method that returns records.
type stallingLink struct {
	node.Connection
	method  string
	stalled *atomic.Bool
	release chan struct{}
}

func (l stallingLink) Invoke(ctx context.Context, method string, args, reply any, o ...grpc.CallOption) error {
	if method != storepb.Peer_Fetch_FullMethodName && method != storepb.Peer_ReplicaGet_FullMethodName {
		return l.Connection.Invoke(ctx, method, args, reply, o...)
	}
	if method != l.method {
		return status.Error(codes.Internal, "the test allows only "+l.method)
	}

	err := l.Connection.Invoke(ctx, method, args, reply, o...)
	if err == nil {
		l.stalled.Store(true)
		<-l.release
	}
	return err
}

// An empty node has asked an old disk for a deleted value. It learns of the sweeps before it stores
// the reply, and so is not fenced.
func TestEmptyNodeRefusesCopyThatWasInFlight(t *testing.T) {
	for name, method := range map[string]string{
		"anti-entropy": storepb.Peer_ReplicaGet_FullMethodName, "refill": storepb.Peer_Fetch_FullMethodName,
	} {
		t.Run(name, func(t *testing.T) {
			withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
				c.put("n1", "secret", "old", toAllThree)
				c.waitUntilSettled()
				earlier := c.snapshot("n2")
				c.deleteKey("n1", "secret")
				c.waitFor("collection", func() bool { return c.isCollected("secret") })
				for _, id := range three {
					c.crash(id)
				}

				var stalled atomic.Bool
				release := make(chan struct{})
				c.configure = func(k *node.Config) {
					enableCollection(k)
					if dial := k.Peers; k.ID == "n1" {
						k.Peers = func(to store.Member) node.Connection {
							if to.ID != "n2" {
								return dial(to)
							}
							return stallingLink{dial(to), method, &stalled, release}
						}
					} else {
						k.RepairInterval = -1 // n2 must not send the value by itself
					}
				}
				c.disks["n1"], c.disks["n2"] = nil, earlier
				c.start("n1")
				c.start("n2")
				c.waitFor("n1 to ask for the value", stalled.Load)

				c.configure = enableCollection
				c.start("n3")
				c.waitFor("n1 to learn of the sweeps", func() bool { return c.nodes["n1"].Layouts().Swept() > 0 })
				close(release)
				time.Sleep(time.Minute)
				for _, id := range []store.NodeID{"n1", "n3"} {
					if got, err := c.admin(id).ReadReplica(t.Context(), "secret"); err != nil || len(got.Siblings) > 0 {
						t.Errorf("%s has %q, %v; want no value", id, values(got.Siblings), err)
					}
				}

				c.put("n3", "cart", "milk", store.WriteOptions{W: 2, Mode: store.Strict}) // needs n1
			})
		})
	}
}

// After a leave, n2 owns partitions that it did not own in the first layout. It loses its database,
// and starts before any other node.
func TestRefillUsesTheCurrentLayout(t *testing.T) {
	for name, lost := range map[string][]string{
		"with the file history": {"data"}, "without it": {"data", "history"},
	} {
		t.Run(name, func(t *testing.T) {
			withClusterOfNodes(t, five[:4], nil, func(t *testing.T, c *cluster) {
				c.commitChange("n1", client.Wish{Kind: client.WishLeave, Node: "n4"})
				c.waitForMembers(three...)
				c.stop("n4")
				c.stop("n3")
				for i := range 40 {
					c.put("n1", store.Key(fmt.Sprint(i)), "milk", store.WriteOptions{Mode: store.Strict})
				}
				c.stop("n1")
				c.stop("n2")

				removeAll(t, c.disks["n2"], lost...)
				c.start("n2")
				if got := c.nodes["n2"].Layouts().Stamp().Number; (got == 2) == slices.Contains(lost, "history") {
					t.Errorf("n2 starts with version %d of the layout", got)
				}
				time.Sleep(10 * time.Second)
				c.start("n3")
				time.Sleep(time.Minute)

				for i := range 40 {
					c.wantNoQuorum("n3", store.Key(fmt.Sprint(i)), strictRead)
				}
			})
		})
	}
}

// Four of five nodes return to backups from before a leave, and the only one that knows of the
// leave is down. The four must not take their agreement for a confirmation of the old layout.
func TestRestoredNodesDoNotConfirmEachOthersLayout(t *testing.T) {
	withClusterOfNodes(t, five, nil, func(t *testing.T, c *cluster) {
		backups := map[store.NodeID]*vfs.MemFS{}
		for _, id := range five[1:] {
			backups[id] = c.snapshot(id)
		}

		c.commitChange("n1", client.Wish{Kind: client.WishLeave, Node: "n5"})
		c.waitForMembers(five[:4]...)
		for i := range 40 {
			c.put("n1", store.Key(fmt.Sprint(i)), "milk", toAllThree)
		}

		for _, id := range five {
			c.stop(id)
		}
		for _, id := range five[1:] {
			c.disks[id] = restoredDisk(t, backups[id])
			c.start(id)
			c.keepData(id)
		}
		time.Sleep(time.Minute)

		for i := range 40 {
			c.wantNoQuorum("n2", store.Key(fmt.Sprint(i)), strictRead)
		}
	})
}

// Every start begins new actors, and pruning removes the old ones.
func TestVectorsStayBoundedUnderDailyRestarts(t *testing.T) {
	testmark.Slow(t)
	withClusterOfNodes(t, three, enableCollection, func(t *testing.T, c *cluster) {
		for day := range 30 {
			for _, id := range three {
				c.stop(id)
				c.start(id)
				time.Sleep(2 * time.Second)
			}

			var written store.WriteResult
			for _, id := range three {
				var err error
				written, err = c.client(id).Update(t.Context(), "cart", func([]store.Sibling) ([]byte, error) {
					return fmt.Append(nil, day), nil
				})
				if err != nil {
					t.Fatal(err)
				}
			}

			// An actor of each node from today, and one from yesterday.
			if got := written.Meta.VectorEntries; got > 2*len(three) || day > 0 && got <= len(three) {
				t.Fatalf("day %d: the vector has %d entries, want 4 to 6", day, got)
			}
			time.Sleep(time.Minute)
		}
	})
}
