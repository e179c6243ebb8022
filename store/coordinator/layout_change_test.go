package coordinator_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// duringLayoutChange runs f during a layout change in which the owner at position 2 leaves. Its
// successor is moved to position 3, so the old owners are 0, 1 and 2, and the new ones are 0, 1 and
// 3.
func duringLayoutChange(t *testing.T, f func(t *testing.T, c *testCluster, v transition.Version)) {
	t.Helper()
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		c.updateLayout(func(h transition.History) (transition.History, error) {
			roles := slices.DeleteFunc(slices.Clone(h.Newest().Layout.Roles()),
				func(r ring.Role) bool { return r.ID == c.list[2] })
			return h.Commit(c.self, h.Newest().Number+1, roles)
		})
		v := c.placement.Now().Newest()
		c.list = slices.Clone(c.list)
		if slices.Contains(v.Layout.Owners(0), c.list[4]) {
			c.list[3], c.list[4] = c.list[4], c.list[3]
		}
		if o := v.Layout.Owners(0); !slices.Contains(o, c.list[0]) ||
			!slices.Contains(o, c.list[1]) || !slices.Contains(o, c.list[3]) {
			t.Fatalf("owners %v of %v, want those at positions 0, 1 and 3", o, c.list)
		}
		f(t, c, v)
	})
}

func (c *testCluster) updateLayout(change func(transition.History) (transition.History, error)) {
	c.t.Helper()
	if err := c.placement.Update(change); err != nil {
		c.t.Fatal(err)
	}
}

// passLayoutStep records one step of the layout change for every node.
func (c *testCluster) passLayoutStep(note func(h transition.History, n store.NodeID) transition.History) {
	c.t.Helper()
	c.updateLayout(func(h transition.History) (transition.History, error) {
		for _, n := range h.Waits() {
			h = note(h, n)
		}
		return h, nil
	})
}

// moveReads advances the layout change until reads use the new version.
func (c *testCluster) moveReads(v transition.Version) {
	c.t.Helper()
	c.passLayoutStep(func(h transition.History, n store.NodeID) transition.History { return h.Acked(n, v) })
	c.passLayoutStep(func(h transition.History, n store.NodeID) transition.History { return h.Synced(n, v) })
}

func TestWriteGoesToTheOwnersOfBothLayouts(t *testing.T) {
	duringLayoutChange(t, func(t *testing.T, c *testCluster, _ transition.Version) {
		res, err := c.put("milk", store.WriteOptions{})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for i, want := range []string{"0:milk", "1:milk", "2:milk", "3:milk", ""} {
			if got := c.describeData(i); got != want {
				t.Errorf("node %d holds %q, want %q", i, got, want)
			}
		}
		if res.Meta.N != 3 || res.Meta.Degraded {
			t.Errorf("meta %+v, want N = 3, not degraded", res.Meta)
		}
	})
}

func TestWriteNeedsItsQuorumInBothLayouts(t *testing.T) {
	refused := errors.New("refused")
	for _, c := range []struct {
		name    string
		failing []int
		mode    store.Mode
		ok      bool
	}{
		{name: "both common owners", failing: []int{2, 3}, mode: store.Strict, ok: true},
		{name: "one of each", failing: []int{1}, mode: store.Strict, ok: true},
		{name: "none but old owners", failing: []int{1, 3}, mode: store.Strict},
		{name: "none but new owners", failing: []int{1, 2}, mode: store.Strict},
		{
			name: "a fallback replaces the failed common owner", failing: []int{1, 2, 3},
			mode: store.Sloppy,
			ok:   true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			duringLayoutChange(t, func(t *testing.T, tc *testCluster, _ transition.Version) {
				for _, i := range c.failing {
					tc.replicaAt(i).err = refused
				}
				_, err := tc.put("milk", store.WriteOptions{Mode: c.mode})
				if c.ok != (err == nil) || !c.ok && !errors.Is(err, store.ErrNoQuorum) {
					t.Errorf("got %v, want success = %t, and otherwise ErrNoQuorum", err, c.ok)
				}
			})
		})
	}
}

// Reads use the old layout until every node has the data for the new one, and only the new layout
// afterwards.
func TestReadsUseNewLayoutAfterAllNodesSync(t *testing.T) {
	duringLayoutChange(t, func(t *testing.T, c *testCluster, v transition.Version) {
		asked := func() string {
			c.mu.Lock()
			c.asked = nil
			c.mu.Unlock()
			if _, err := c.c.Get(context.Background(), key, store.ReadOptions{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			words := strings.Split(c.callLog(), ", ") // the nodes were asked concurrently
			slices.Sort(words)
			return strings.Join(words, ", ")
		}

		if got := asked(); got != "get 1, get 2" {
			t.Errorf("at first: %s, want gets at 1 and 2", got)
		}

		c.passLayoutStep(func(h transition.History, n store.NodeID) transition.History {
			return h.Acked(n, v)
		})
		if got := asked(); got != "get 1, get 2" {
			t.Errorf("when all have acked: %s; want get 1, get 2", got)
		}

		c.passLayoutStep(func(h transition.History, n store.NodeID) transition.History {
			return h.Synced(n, v)
		})
		if got := asked(); got != "get 1, get 3" {
			t.Errorf("when all have synced: %s; want get 1, get 3", got)
		}
	})
}

// A later read must see the result even if it uses the other layout. That is the new layout or,
// once reads have moved, the old layout on a node that has not learned of the move.
func TestBlockingRepairReachesOwnersOfBothLayouts(t *testing.T) {
	for _, moved := range []bool{false, true} {
		duringLayoutChange(t, func(t *testing.T, c *testCluster, v transition.Version) {
			milk := c.writeToReplica(0, "milk")
			if moved {
				c.moveReads(v)
				// A quorum of the new owners holds the value and answers first.
				c.replicaAt(3).records[c.list[3]] = milk
				c.replicaAt(1).delay = 100 * time.Millisecond
			}

			res, err := c.c.Get(context.Background(), key, store.ReadOptions{
				Mode:   store.Strict,
				Repair: store.RepairBlocking, R: 2,
			})
			if err != nil || len(res.Siblings) != 1 {
				t.Fatalf("got %+v, %v; want one sibling", res, err)
			}

			old, next := 0, 0
			for i := range 4 {
				if c.describeData(i) == "" {
					continue
				}
				if i != 3 {
					old++
				}
				if i != 2 {
					next++
				}
			}

			if old < 2 || next < 2 {
				t.Errorf("reads moved %t: at the reply %d of the old owners and %d of the new hold the result",
					moved, old, next)
			}
		})
	}
	duringLayoutChange(t, func(t *testing.T, c *testCluster, _ transition.Version) {
		c.writeToReplica(2, "milk") // an owner that only the old layout has
		c.replicaAt(1).err, c.replicaAt(3).err = errors.New("refused"), errors.New("refused")
		_, err := c.c.Get(context.Background(), key, store.ReadOptions{
			Mode:   store.Strict,
			Repair: store.RepairBlocking, R: 2,
		})
		if !errors.Is(err, store.ErrNoQuorum) {
			t.Errorf("only one new owner can store the result: got %v, want ErrNoQuorum", err)
		}
	})
}

// With R=1, blocking repair must reach all owners. Old owners that no longer serve reads do not
// block it.
func TestBlockingRepairSkipsOldOwnersThatServeNoReads(t *testing.T) {
	get := func(c *testCluster, v transition.Version) error {
		c.moveReads(v)
		c.writeToReplica(0, "milk")
		_, err := c.c.Get(context.Background(), key, store.ReadOptions{
			Mode:   store.Strict,
			Repair: store.RepairBlocking, R: 1,
		})
		return err
	}

	t.Run("one has dropped the old layout", func(t *testing.T) {
		duringLayoutChange(t, func(t *testing.T, c *testCluster, v transition.Version) {
			c.replicaAt(2).err = store.ErrNotOwner
			if err := get(c, v); err != nil {
				t.Error(err)
			}
		})
	})

	t.Run("one was removed by force", func(t *testing.T) {
		withCluster(t, 0, func(t *testing.T, c *testCluster) {
			c.updateLayout(func(h transition.History) (transition.History, error) {
				return h.ForceRemove(c.self, h.Newest().Number+1, c.list[2])
			})
			c.markDown(2)
			if err := get(c, c.placement.Now().Newest()); err != nil {
				t.Error(err)
			}
		})
	})

	t.Run("one is out of reach and may be read from", func(t *testing.T) {
		duringLayoutChange(t, func(t *testing.T, c *testCluster, v transition.Version) {
			c.markDown(2)
			if err := get(c, v); !errors.Is(err, store.ErrNoQuorum) {
				t.Errorf("got %v, want ErrNoQuorum", err)
			}
		})
	})
}

func TestRequestKeepsTheLayoutThatItBeganWith(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		before := c.placement.Now().Stamp()
		c.replicaAt(1).delay, c.replicaAt(2).delay = 100*time.Millisecond, 100*time.Millisecond
		done := make(chan error, 1)
		go func() { _, err := c.put("milk", store.WriteOptions{}); done <- err }()
		time.Sleep(50 * time.Millisecond)
		c.updateLayout(func(h transition.History) (transition.History, error) {
			return h.Commit(c.self, 2, h.Newest().Layout.Roles())
		})
		ended := make(chan error, 1)
		go func() {
			ended <- c.placement.WritesEnded(context.Background(), c.placement.Now().Newest())
		}()
		synctest.Wait()

		select {
		case err := <-ended:
			t.Errorf("WritesEnded returned while an earlier write was still running: %v", err)
		default:
		}

		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}

		for _, s := range c.stamps {
			if s != before {
				t.Errorf("a message of the write is stamped %+v, it began with %+v", s, before)
			}
		}
		if len(c.stamps) != 2 {
			t.Errorf("%d messages, want 2", len(c.stamps))
		}
	})
}

// A leaving node could be removed, and its messages rejected, before all owners have the write or
// a hint.
func TestLeavingNodeDoesNotCoordinateWrites(t *testing.T) {
	for _, c := range []struct {
		name string
		self int
		mode store.Mode
	}{
		{"owner", 2, store.Sloppy},
		{"owner, strict", 2, store.Strict},
		{"fallback", 4, store.Sloppy},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, c.self, func(t *testing.T, tc *testCluster) {
				tc.updateLayout(func(h transition.History) (transition.History, error) {
					roles := slices.DeleteFunc(slices.Clone(h.Newest().Layout.Roles()),
						func(r ring.Role) bool { return r.ID == tc.self })
					return h.Commit(tc.list[0], 2, roles)
				})

				tc.forward = func(store.NodeID) (store.WriteResult, error) { return store.WriteResult{}, nil }
				if _, err := tc.put("milk", store.WriteOptions{Mode: c.mode}); err != nil ||
					!strings.HasPrefix(tc.callLog(), "forward ") {
					t.Errorf("asked %q, %v; want the write forwarded", tc.callLog(), err)
				}

				_, err := tc.c.Forwarded(context.Background(), store.Write{
					Key:   key,
					Value: []byte("milk"), Options: store.WriteOptions{Mode: c.mode},
				})
				if !errors.Is(err, store.ErrNotOwner) || !store.Definite(err) {
					t.Errorf("forwarded by a node with an old layout: %v", err)
				}
				if got := tc.describeData(c.self); got != "" {
					t.Errorf("it holds %q, want nothing", got)
				}
			})
		})
	}
}

func TestNonMemberRefusesToCoordinate(t *testing.T) {
	withCluster(t, 4, func(t *testing.T, c *testCluster) {
		c.updateLayout(func(h transition.History) (transition.History, error) {
			return h.ForceRemove(c.list[0], 2, c.self)
		})
		_, put := c.put("milk", store.WriteOptions{})
		_, get := c.c.Get(context.Background(), key, store.ReadOptions{})
		_, forwarded := c.c.Forwarded(context.Background(), store.Write{
			Key:   key,
			Value: []byte("milk"),
		})

		for _, err := range []error{put, get, forwarded} {
			if !errors.Is(err, store.ErrNotMember) || !store.Definite(err) {
				t.Errorf("got %v, want a definite ErrNotMember", err)
			}
		}

		if got := c.callLog(); got != "" {
			t.Errorf("asked %s, want no call", got)
		}
		if s := c.c.Stats(); s.InFlight != 0 {
			t.Errorf("InFlight = %d, want 0; stats %s", s.InFlight, fmt.Sprint(s))
		}
	})
}
