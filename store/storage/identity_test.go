package storage

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/version"
)

func TestIncarnationRisesAtEveryStart(t *testing.T) {
	d := newDisk("a")
	r := d.open(t)
	first := r.Identity()
	if first.Node == 0 || first.Incarnation != 1 {
		t.Fatalf("first identity: got %+v, want a node number and incarnation 1", first)
	}

	for _, step := range []struct {
		name string
		end  func(tb, *Replica)
		want uint64
	}{
		{"clean", closeReplica, 2},
		{"crash", d.crash, 3},
		{"clean after a crash", closeReplica, 4},
	} {
		step.end(t, r)
		r = d.open(t)
		if got := r.Identity(); got.Node != first.Node || got.Incarnation != step.want {
			t.Errorf("after %s: got %+v, want node %x, incarnation %d", step.name, got, first.Node, step.want)
		}
	}
	closeReplica(t, r)
}

func TestNodesDrawDifferentNumbers(t *testing.T) {
	a, b := openReplica(t, newDisk("a")), openReplica(t, newDisk("b"))
	if a.Identity().Node == b.Identity().Node {
		t.Error("two nodes of one seed drew the same node number")
	}
}

// No counter is issued twice, however the node stops, and each is within a lease that is on disk.
func TestCountersAreNeverIssuedTwice(t *testing.T) {
	d := newDisk("a")
	var last uint64
	for identity := range 6 {
		r := d.open(t)
		for n := range countersPerLease + identity%2 { // use up the lease exactly, or start a second one
			_, got, err := r.ids.issue(context.Background())
			if err != nil {
				t.Fatal(err)
			}
			if got <= last {
				t.Fatalf("life %d issued %d after %d, want a higher counter", identity, got, last)
			}
			last = got
			if n%1000 == 0 {
				checkLeaseOnDisk(t, d, got)
			}
		}

		if identity%2 == 0 {
			d.crash(t, r)
		} else {
			closeReplica(t, r)
		}
	}
}

func checkLeaseOnDisk(t *testing.T, d *disk, issued uint64) {
	t.Helper()
	kv, err := OpenPebble(PebbleOptions{FS: d.fs.CrashClone(vfs.CrashCloneCfg{}), Dir: "node/data"})
	if err != nil {
		t.Fatal(err)
	}
	l, ok, err := readIdentity(kv)
	if err != nil || !ok || l.end <= issued {
		t.Fatalf("%d was issued while the lease on disk ends at %d (%v, %v)", issued, l.end, ok, err)
	}
	if err := kv.Close(); err != nil {
		t.Fatal(err)
	}
}

// A disk is rolled back to an image from after a clean shutdown. The node would reissue old
// counters, until a peer sends it an event that it has forgotten.
func TestRolledBackDiskIsDetected(t *testing.T) {
	for _, c := range []struct {
		name string
		meet func(r *Replica, s version.Set) error
	}{
		{"by a merge", func(r *Replica, s version.Set) error {
			_, err := r.Merge(context.Background(), partitionOf("k"), "k", "", s)
			return err
		}},
		{"by a merge into a hint", func(r *Replica, s version.Set) error {
			_, err := r.Merge(context.Background(), partitionOf("k"), "k", "c", s)
			return err
		}},
		{"by a client's context", func(r *Replica, s version.Set) error {
			_, err := r.Put(context.Background(), partitionOf("k"), "k", "", Write{Past: s.Vector})
			return err
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := newDisk("a")
			r := d.open(t)
			mustPut(t, r, "k", "", 1, nil)
			closeReplica(t, r)
			image := d.fs.CrashClone(vfs.CrashCloneCfg{})
			r = d.open(t)
			forgotten := mustPut(t, r, "k", "", 2, nil)
			closeReplica(t, r)

			d.fs = image
			r = openReplica(t, d)
			id := r.Identity()
			if err := c.meet(r, forgotten); err != nil {
				t.Fatal(err)
			}
			if got := r.Stats().ForgottenEvents; got != 1 {
				t.Errorf("amnesia: got %d alarms, want 1", got)
			}
			if got := r.Identity(); got.Node != id.Node || got.Incarnation != id.Incarnation+1 {
				t.Errorf("identity: got %+v, want incarnation %d", got, id.Incarnation+1)
			}
			after := mustPut(t, r, "k", "", 3, nil)
			dot := after.Versions[len(after.Versions)-1].Dot
			if forgotten.Vector.Covers(dot) || forgotten.Vector.At(dot.Actor) > 0 {
				t.Errorf("the next event is %v, which continues what was forgotten, %v", dot, forgotten.Vector)
			}
			if err := c.meet(r, forgotten); err != nil || r.Stats().ForgottenEvents != 1 {
				t.Errorf("met again: %v, %d alarms, want no second one", err, r.Stats().ForgottenEvents)
			}
		})
	}
}

// The end of the engine's log is lost, including the latest leases. The identity file shows how
// far they went, without help from peers. If only that file is damaged, the node keeps its number.
func TestTruncatedLogDoesNotReuseCounters(t *testing.T) {
	d := newDisk("a")
	r := d.open(t)
	mustPut(t, r, "k", "", 1, nil)
	d.crash(t, r)
	image := d.fs.CrashClone(vfs.CrashCloneCfg{})
	r = d.open(t)
	id := r.Identity()
	forgotten := mustPut(t, r, "k", "", 2, nil)
	d.crash(t, r)

	if err := d.fs.RemoveAll("node/data"); err != nil {
		t.Fatal(err)
	}
	if ok, err := vfs.Clone(image, d.fs, "node/data", "node/data", vfs.CloneSync); err != nil || !ok {
		t.Fatalf("Clone = %v, %v; want true, nil", ok, err)
	}
	r = d.open(t)
	if got := r.Identity(); got.Node != id.Node || got.Incarnation <= id.Incarnation {
		t.Errorf("identity: got %+v, want an incarnation after %d", got, id.Incarnation)
	}
	after := mustPut(t, r, "k", "", 3, nil)
	if dot := after.Versions[len(after.Versions)-1].Dot; forgotten.Vector.Covers(dot) ||
		forgotten.Vector.At(dot.Actor) > 0 {
		t.Errorf("the next event is %v, which continues what was forgotten, %v", dot, forgotten.Vector)
	}
	id = r.Identity()
	closeReplica(t, r)

	f, err := d.fs.OpenReadWrite("node/"+identityFile, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte{0xff}, 5)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
	if got := openReplica(t, d).Identity(); got.Node != id.Node || got.Incarnation != id.Incarnation+1 {
		t.Errorf("identity after its file was damaged: got %+v, want incarnation %d", got, id.Incarnation+1)
	}
}

// If the lease already covers the forgotten event, the record's tenure reveals the loss.
func TestRecordWithForgottenEventsIsDetected(t *testing.T) {
	r := openReplica(t, newDisk("a"))
	s := mustPut(t, r, "k", "", 1, nil)
	mustPut(t, r, "other", "", 2, nil)
	later := s.Versions[0]
	later.Dot.Counter++ // a counter that was issued for the other key
	mustMerge(t, r, "k", "", version.Set{}.Put(nil, later))
	if got := r.Stats().ForgottenEvents; got != 1 {
		t.Errorf("amnesia: got %d alarms, want 1", got)
	}
}

func TestImplausiblyLargeCounterIsRefused(t *testing.T) {
	r := openReplica(t, newDisk("a"))
	id := r.Identity()
	s := version.Set{}.Put(nil, version.Version{Dot: version.Dot{Actor: version.Actor{
		Node:  id.Node,
		Epoch: 1,
	}, Counter: peerCounterMax + 1}, Tombstone: true})
	if _, err := r.Merge(context.Background(), 0, "k", "", s); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("merge: got %v, want %v", err, store.ErrInvalid)
	}
	if r.Identity() != id {
		t.Errorf("identity changed from %+v to %+v", id, r.Identity())
	}
}

// Each case checks whether a new event continues the record's actor or starts a new one.
func TestTenure(t *testing.T) {
	actors := func(s version.Set) (out []version.Actor) {
		for _, d := range s.Vector {
			out = append(out, d.Actor)
		}
		return out
	}

	t.Run("a record of one's own is continued", func(t *testing.T) {
		r := openReplica(t, newDisk("a"))
		first := mustPut(t, r, "k", "", 1, nil)
		if got := mustPut(t, r, "k", "", 2, nil); !slices.Equal(actors(got), actors(first)) {
			t.Errorf("actors %v, want %v", actors(got), actors(first))
		}
	})

	t.Run("a clean restart ends it", func(t *testing.T) {
		d := newDisk("a")
		r := d.open(t)
		mustPut(t, r, "k", "", 1, nil)
		closeReplica(t, r)
		if got := mustPut(t, openReplica(t, d), "k", "", 2, nil); len(actors(got)) != 2 {
			t.Errorf("actors %v, want 2", actors(got))
		}
	})

	t.Run("a crash ends it", func(t *testing.T) {
		d := newDisk("a")
		r := d.open(t)
		mustPut(t, r, "k", "", 1, nil)
		d.crash(t, r)
		r = openReplica(t, d)
		if got := mustPut(t, r, "k", "", 2, nil); len(actors(got)) != 2 {
			t.Errorf("actors %v, want 2", actors(got))
		}
	})

	t.Run("a merge does not give one", func(t *testing.T) {
		r := openReplica(t, newDisk("a"))
		hint := mustPut(t, r, "k", "b", 1, nil)
		mustMerge(t, r, "k", "", hint) // the node's own event, received from another node
		mustPut(t, r, "k", "", 2, nil)
		if got := mustRecord(t, r, "k"); len(actors(got)) != 2 {
			t.Errorf("actors %v, want 2", actors(got))
		}
	})

	t.Run("each hint has its own, which dies with it", func(t *testing.T) {
		r := openReplica(t, newDisk("a"))
		mustPut(t, r, "k", "", 1, nil)
		mustPut(t, r, "k", "b", 2, nil)
		first := allHints(t, r, "b")[0]
		if dropped, err := r.DropHint(context.Background(), first); err != nil || !dropped {
			t.Fatalf("drop: %v, %v; want true, nil", dropped, err)
		}
		mustPut(t, r, "k", "b", 3, nil)
		second := allHints(t, r, "b")[0]
		own := mustRecord(t, r, "k")
		all := slices.Concat(actors(first.Set), actors(second.Set), actors(own))
		if len(all) != 3 || all[0] == all[1] || all[0] == all[2] || all[1] == all[2] {
			t.Errorf("actors %v, want three different ones", all)
		}
	})
}

func TestTwoStartsFromOneSnapshotIssueDifferentCounters(t *testing.T) {
	open := func(fs vfs.FS, seed uint64) *Replica {
		r, err := Open(Options{FS: fs, Dir: "data", Rand: func(...uint64) uint64 { return seed }})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { closeReplica(t, r) })
		return r
	}

	fs := vfs.NewCrashableMem()
	open(fs, 1)
	a, first, errA := open(fs.CrashClone(vfs.CrashCloneCfg{}), 2).ids.issue(t.Context())
	b, second, errB := open(fs.CrashClone(vfs.CrashCloneCfg{}), 3).ids.issue(t.Context())
	if errA != nil || errB != nil || a != b || first == second {
		t.Errorf("got %d of %v and %d of %v (%v, %v); want different counters of one node", first, a, second, b, errA, errB)
	}
}

// Two starts from one snapshot skip different gaps. The second one must recognize the events of the
// first, whether they are beyond its own numbers or in its gap, and then stay clear of them.
func TestForgottenIncarnationIsDetected(t *testing.T) {
	for _, gaps := range [][2]uint64{{1e6, 2e6}, {2e6, 1e6}} {
		open := func(fs vfs.FS, random uint64) *Replica {
			r, err := Open(Options{FS: fs, Dir: "data", HasPeers: true, Rand: func(...uint64) uint64 { return random }})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { closeReplica(t, r) })
			return r
		}

		fs := vfs.NewCrashableMem()
		open(fs, 1)
		first := open(fs.CrashClone(vfs.CrashCloneCfg{}), gaps[0])
		second := open(fs.CrashClone(vfs.CrashCloneCfg{}), gaps[1])

		mustMerge(t, second, "k", "", mustPut(t, first, "k", "", 1, nil))
		if second.Stats().ForgottenEvents != 1 || len(second.Lost()) == 0 {
			t.Errorf("gaps %v: %d alarms, %d partitions to refill; want an alarm and a refill",
				gaps, second.Stats().ForgottenEvents, len(second.Lost()))
		}

		forgotten, next := mustPut(t, first, "other", "", 2, nil), mustPut(t, second, "other", "", 3, nil)
		if forgotten.Vector.Covers(next.Versions[0].Dot) {
			t.Errorf("gaps %v: issued %v twice", gaps, next.Versions[0].Dot)
		}
	}
}
