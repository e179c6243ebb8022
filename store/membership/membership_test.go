package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// A fakeDisk keeps bytes in memory.
type fakeDisk struct {
	mu     sync.Mutex
	b      []byte
	writes int
	fail   error
	before func() // called before a write is done
}

func (d *fakeDisk) History(context.Context) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.b, nil
}

func (d *fakeDisk) KeepHistory(_ context.Context, b []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fail != nil {
		return d.fail
	}
	if d.before != nil {
		d.before()
	}
	d.b = b
	d.writes++
	return nil
}

func members(ids ...store.NodeID) (out []store.Member) {
	for _, id := range ids {
		out = append(out, store.Member{ID: id, Address: string(id) + ":1"})
	}
	return out
}

func initialHistory(t *testing.T) transition.History {
	t.Helper()
	l, err := ring.New(ring.Options{Members: members("n1", "n2", "n3"), Partitions: 4})
	if err != nil {
		t.Fatal(err)
	}
	return transition.New(l)
}

func open(t *testing.T, d *fakeDisk, first transition.History) *Keeper {
	t.Helper()
	k, _, err := Open(t.Context(), d, func() (transition.History, error) {
		return first, nil
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func commit(ids ...store.NodeID) func(transition.History) (transition.History, error) {
	return func(h transition.History) (transition.History, error) {
		return h.Commit("n1", h.Newest().Number+1, ring.DefaultRoles(members(ids...)))
	}
}

func TestChangeIsPublishedOnlyAfterItIsOnDisk(t *testing.T) {
	d := &fakeDisk{}
	k := open(t, d, initialHistory(t))
	d.before = func() {
		if b, _ := k.Encoded(); k.Now().Newest().Number != 1 || !slices.Equal(b, d.b) {
			t.Error("the change was told before it was kept")
		}
	}

	if _, err := k.Change(t.Context(), commit("n1", "n2", "n4")); err != nil {
		t.Fatal(err)
	}
	if b, _ := k.Encoded(); !slices.Equal(b, d.b) || k.Now().Newest().Number != 2 {
		t.Error("what is told is not what is on disk")
	}

	d.fail = errors.New("disk full")
	if _, err := k.Change(t.Context(), func(h transition.History) (transition.History, error) {
		return h.Acked("n1", h.Newest()), nil
	}); !errors.Is(err, d.fail) {
		t.Errorf("got %v, want %v", err, d.fail)
	}
	if k.Now().Notes("n1").Acked != 0 {
		t.Error("a note that the disk refused counts")
	}
	if again := open(t, d, initialHistory(t)); again.Now().Newest().Number != 2 {
		t.Error("the disk does not win over the first layout")
	}

	writes := d.writes
	if _, err := k.Merge(t.Context(), store.Member{}, initialHistory(t)); err != nil || d.writes != writes {
		t.Errorf("nothing is new and it was written, %v", err)
	}
}

func TestDamagedHistoryFailsOpen(t *testing.T) {
	d := &fakeDisk{b: []byte("no history")}
	if _, _, err := Open(t.Context(), d, func() (transition.History, error) {
		return initialHistory(t), nil
	}, slog.New(slog.DiscardHandler)); !errors.Is(err, store.ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

// The driver runs each step when the history requires it, retries failed steps, and abandons a
// step that a newer change has superseded.
func TestDriverRunsRetriesAndAbandonsSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := open(t, &fakeDisk{}, initialHistory(t))
		var did []string
		failures := 2
		stuck := false
		d, err := StartDriver(DriverOptions{
			Self: "n1", Keeper: k, Rand: func(...uint64) uint64 { return 0 },
			Sync: func(ctx context.Context, _ transition.History, v transition.Version) error {
				did = append(did, fmt.Sprint("sync ", v.Number))
				if stuck {
					<-ctx.Done()
					return ctx.Err()
				}
				if failures--; failures >= 0 {
					return errors.New("out of reach")
				}
				return nil
			},
			HandOver: func(_ context.Context, _ transition.History, v transition.Version) error {
				did = append(did, fmt.Sprint("hand over ", v.Number))
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		}()

		others := func(note func(h transition.History, n store.NodeID) transition.History) {
			t.Helper()
			if _, err := k.Change(t.Context(), func(h transition.History) (transition.History, error) {
				for _, n := range h.Waits() {
					if n != "n1" {
						h = note(h, n)
					}
				}
				return h, nil
			}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}

		_, end := k.Placement().Write()
		if _, err := k.Change(t.Context(), commit("n1", "n2", "n4")); err != nil {
			t.Fatal(err)
		}

		time.Sleep(time.Minute)
		if k.Now().Notes("n1").Acked != 0 {
			t.Error("acked while a write runs that began without the version")
		}

		end()
		others(func(h transition.History, n store.NodeID) transition.History {
			return h.Acked(n, h.Newest())
		})
		if n := k.Now().Notes("n1"); n.Synced != 2 || d.Stats().Failed != 2 {
			t.Errorf("noted %+v after two failures, %+v", n, d.Stats())
		}

		others(func(h transition.History, n store.NodeID) transition.History {
			return h.Synced(n, h.Newest())
		})
		others(func(h transition.History, n store.NodeID) transition.History {
			return h.SyncAcked(n, h.Newest())
		})
		if want := []string{"sync 2", "sync 2", "sync 2", "hand over 2"}; !k.Now().Settled() ||
			!slices.Equal(did, want) {
			t.Errorf("did %q, want %q, settled %v", did, want, k.Now().Settled())
		}

		stuck, did = true, nil
		if _, err := k.Change(t.Context(), commit("n1", "n2", "n5")); err != nil {
			t.Fatal(err)
		}

		others(func(h transition.History, n store.NodeID) transition.History {
			return h.Acked(n, h.Newest())
		})
		if _, err := k.Change(t.Context(), func(h transition.History) (transition.History, error) {
			return h.Abort("n1", 4)
		}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if n := k.Now().Notes("n1"); n.Acked != 4 || len(did) == 0 || did[0] != "sync 3" {
			t.Errorf("a copy of data holds the abort up: %+v, did %q", n, did)
		}
	})
}

// The pause before a retry depends only on the number of failures. It must not depend on how often
// the loop ran, because a step's result and a simultaneous history change arrive in either order.
func TestRetryPauseDependsOnlyOnFailureCount(t *testing.T) {
	for range 20 {
		synctest.Test(t, func(t *testing.T) {
			k := open(t, &fakeDisk{}, initialHistory(t))
			var drawn []uint64
			d, err := StartDriver(DriverOptions{
				Self: "n1", Keeper: k,
				Rand: func(names ...uint64) uint64 {
					drawn = append(drawn, names[len(names)-1])
					return 0
				},
				Sync: func(context.Context, transition.History, transition.Version) error {
					return errors.New("out of reach")
				},
				HandOver: func(context.Context, transition.History, transition.Version) error { return nil },
			})
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := d.Close(); err != nil {
					t.Error(err)
				}
			}()

			if _, err := k.Change(t.Context(), commit("n1", "n2", "n4")); err != nil {
				t.Fatal(err)
			}

			// The last ack starts the sync, which fails at the same instant as the history
			// changes.
			for _, n := range k.Now().Waits() {
				if _, err := k.Change(t.Context(), func(h transition.History) (transition.History, error) {
					return h.Acked(n, h.Newest()), nil
				}); err != nil {
					t.Fatal(err)
				}
			}

			time.Sleep(2500 * time.Millisecond)
			synctest.Wait()
			if want := []uint64{1, 2, 3}; !slices.Equal(drawn, want) {
				t.Errorf("drew pauses number %v, want %v", drawn, want)
			}
		})
	}
}

func TestStagedChangesProduceRoles(t *testing.T) {
	zone := "b"
	k := open(t, &fakeDisk{}, initialHistory(t))
	for _, c := range []struct {
		name   string
		wishes []Wish
		want   string // members, or a part of the error
	}{
		{
			"join",
			[]Wish{{Kind: Join, Node: "n4", Address: "a:1", Zone: &zone, Capacity: 2}},
			"n1 - 1, n2 - 1, n3 - 1, n4 b 2",
		},
		{"join one who waits", []Wish{{Kind: Join, Node: "n9"}}, "n1 - 1, n2 - 1, n3 - 1, n9 - 1"},
		{"replace", []Wish{
			{Kind: Set, Node: "n2", Zone: &zone, Capacity: 3},
			{Kind: Replace, Node: "n2", Other: "n9"},
		}, "n1 - 1, n3 - 1, n9 b 3"},
		{"too few", []Wish{{Kind: Leave, Node: "n1"}}, "at least as many members"},
		{"a stranger leaves", []Wish{{Kind: Leave, Node: "n7"}}, "n7 is no member"},
		{"a stranger is removed", []Wish{{Kind: ForceRemove, Node: "n7"}}, "n7 is no member"},
		{"a stranger joins", []Wish{{Kind: Join, Node: "n7"}}, "start it with --join"},
		{"twice", []Wish{{Kind: Join, Node: "n1", Address: "a:1"}}, "a member already"},
		{
			"by force and else",
			[]Wish{{Kind: ForceRemove, Node: "n1"}, {Kind: Join, Node: "n9"}},
			"commit it by itself",
		},
		{"from the wire", []Wish{{Kind: 255, Node: "n1"}}, "kind 255"},
	} {
		p := NewPlanner("n1", k, func() []store.Member { return members("n9") })
		v, err := p.Stage(c.wishes)
		var got []string
		if err == nil {
			for _, r := range v.To.Roles() {
				z := r.Zone
				if z == "" {
					z = "-"
				}
				got = append(got, fmt.Sprint(r.ID, " ", z, " ", r.Capacity))
			}
		}
		if text := strings.Join(got, ", "); text != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %s, %v, want %s", c.name, text, err, c.want)
		}
	}
}

func TestPlanIsCommittedOnceAndForOneVersion(t *testing.T) {
	k := open(t, &fakeDisk{}, initialHistory(t))
	p := NewPlanner("n1", k, func() []store.Member { return nil })
	if _, err := p.Commit(t.Context(), 2); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("nothing is planned: %v; want ErrInvalid", err)
	}
	if _, err := p.Stage([]Wish{{Kind: Join, Node: "n4", Address: "a:1"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Commit(t.Context(), 3); !errors.Is(err, transition.ErrVersion) ||
		!strings.Contains(err.Error(), "'plan'") {
		t.Errorf("for another version: %v; want ErrVersion with the advice to plan", err)
	}

	v, err := p.Commit(t.Context(), 2)
	if err != nil || v.Number != 2 {
		t.Fatalf("got %v, %v; want version 2", v, err)
	}
	if _, err := p.Commit(t.Context(), 3); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("again: %v, want ErrInvalid", err)
	}
	if n, err := p.Abort(t.Context(), 3); n != 3 || err != nil || k.Now().Newest().Kind != transition.Abort {
		t.Errorf("abort: %d, %v; want an abort as version 3", n, err)
	}
}

// A plan that an operator stages while the previous commit is being written must be kept.
func TestCommitLeavesANewerPlanAlone(t *testing.T) {
	k := open(t, &fakeDisk{}, initialHistory(t))
	var meanwhile func()
	p := NewPlanner("n1", k, func() []store.Member {
		if act := meanwhile; act != nil {
			meanwhile = nil
			act()
		}
		return nil
	})
	if _, err := p.Stage([]Wish{{Kind: Join, Node: "n5", Address: "a:5"}}); err != nil {
		t.Fatal(err)
	}

	meanwhile = func() {
		if _, err := p.Abort(t.Context(), 2); err != nil {
			t.Error(err)
		}
		if _, err := p.Stage([]Wish{{Kind: Join, Node: "n4", Address: "a:1"}}); err != nil {
			t.Error(err)
		}
	}

	if _, err := p.Commit(t.Context(), 2); err != nil {
		t.Fatal(err)
	}

	v, err := p.Preview()
	if err != nil || len(v.Wishes) != 1 || v.Wishes[0].Node != "n4" {
		t.Errorf("the newer plan is %+v, %v; want only the change of n4", v.Wishes, err)
	}
}

// A plan wins over a concurrent sweep and voids that sweep's notes. A node that noted the sweep
// and knows the plan must not be fenced as rolled back by peers that lack the plan. A node that
// lacks its note of a sweep after the winning plan must still be fenced.
func TestSupersededSweepFencesNoNode(t *testing.T) {
	first := initialHistory(t)
	sweep, err := first.Sweep("n2", 2)
	if err != nil {
		t.Fatal(err)
	}

	sweep = sweep.Acked("n1", sweep.Newest())
	plans := map[string]transition.History{}
	for zone := range 8 {
		roles := slices.Clone(first.Newest().Layout.Roles())
		roles[0].Zone = fmt.Sprint("z", zone)
		if plans[roles[0].Zone], err = first.Commit("n3", 2, roles); err != nil {
			t.Fatal(err)
		}
	}

	for _, known := range plans {
		both, err := transition.Merge(sweep, known)
		if err != nil {
			t.Fatal(err)
		}
		k := open(t, &fakeDisk{}, both)
		watch(k, true)
		if _, err := k.Merge(t.Context(), store.Member{}, sweep); err != nil {
			t.Errorf("a plan stands: %v", err)
		}
	}

	behind := plans["z0"]
	for range 3 {
		for _, n := range behind.Waits() {
			s := behind.Next(n)
			behind = behind.Acked(n, s.Ack).Synced(n, s.Sync).SyncAcked(n, s.SyncAck)
		}
	}
	if behind, err = behind.Sweep("n2", 3); err != nil {
		t.Fatal(err)
	}

	for zone, known := range plans { // z0 won over all the other plans
		for agreeing := range 3 {
			k := open(t, &fakeDisk{}, known)
			disk := watch(k, true, slices.Repeat([]trust.PeerDisk{{LayoutID: behind.Stamp().ID}}, agreeing)...)
			_, err := k.Merge(t.Context(), store.Member{}, behind.Acked("n1", behind.Newest()))

			// A history that does not merge fences a disk only if a majority continues it.
			if want := zone == "z0" || agreeing == 2; err == nil || (disk.fence != nil) != want {
				t.Errorf("plan %s, %d members agree: got %v and the fence %v; want an error, and fenced %t",
					zone, agreeing, err, disk.fence, want)
			}
		}
	}
}

// A node with a rolled-back disk must not merge a history that would make others trust it again,
// unless the disk is empty.
func TestRolledBackDiskIsFenced(t *testing.T) {
	past := initialHistory(t)
	swept, err := past.Sweep("n2", 2)
	if err != nil {
		t.Fatal(err)
	}

	noted := swept.Acked("n1", swept.Newest()) // this node's note from before the rollback
	for range 3 {
		for _, n := range swept.Waits() {
			s := swept.Next(n)
			swept = swept.Acked(n, s.Ack).Synced(n, s.Sync).SyncAcked(n, s.SyncAck)
		}
	}

	for _, tt := range []struct {
		name   string
		other  transition.History
		holds  bool
		fenced bool
	}{
		{"a sweep that has settled", swept, true, true},
		{"a sweep that it has noted, and that is pending", noted, true, true},
		{"an empty disk", swept, false, false},
		{"nothing new", past, true, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			k := open(t, &fakeDisk{}, past)
			disk := watch(k, tt.holds)
			_, err := k.Merge(t.Context(), store.Member{}, tt.other)
			if got := errors.Is(err, transition.ErrOutdated); got != tt.fenced || (disk.fence != nil) != tt.fenced {
				t.Errorf("got %v, fence %v, want fenced %t", err, disk.fence, tt.fenced)
			}
			if tt.fenced && k.Now().Newest().Number != 1 {
				t.Error("it has learned of the others nevertheless")
			}
		})
	}
}

// A wrong seed or address must not cost a node its data.
func TestSweepOfAnotherClusterFencesNoNode(t *testing.T) {
	l, err := ring.New(ring.Options{Members: members("m1", "m2", "m3"), Partitions: 4})
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := transition.New(l).Sweep("m1", 2)
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		for _, n := range foreign.Waits() {
			s := foreign.Next(n)
			foreign = foreign.Acked(n, s.Ack).Synced(n, s.Sync).SyncAcked(n, s.SyncAck)
		}
	}

	k := open(t, &fakeDisk{}, initialHistory(t))
	disk := watch(k, true)
	_, err = k.Merge(t.Context(), store.Member{}, foreign)
	if !errors.Is(err, transition.ErrForked) || disk.fence != nil {
		t.Errorf("got %v and the fence %v, want ErrForked and none", err, disk.fence)
	}
}

// A fenceableDisk records its fence.
type fenceableDisk struct {
	GuardedDisk
	hasData bool
	fence   error
}

func (d *fenceableDisk) HoldsEarlierWrites() bool        { return d.hasData }
func (d *fenceableDisk) RefuseEarlierWrites(func() bool) {}
func (d *fenceableDisk) Refill(context.Context) error    { return nil }
func (d *fenceableDisk) NoteNewDisk(uint64)              {}
func (d *fenceableDisk) Fenced() error                   { return d.fence }

func (d *fenceableDisk) Fence(_ context.Context, cause error) error {
	d.fence = cause
	return nil
}

// watch guards the disk of n1. Its peers give these answers about their disks.
func watch(k *Keeper, hasData bool, peers ...trust.PeerDisk) *fenceableDisk {
	disk := &fenceableDisk{hasData: hasData}
	k.Watch(Guard{
		Self: store.Member{ID: "n1"}, Disk: disk,
		Ask: func(context.Context, ...store.Member) []trust.PeerDisk { return peers },
	})
	return disk
}
