package transfer

import (
	"bytes"
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A testCluster is a set of nodes with real storage and only transfers between them, so that
// anti-entropy cannot hide a record that a transfer misses.
type testCluster struct {
	t       *testing.T
	disks   map[store.NodeID]*storage.Replica
	engines map[store.NodeID][]storage.KV // the databases of each node: data, hints
	down    map[store.NodeID]bool
	h       transition.History // shared by all nodes
	fetched map[store.NodeID]int
	handed  map[store.NodeID]int

	mostHandedAtOnce int // records
}

func (c *testCluster) Now() transition.History { return c.h }

// A directPeers implements Peers by calling the other nodes' storage directly.
type directPeers struct{ w *testCluster }

func (dp directPeers) disk(n store.NodeID) (*storage.Replica, error) {
	if dp.w.down[n] {
		return nil, store.ErrDown
	}
	return dp.w.disks[n], nil
}

func (dp directPeers) TreeNodes(
	_ context.Context, from store.NodeID, p ring.Partition, groups []int,
) (out []merkle.Sums, err error) {
	d, err := dp.disk(from)
	if err != nil {
		return nil, err
	}
	if len(groups) == 0 {
		return []merkle.Sums{d.TreeGroups(p)}, nil
	}
	for _, g := range groups {
		out = append(out, d.TreeSegments(p, g))
	}
	return out, nil
}

func (dp directPeers) TreeLeaves(
	ctx context.Context, from store.NodeID, p ring.Partition, segments []merkle.Segment, after store.Key, limit int,
) ([]merkle.Leaf, bool, error) {
	d, err := dp.disk(from)
	if err != nil {
		return nil, false, err
	}
	leaves, more, err := d.TreeLeaves(ctx, p, segments[0], after, limit)
	if more || err != nil || len(segments) == 1 || len(leaves) == limit {
		return leaves, more || len(segments) > 1, err
	}
	rest, more, err := dp.TreeLeaves(ctx, from, p, segments[1:], "", limit-len(leaves))
	return append(leaves, rest...), more, err
}

// Fetch returns at most two records, so that callers must ask again.
func (dp directPeers) Fetch(
	ctx context.Context, from store.NodeID, p ring.Partition, keys []store.Key,
) (out []Fetched, err error) {
	d, err := dp.disk(from)
	if err != nil {
		return nil, err
	}
	for _, k := range keys[:min(2, len(keys))] {
		s, err := d.State(ctx, p, k)
		if err != nil {
			return nil, err
		}
		dp.w.fetched[from]++
		out = append(out, Fetched{Set: s.Set, Pruned: s.Pruned, SizeBytes: len(s.Set.Encode())})
	}
	return out, nil
}

func (dp directPeers) HandOver(ctx context.Context, to store.NodeID, p ring.Partition, states []storage.State) error {
	d, err := dp.disk(to)
	if err != nil {
		return err
	}
	dp.w.handed[to] += len(states)
	dp.w.mostHandedAtOnce = max(dp.w.mostHandedAtOnce, len(states))
	_, err = d.MergeAll(ctx, p, states)
	return err
}

var nodes = []store.NodeID{"n1", "n2", "n3", "n4"}

func roles(ids ...store.NodeID) (out []ring.Role) {
	for _, id := range ids {
		out = append(out, ring.DefaultRoles([]store.Member{{ID: id, Address: string(id) + ":1"}})...)
	}
	return out
}

// newTestCluster returns a cluster of n1, n2 and n3 with a pending change that replaces n3 by n4.
// Every member owns every partition.
func newTestCluster(t *testing.T) *testCluster {
	t.Helper()
	c := &testCluster{
		t: t, disks: map[store.NodeID]*storage.Replica{}, engines: map[store.NodeID][]storage.KV{},
		down: map[store.NodeID]bool{}, fetched: map[store.NodeID]int{},
		handed: map[store.NodeID]int{},
	}

	var first []store.Member
	for _, r := range roles(nodes[:3]...) {
		first = append(first, r.Member)
	}

	l, err := ring.New(ring.Options{Members: first, Partitions: 2})
	if err != nil {
		t.Fatal(err)
	}
	if c.h, err = transition.New(l).Commit("n1", 2, roles("n1", "n2", "n4")); err != nil {
		t.Fatal(err)
	}

	for _, n := range nodes {
		d, err := storage.Open(storage.Options{
			FS: vfs.NewMem(), Dir: "d", Self: n, Rand: seededRand(n),
			Wrap: func(kv storage.KV) storage.KV {
				c.engines[n] = append(c.engines[n], kv)
				return kv
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		})
		c.disks[n] = d
	}
	return c
}

func seededRand(n store.NodeID) store.Rand {
	return func(names ...uint64) uint64 {
		h := fnv.New64a()
		fmt.Fprint(h, n, names)
		return h.Sum64()
	}
}

// start starts a node's transfers, with an interval so long that no background round runs.
func (c *testCluster) start(n store.NodeID) *Transfers {
	c.t.Helper()
	t, err := Start(Options{
		Self: n, Placement: c, Local: c.disks[n], Peers: directPeers{c}, Rand: seededRand(n),
		Interval: time.Hour, Page: 2, Batch: 3,
	})
	if err != nil {
		c.t.Fatal(err)
	}

	c.t.Cleanup(func() {
		if err := t.Close(); err != nil {
			c.t.Error(err)
		}
	})
	return t
}

func (c *testCluster) partitionOf(key store.Key) ring.Partition {
	return c.h.Newest().Layout.Partition(key)
}

func (c *testCluster) put(n store.NodeID, key store.Key, hintFor store.NodeID) {
	c.t.Helper()
	if _, err := c.disks[n].Put(c.t.Context(), c.partitionOf(key), key, hintFor,
		storage.Write{Value: []byte(n)}); err != nil {
		c.t.Fatal(err)
	}
}

// valuesOn returns a node's values of a key. Each value is the name of the node that wrote it.
func (c *testCluster) valuesOn(n store.NodeID, key store.Key) (out []string) {
	c.t.Helper()
	set, err := c.disks[n].Record(c.t.Context(), c.partitionOf(key), key)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, s := range set.Siblings() {
		out = append(out, string(s.Value))
	}
	slices.Sort(out)
	return out
}

func keys(prefix string, count int) (out []store.Key) {
	for i := range count {
		out = append(out, store.Key(fmt.Sprint(prefix, i)))
	}
	return out
}

func (c *testCluster) settle() {
	for range 3 {
		for _, n := range c.h.Waits() {
			next := c.h.Next(n)
			c.h = c.h.Acked(n, next.Ack).Synced(n, next.Sync).SyncAcked(n, next.SyncAck)
		}
	}
	if !c.h.Settled() {
		c.t.Fatal("not settled")
	}
}

// Each old owner has some writes that no other has, and the new owner already has some too.
func TestNewOwnerCopiesFromAllOldOwners(t *testing.T) {
	c := newTestCluster(t)
	for _, n := range nodes {
		for _, k := range append(keys("of "+string(n)+" ", 20), keys("of all ", 20)...) {
			c.put(n, k, "")
		}
	}

	c.down["n3"] = true
	n4, v := c.start("n4"), c.h.Newest()
	if err := n4.Sync(t.Context(), c.h, v); err == nil {
		t.Fatal("synced without one of the old owners")
	}

	before := c.fetched["n1"] + c.fetched["n2"]
	if before == 0 {
		t.Fatal("the others were not asked")
	}

	c.down["n3"] = false
	if err := n4.Sync(t.Context(), c.h, v); err != nil {
		t.Fatal(err)
	}
	if again := c.fetched["n1"] + c.fetched["n2"]; again != before {
		t.Errorf("%d records were fetched once more", again-before)
	}

	for _, n := range nodes {
		for _, k := range keys("of "+string(n)+" ", 20) {
			if got := c.valuesOn("n4", k); !slices.Equal(got, []string{string(n)}) {
				t.Fatalf("%q: got %q, want %s", k, got, n)
			}
		}
	}

	for _, k := range keys("of all ", 20) {
		if got := c.valuesOn("n4", k); !slices.Equal(got, []string{"n1", "n2", "n3", "n4"}) {
			t.Fatalf("%q: got %q, want all siblings", k, got)
		}
	}

	// After a restart the hash trees show what was copied. Only the keys for which n4 has
	// additional siblings are fetched again.
	clear(c.fetched)
	if err := c.start("n4").Sync(t.Context(), c.h, v); err != nil {
		t.Fatal(err)
	}
	if got := c.fetched["n1"] + c.fetched["n2"] + c.fetched["n3"]; got != 60 {
		t.Errorf("a restart fetched %d records, want the 20 that differ from each of three", got)
	}
}

// A new owner receives the entries that the old owners have pruned from a vector.
func TestNewOwnerReceivesPrunedEntries(t *testing.T) {
	c := newTestCluster(t)
	c.put("n1", "k", "")
	set, err := c.disks["n1"].Record(t.Context(), c.partitionOf("k"), "k")
	if err != nil {
		t.Fatal(err)
	}

	state := storage.State{
		Key: "k", Set: set,
		Pruned: version.Vector{{Node: 7, Epoch: 1, Counter: 3}},
	}
	for _, n := range nodes[:3] {
		if _, err := c.disks[n].MergeAll(t.Context(), c.partitionOf("k"), []storage.State{state}); err != nil {
			t.Fatal(err)
		}
	}

	if err := c.start("n4").Sync(t.Context(), c.h, c.h.Newest()); err != nil {
		t.Fatal(err)
	}
	if got, err := c.disks["n4"].State(t.Context(), c.partitionOf("k"), "k"); err != nil ||
		!got.Pruned.Equal(state.Pruned) || !got.Set.Equal(set) {
		t.Errorf("got %v, %v, want %v", got, err, state)
	}
}

func TestNodeThatWasRemovedByForceIsNotAsked(t *testing.T) {
	c := newTestCluster(t)
	c.put("n1", "k", "")
	h, err := c.h.ForceRemove("n1", 3, "n3")
	if err != nil {
		t.Fatal(err)
	}
	c.h, c.down["n3"] = h, true
	if err := c.start("n4").Sync(t.Context(), h, h.Newest()); err != nil || len(c.valuesOn("n4", "k")) != 1 {
		t.Errorf("got %q, %v; want one value", c.valuesOn("n4", "k"), err)
	}
}

// The leaving node has writes that no other node has, as after a late hint.
func TestLeavingNodeHandsOverLateWrites(t *testing.T) {
	c := newTestCluster(t)
	for _, k := range keys("late ", 10) {
		c.put("n3", k, "")
	}

	c.put("n3", "hinted", "n1")
	n3, v := c.start("n3"), c.h.Newest()
	if err := n3.HandOver(t.Context(), c.h, v); err == nil {
		t.Error("it may leave with a hint")
	}

	hints, _, err := c.disks["n3"].NextHints(t.Context(), "n1", nil, 10)
	if err != nil || len(hints) != 1 {
		t.Fatalf("%d hints, %v; want 1", len(hints), err)
	}
	if _, err := c.disks["n3"].DropHint(t.Context(), hints[0]); err != nil {
		t.Fatal(err)
	}
	if err := n3.HandOver(t.Context(), c.h, v); err != nil {
		t.Fatal(err)
	}

	for _, n := range []store.NodeID{"n1", "n2", "n4"} {
		for _, k := range keys("late ", 10) {
			if got := c.valuesOn(n, k); !slices.Equal(got, []string{"n3"}) {
				t.Fatalf("%s, %q: got %q; want n3", n, k, got)
			}
		}
	}
}

// corruptRecord makes a node's record of a key unreadable.
func (c *testCluster) corruptRecord(n store.NodeID, key store.Key) {
	c.t.Helper()
	data, damaged := c.engines[n][0], 0
	var b storage.Batch
	if err := data.Scan([]byte("d/"), []byte("d0"), func(at, value []byte) bool {
		if bytes.HasSuffix(at, []byte(key)) {
			b.Set(bytes.Clone(at), append([]byte{^value[0]}, value[1:]...))
			damaged++
		}
		return true
	}); err != nil || damaged != 1 {
		c.t.Fatalf("corrupted %d records with error %v, want 1 and no error", damaged, err)
	}

	if err := data.Apply(&b, true); err != nil {
		c.t.Fatal(err)
	}
}

// An aborted change leaves records on a node that never became their owner.
func TestRecordsAreDroppedOnceAllOwnersHaveThem(t *testing.T) {
	c := newTestCluster(t)
	for _, k := range keys("copied ", 20) {
		c.put("n1", k, "")
	}

	for _, k := range keys("only here ", 20) {
		c.put("n4", k, "")
	}

	n4 := c.start("n4")
	if err := n4.Sync(t.Context(), c.h, c.h.Newest()); err != nil {
		t.Fatal(err)
	}

	var err error
	if c.h, err = c.h.Abort("n1", 3); err != nil {
		t.Fatal(err)
	}
	if err := n4.dropUnownedPartitions(t.Context()); err != nil || len(c.valuesOn("n4", "copied 0")) == 0 {
		t.Fatalf("dropped while the change is pending, %v", err)
	}

	c.settle()
	c.down["n2"] = true
	if err := n4.dropUnownedPartitions(t.Context()); err == nil || len(c.valuesOn("n4", "only here 0")) == 0 {
		t.Fatalf("dropped what an owner may lack, %v", err)
	}

	c.down["n2"] = false
	c.corruptRecord("n4", "copied 7") // n4 is no owner, so anti-entropy never restores it
	for range 2 {                     // the first round detects the damage
		if err := n4.dropUnownedPartitions(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if held := n4.Foreign(); len(held) > 0 || n4.Stats().Dropped != 39 {
		t.Errorf("still held: %+v, %+v; want nothing held and 39 dropped", held, n4.Stats())
	}

	for _, n := range nodes[:3] {
		for _, k := range append(keys("copied ", 20), keys("only here ", 20)...) {
			// n4 could not read its copy, so only n1 has that key
			if len(c.valuesOn(n, k)) != 1 && !(k == "copied 7" && n != "n1") {
				t.Fatalf("%s has lost %q", n, k)
			}
		}
	}
}

func TestLargeRecordsAreHandedOverOneByOne(t *testing.T) {
	c := newTestCluster(t)
	for _, k := range keys("only here ", 20) {
		c.put("n4", k, "")
	}

	var err error
	if c.h, err = c.h.Abort("n1", 3); err != nil {
		t.Fatal(err)
	}
	c.settle()

	n4 := c.start("n4")
	n4.opts.BatchBytes = 1
	if err := n4.dropUnownedPartitions(t.Context()); err != nil || c.handed["n1"] != 20 || c.mostHandedAtOnce != 1 {
		t.Errorf("got %v and %d records, up to %d at once; want 20, one by one",
			err, c.handed["n1"], c.mostHandedAtOnce)
	}
}

// Members refuse hints from a removed node, so it hands them over as records.
func TestRemovedNodeHandsOverItsHints(t *testing.T) {
	c := newTestCluster(t)
	c.settle()
	for _, k := range keys("hint ", 7) {
		c.put("n3", k, "n1")
	}

	n3 := c.start("n3")
	c.down["n2"] = true
	if err := n3.dropUnownedPartitions(t.Context()); err == nil {
		t.Fatal("an owner was passed over")
	}

	c.down["n2"] = false
	if err := n3.dropUnownedPartitions(t.Context()); err != nil || c.disks["n3"].Stats().Hints > 0 {
		t.Fatalf("%d hints are left, %v; want none", c.disks["n3"].Stats().Hints, err)
	}

	for _, n := range []store.NodeID{"n1", "n2", "n4"} {
		if got := c.valuesOn(n, "hint 6"); !slices.Equal(got, []string{"n3"}) {
			t.Errorf("%s: got %q, want n3", n, got)
		}
	}
}

// A misreadingDisk fails to read records for a handover, but can read them otherwise.
type misreadingDisk struct{ Local }

func (misreadingDisk) State(context.Context, ring.Partition, store.Key) (storage.State, error) {
	return storage.State{}, store.ErrCorrupt
}

func TestUnsentRecordIsNotDropped(t *testing.T) {
	c := newTestCluster(t)
	c.put("n4", "only here", "")
	var err error
	if c.h, err = c.h.Abort("n1", 3); err != nil {
		t.Fatal(err)
	}
	c.settle()
	n4 := c.start("n4")
	n4.opts.Local = misreadingDisk{n4.opts.Local}
	if err := n4.dropUnownedPartitions(t.Context()); err != nil || len(c.valuesOn("n4", "only here")) == 0 {
		t.Errorf("dropped a record that no owner has, %v", err)
	}
}
