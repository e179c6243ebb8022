package reap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A fakeCluster is three nodes that hold the same tombstones in one partition.
type fakeCluster struct {
	h      transition.History
	have   map[store.NodeID]map[store.Key]bool
	keeps  map[store.NodeID]bool // nodes on which the actor of the record "w" is not retired
	drops  []string              // "node: keys", in order
	refuse map[store.NodeID]bool // nodes on which DropAll fails
	lacks  store.NodeID          // the node that lacks the first key
	waits  string                // the reason why n3 is not ready
	during func()                // called while owners are asked
}

func (c *fakeCluster) Now() transition.History                              { return c.h }
func (c *fakeCluster) JoinsEnded(context.Context, transition.Version) error { return nil }

func (c *fakeCluster) Change(
	_ context.Context, f func(transition.History) (transition.History, error),
) (transition.History, error) {
	h, err := f(c.h)
	if err == nil {
		c.h = h
	}
	return h, err
}

// settle completes the pending layout change on all nodes.
func (c *fakeCluster) settle() {
	for range 3 {
		for _, n := range c.h.Waits() {
			next := c.h.Next(n)
			c.h = c.h.Acked(n, next.Ack).Synced(n, next.Sync).SyncAcked(n, next.SyncAck)
		}
	}
}

// A fakeDisk is the fake storage of one node.
type fakeDisk struct {
	*fakeCluster
	id store.NodeID
}

func (d fakeDisk) Tombstones(
	_ context.Context, p ring.Partition, _ int64, _ store.Key, _ int,
) (leaves []merkle.Leaf, next store.Key, err error) {
	for _, k := range []store.Key{"a", "b"} {
		if p == 0 && d.have[d.id][k] {
			leaves = append(leaves, merkle.Leaf{Key: k, Sum: merkle.Sum{1}})
		}
	}
	return leaves, "", nil
}

func (d fakeDisk) Confirm(_ context.Context, _ ring.Partition, leaves []merkle.Leaf) ([]bool, error) {
	if d.during != nil {
		d.during()
	}
	equal := make([]bool, len(leaves))
	for i, l := range leaves {
		equal[i] = d.have[d.id][l.Key] && (d.lacks != d.id || l.Key != "a")
	}
	return equal, nil
}

func (d fakeDisk) DropAll(_ context.Context, _ ring.Partition, known []merkle.Leaf) (int, error) {
	if d.refuse[d.id] {
		return 0, errors.New("sorry")
	}
	keys := ""
	for _, l := range known {
		delete(d.have[d.id], l.Key)
		keys += string(l.Key)
	}
	d.drops = append(d.drops, fmt.Sprintf("%s: %s", d.id, keys))
	return len(known), nil
}

// Retired reports the retired entries of the record "w", if the node has that record.
func (d fakeDisk) Retired(
	_ context.Context, p ring.Partition, most int, _ store.Key, _ int,
) (found []storage.Retired, next store.Key, err error) {
	if p == 0 && most == 3 && d.have[d.id]["w"] {
		found = append(found, storage.Retired{Key: "w", Entries: entries})
	}
	return found, "", nil
}

func (d fakeDisk) ConfirmRetired(
	_ context.Context, _ ring.Partition, asked []storage.Retired,
) (agreed []storage.Retired, err error) {
	for _, a := range asked {
		if d.have[d.id][a.Key] && !d.keeps[d.id] {
			agreed = append(agreed, a)
		}
	}
	return agreed, nil
}

func (d fakeDisk) Prune(_ context.Context, _ ring.Partition, known []storage.Retired) (int, error) {
	for _, k := range known {
		delete(d.have[d.id], k.Key)
		d.drops = append(d.drops, fmt.Sprintf("%s prunes %s", d.id, k.Key))
	}
	return len(known), nil
}

func (d fakeDisk) HintsHeld() int                                   { return 0 }
func (d fakeDisk) Trees(func(ring.Partition) bool) []admin.TreeStat { return nil }

// fakePeers reach the disks of the others.
type fakePeers struct{ *fakeCluster }

func (p fakePeers) Confirm(
	ctx context.Context, _ transition.Stamp, of store.NodeID, part ring.Partition, leaves []merkle.Leaf,
) ([]bool, error) {
	return fakeDisk{p.fakeCluster, of}.Confirm(ctx, part, leaves)
}

func (p fakePeers) Ready(_ context.Context, _ transition.Stamp, is store.NodeID) (string, error) {
	if is == "n3" {
		return p.waits, nil
	}
	return "", nil
}

func (p fakePeers) Drop(
	ctx context.Context, _ transition.Stamp, on store.NodeID, part ring.Partition, leaves []merkle.Leaf,
) (int, error) {
	return fakeDisk{p.fakeCluster, on}.DropAll(ctx, part, leaves)
}

func (p fakePeers) ConfirmRetired(
	ctx context.Context, _ transition.Stamp, of store.NodeID, part ring.Partition, asked []storage.Retired,
) ([]storage.Retired, error) {
	return fakeDisk{p.fakeCluster, of}.ConfirmRetired(ctx, part, asked)
}

func (p fakePeers) Prune(
	ctx context.Context, _ transition.Stamp, on store.NodeID, part ring.Partition, known []storage.Retired,
) (int, error) {
	return fakeDisk{p.fakeCluster, on}.Prune(ctx, part, known)
}

// entries holds one retired vector entry.
var entries = version.Vector{{Node: 7, Epoch: 1, Counter: 3}}

// newTestReaper returns the cluster and the reaper of the first owner of partition 0, whose loop
// does not run.
func newTestReaper(t *testing.T) (*fakeCluster, *Reaper, []store.NodeID) {
	t.Helper()
	nodes := []store.NodeID{"n1", "n2", "n3", "n4"}
	var members []store.Member
	for _, n := range nodes {
		members = append(members, store.Member{ID: n, Address: string(n) + ":1"})
	}

	l, err := ring.New(ring.Options{Members: members, Partitions: 8, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}

	c := &fakeCluster{
		h: transition.New(l), have: map[store.NodeID]map[store.Key]bool{},
		refuse: map[store.NodeID]bool{},
	}

	owners := l.Owners(0)
	for _, o := range owners {
		c.have[o] = map[store.Key]bool{"a": true, "b": true}
	}

	r, err := Start(Options{
		Self: owners[0], Placement: c, Keeper: c, Local: fakeDisk{c, owners[0]},
		Peers: fakePeers{c}, Rand: func(...uint64) uint64 { return 0 },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return c, r, owners
}

func TestCollectionTakesItsSteps(t *testing.T) {
	c, r, owners := newTestReaper(t)
	c.lacks = owners[1]
	if _, err := r.gatherAndStartSweep(t.Context()); err != nil || c.h.Newest().Kind != transition.Sweep {
		t.Fatalf("%v, newest %s; want a sweep", err, c.h.Newest())
	}
	if err := r.advanceRound(t.Context()); err == nil || len(c.drops) > 0 {
		t.Errorf("a sweep that has not settled: %v, dropped %v", err, c.drops)
	}

	c.settle()
	if c.waits = "2 hints"; owners[0] != "n3" {
		if err := r.advanceRound(t.Context()); err == nil || len(c.drops) > 0 {
			t.Errorf("a member that is not ready: %v, dropped %v", err, c.drops)
		}
	}

	c.waits = ""
	if err := r.advanceRound(t.Context()); err != nil || len(c.drops) > 0 || c.h.Newest().Kind != transition.Sweep {
		t.Errorf("all are ready, of which no disk has a note yet: %v, dropped %v, newest %s",
			err, c.drops, c.h.Newest())
	}

	c.settle()
	if err := r.advanceRound(t.Context()); err != nil {
		t.Error(err)
	}

	// The key that one owner lacked is kept. The first owner deletes last.
	want := []string{string(owners[2]) + ": b", string(owners[1]) + ": b", string(owners[0]) + ": b"}
	if !slices.Equal(c.drops, want) {
		t.Errorf("dropped %v, want %v", c.drops, want)
	}
	if s := r.Stats(); s.Confirmed != 1 || s.Collected != 1 {
		t.Errorf("Confirmed = %d and Collected = %d, want 1 and 1", s.Confirmed, s.Collected)
	}
}

// finishRound runs the last steps of a round: the readiness check with the second sweep, then the
// drop.
func (r *Reaper) finishRound(t *testing.T, c *fakeCluster) error {
	t.Helper()
	if err := r.advanceRound(t.Context()); err != nil || len(c.drops) > 0 && len(r.round.batches) == 0 {
		t.Fatalf("%v, dropped %v; want no error, and the round still open", err, c.drops)
	}
	c.settle()
	return r.advanceRound(t.Context())
}

// Vector entries are pruned by the same steps as tombstones, and only if all owners agree that the
// actor is retired.
func TestRetiredActorsArePruned(t *testing.T) {
	c, r, owners := newTestReaper(t)
	for _, o := range owners {
		c.have[o] = map[store.Key]bool{"w": true}
	}

	c.keeps = map[store.NodeID]bool{owners[2]: true}
	if _, err := r.gatherAndStartSweep(t.Context()); err != nil || len(r.round.batches) > 0 || !c.h.Settled() {
		t.Fatalf("%v, held %v; want no batch and no sweep", err, r.round.batches)
	}

	c.keeps = nil
	if _, err := r.gatherAndStartSweep(t.Context()); err != nil || len(r.round.batches) != 1 {
		t.Fatalf("%v, held %v; want one batch", err, r.round.batches)
	}

	c.settle()
	if err := r.finishRound(t, c); err != nil {
		t.Error(err)
	}

	want := []string{
		string(owners[2]) + " prunes w", string(owners[1]) + " prunes w",
		string(owners[0]) + " prunes w",
	}
	if !slices.Equal(c.drops, want) || r.Stats().Pruned != 1 {
		t.Errorf("got drops %v and %d pruned, want %v and 1", c.drops, r.Stats().Pruned, want)
	}
}

// A settled plan ends in-flight writes, as a sweep does. But it leaves no note that would detect a
// rolled-back disk, so it cannot replace a sweep.
func TestPlanDoesNotReplaceASweep(t *testing.T) {
	plan := func(c *fakeCluster) {
		t.Helper()
		roles := slices.Clone(c.h.Newest().Layout.Roles())
		roles[3].Address = "elsewhere:1"
		h, err := c.h.Commit(roles[0].ID, c.h.Newest().Number+1, roles)
		if err != nil {
			t.Fatal(err)
		}
		c.h = h
	}
	for _, before := range []bool{true, false} {
		c, r, _ := newTestReaper(t)
		if _, err := r.gatherAndStartSweep(t.Context()); err != nil {
			t.Fatal(err)
		}

		if before { // the plan supersedes the first sweep
			plan(c)
			c.settle()
		} else { // the plan follows the second sweep
			c.settle()
			if err := r.advanceRound(t.Context()); err != nil {
				t.Fatal(err)
			}
			plan(c)
			c.settle()
		}

		for range 4 {
			swept := c.h.Swept()
			if err := r.advanceRound(t.Context()); err != nil {
				t.Fatal(err)
			}
			if len(c.drops) > 0 && swept <= r.round.readyAt.Number {
				t.Errorf("plan first %t: dropped at sweep %d, all were ready by version %d",
					before, swept, r.round.readyAt.Number)
			}
			c.settle()
		}

		if len(c.drops) == 0 {
			t.Errorf("plan first %t: nothing was dropped", before)
		}
	}
}

// The first owner keeps its tombstone until all other owners have deleted theirs, so a later round
// finds the key again after a failure.
func TestFailedDropIsRetriedInALaterRound(t *testing.T) {
	c, r, owners := newTestReaper(t)
	c.refuse[owners[1]] = true
	for range 2 {
		if _, err := r.gatherAndStartSweep(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.settle()
		if err := r.finishRound(t, c); err == nil || !c.have[owners[0]]["a"] ||
			!c.have[owners[1]]["a"] || c.have[owners[2]]["a"] {
			t.Fatalf("%v, left %v; want an error, and key a dropped only on the third owner", err, c.have)
		}
		c.have[owners[2]] = map[store.Key]bool{"a": true, "b": true} // simulates anti-entropy
	}

	c.refuse = nil
	if _, err := r.gatherAndStartSweep(t.Context()); err != nil {
		t.Fatal(err)
	}

	c.settle()
	if err := r.finishRound(t, c); err != nil ||
		len(c.have[owners[0]])+len(c.have[owners[1]])+len(c.have[owners[2]]) > 0 {
		t.Errorf("%v, left %v; want no key left", err, c.have)
	}
}

// A change of owners invalidates the confirmation, because the new owner was not asked.
func TestChangeOfOwnersCancelsTheRound(t *testing.T) {
	without := func(h transition.History, gone store.NodeID) transition.History {
		roles := slices.DeleteFunc(slices.Clone(h.Newest().Layout.Roles()), func(r ring.Role) bool {
			return r.ID == gone
		})
		by := roles[0].ID
		h, err := h.Commit(by, h.Newest().Number+1, roles)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}

	t.Run("afterwards", func(t *testing.T) {
		c, r, owners := newTestReaper(t)
		if _, err := r.gatherAndStartSweep(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.settle()
		c.h = without(c.h, owners[2])
		c.settle()
		if err := r.advanceRound(t.Context()); err != nil || len(c.drops) > 0 {
			t.Errorf("%v, dropped %v; want no error and no drop", err, c.drops)
		}
	})

	t.Run("meanwhile", func(t *testing.T) {
		c, r, owners := newTestReaper(t)
		c.during = func() {
			c.during = nil
			c.h = without(c.h, owners[2])
		}
		if _, err := r.gatherAndStartSweep(t.Context()); err == nil || len(r.round.batches) > 0 {
			t.Errorf("%v, held %v; want an error and no batch", err, r.round.batches)
		}
	})
}

func TestWrongOptionsAreRefused(t *testing.T) {
	for _, o := range []Options{{}, {Self: "n1", Interval: -1}} {
		if _, err := Start(o); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("Start(%+v) = %v, want ErrInvalid", o, err)
		}
	}
}
