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
	"cartwheel/store/coordinator"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// inChange runs f during a layout change in which the owner at position 2 leaves. Its successor is
// moved to position 3, so the old owners are 0, 1 and 2, and the new ones are 0, 1 and 3.
func inChange(t *testing.T, f func(t *testing.T, w *world, v transition.Version)) {
	t.Helper()
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.update(func(h transition.History) (transition.History, error) {
			roles := slices.DeleteFunc(slices.Clone(h.Newest().Layout.Roles()),
				func(r ring.Role) bool {
					return r.ID == w.list[2]
				})
			return h.Commit(w.self, h.Newest().Number+1, roles)
		})
		v := w.placement.Now().Newest()
		w.list = slices.Clone(w.list)
		if slices.Contains(v.Layout.Owners(0), w.list[4]) {
			w.list[3], w.list[4] = w.list[4], w.list[3]
		}
		if o := v.Layout.Owners(0); !slices.Contains(o, w.list[0]) || !slices.Contains(o,
			w.list[1]) || !slices.Contains(o, w.list[3]) {
			t.Fatalf("owners %v of %v", o, w.list)
		}
		f(t, w, v)
	})
}

func (w *world) update(change func(transition.History) (transition.History, error)) {
	w.t.Helper()
	if err := w.placement.Update(change); err != nil {
		w.t.Fatal(err)
	}
}

// pass records one step of the layout change for every node.
func (w *world) pass(note func(h transition.History, n store.NodeID) transition.History) {
	w.t.Helper()
	w.update(func(h transition.History) (transition.History, error) {
		for _, n := range h.Waits() {
			h = note(h, n)
		}
		return h, nil
	})
}

// moveReads advances the layout change until reads use the new version.
func (w *world) moveReads(v transition.Version) {
	w.t.Helper()
	w.pass(func(h transition.History, n store.NodeID) transition.History { return h.Acked(n, v) })
	w.pass(func(h transition.History, n store.NodeID) transition.History { return h.Synced(n, v) })
}

func TestAWriteGoesToTheOwnersOfBothLayouts(t *testing.T) {
	inChange(t, func(t *testing.T, w *world, _ transition.Version) {
		res, err := w.put("milk", store.WriteOptions{})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for i, want := range []string{"0:milk", "1:milk", "2:milk", "3:milk", ""} {
			if got := w.holdings(i); got != want {
				t.Errorf("node %d holds %q, want %q", i, got, want)
			}
		}
		if res.Meta.N != 3 || res.Meta.Degraded {
			t.Errorf("meta %+v", res.Meta)
		}
	})
}

func TestAWriteNeedsItsQuorumInBothLayouts(t *testing.T) {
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
			inChange(t, func(t *testing.T, w *world, _ transition.Version) {
				for _, i := range c.failing {
					w.at(i).err = refused
				}
				_, err := w.put("milk", store.WriteOptions{Mode: c.mode})
				if c.ok != (err == nil) || !c.ok && !errors.Is(err, store.ErrNoQuorum) {
					t.Errorf("got %v", err)
				}
			})
		})
	}
}

// Reads use the old layout until every node has the data for the new one, and only the new layout
// afterwards.
func TestReadsUseNewLayoutAfterAllNodesSync(t *testing.T) {
	inChange(t, func(t *testing.T, w *world, v transition.Version) {
		asked := func() string {
			w.mu.Lock()
			w.asked = nil
			w.mu.Unlock()
			if _, err := w.c.Get(context.Background(), key, store.ReadOptions{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			words := strings.Split(w.who(), ", ") // the nodes were asked concurrently
			slices.Sort(words)
			return strings.Join(words, ", ")
		}
		if got := asked(); got != "get 1, get 2" {
			t.Errorf("at first: %s", got)
		}
		w.pass(func(h transition.History, n store.NodeID) transition.History {
			return h.Acked(n, v)
		})
		if got := asked(); got != "get 1, get 2" {
			t.Errorf("when all have acked: %s", got)
		}
		w.pass(func(h transition.History, n store.NodeID) transition.History {
			return h.Synced(n, v)
		})
		if got := asked(); got != "get 1, get 3" {
			t.Errorf("when all have synced: %s", got)
		}
	})
}

// A later read must see the result even if it uses the other layout. That is the new layout or,
// once reads have moved, the old layout on a node that has not learned of the move.
func TestBlockingRepairReachesOwnersOfBothLayouts(t *testing.T) {
	for _, moved := range []bool{false, true} {
		inChange(t, func(t *testing.T, w *world, v transition.Version) {
			milk := w.give(0, "milk")
			if moved {
				w.moveReads(v)
				// A quorum of the new owners holds the value and answers first.
				w.at(3).records[w.list[3]] = milk
				w.at(1).delay = 100 * time.Millisecond
			}
			res, err := w.c.Get(context.Background(), key, store.ReadOptions{
				Mode:   store.Strict,
				Repair: store.RepairBlocking, R: 2,
			})
			if err != nil || len(res.Siblings) != 1 {
				t.Fatalf("got %+v, %v", res, err)
			}
			old, next := 0, 0
			for i := range 4 {
				if w.holdings(i) == "" {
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
				t.Errorf("reads moved %t: at the reply %d of the old owners and %d of the new hold the result", moved, old, next)
			}
		})
	}
	inChange(t, func(t *testing.T, w *world, _ transition.Version) {
		w.give(2, "milk") // an owner that only the old layout has
		w.at(1).err, w.at(3).err = errors.New("refused"), errors.New("refused")
		_, err := w.c.Get(context.Background(), key, store.ReadOptions{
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
	get := func(w *world, v transition.Version) error {
		w.moveReads(v)
		w.give(0, "milk")
		_, err := w.c.Get(context.Background(), key, store.ReadOptions{
			Mode:   store.Strict,
			Repair: store.RepairBlocking, R: 1,
		})
		return err
	}
	t.Run("one has dropped the old layout", func(t *testing.T) {
		inChange(t, func(t *testing.T, w *world, v transition.Version) {
			w.at(2).err = store.ErrNotOwner
			if err := get(w, v); err != nil {
				t.Error(err)
			}
		})
	})
	t.Run("one was removed by force", func(t *testing.T) {
		inWorld(t, 0, func(t *testing.T, w *world) {
			w.update(func(h transition.History) (transition.History, error) {
				return h.ForceRemove(w.self, h.Newest().Number+1, w.list[2])
			})
			w.believeDown(2)
			if err := get(w, w.placement.Now().Newest()); err != nil {
				t.Error(err)
			}
		})
	})
	t.Run("one is out of reach and may be read from", func(t *testing.T) {
		inChange(t, func(t *testing.T, w *world, v transition.Version) {
			w.believeDown(2)
			if err := get(w, v); !errors.Is(err, store.ErrNoQuorum) {
				t.Errorf("got %v", err)
			}
		})
	})
}

func TestARequestKeepsTheLayoutThatItBeganWith(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		before := w.placement.Now().Stamp()
		w.at(1).delay, w.at(2).delay = 100*time.Millisecond, 100*time.Millisecond
		done := make(chan error, 1)
		go func() { _, err := w.put("milk", store.WriteOptions{}); done <- err }()
		time.Sleep(50 * time.Millisecond)
		w.update(func(h transition.History) (transition.History, error) {
			return h.Commit(w.self, 2, h.Newest().Layout.Roles())
		})
		ended := make(chan error, 1)
		go func() {
			ended <- w.placement.WritesEnded(context.Background(), w.placement.Now().Newest())
		}()
		synctest.Wait()
		select {
		case err := <-ended:
			t.Errorf("WritesEnded returned while an earlier write was still running: %v",
				err)
		default:
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
		for _, s := range w.stamps {
			if s != before {
				t.Errorf("a message of the write is stamped %+v, it began with %+v", s, before)
			}
		}
		if len(w.stamps) != 2 {
			t.Errorf("%d messages", len(w.stamps))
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
			inWorld(t, c.self, func(t *testing.T, w *world) {
				w.update(func(h transition.History) (transition.History, error) {
					roles := slices.DeleteFunc(slices.Clone(h.Newest().Layout.Roles()),
						func(r ring.Role) bool {
							return r.ID == w.self
						})
					return h.Commit(w.list[0], 2, roles)
				})
				w.forward = func(store.NodeID) (store.WriteResult, error) {
					return store.WriteResult{}, nil
				}
				if _, err := w.put("milk", store.WriteOptions{Mode: c.mode}); err != nil ||
					!strings.HasPrefix(w.who(), "forward ") {
					t.Errorf("asked %q, %v; want the write forwarded", w.who(), err)
				}
				_, err := w.c.Forwarded(context.Background(), coordinator.Write{
					Key:   key,
					Value: []byte("milk"), Options: store.WriteOptions{Mode: c.mode},
				})
				if !errors.Is(err, store.ErrNotOwner) || !store.Definite(err) {
					t.Errorf("forwarded by a node with an old layout: %v", err)
				}
				if got := w.holdings(c.self); got != "" {
					t.Errorf("it holds %q", got)
				}
			})
		})
	}
}

func TestNonMemberRefusesToCoordinate(t *testing.T) {
	inWorld(t, 4, func(t *testing.T, w *world) {
		w.update(func(h transition.History) (transition.History, error) {
			return h.ForceRemove(w.list[0], 2, w.self)
		})
		_, put := w.put("milk", store.WriteOptions{})
		_, get := w.c.Get(context.Background(), key, store.ReadOptions{})
		_, forwarded := w.c.Forwarded(context.Background(), coordinator.Write{
			Key:   key,
			Value: []byte("milk"),
		})
		for _, err := range []error{put, get, forwarded} {
			if !errors.Is(err, store.ErrNotMember) || !store.Definite(err) {
				t.Errorf("got %v", err)
			}
		}
		if got := w.who(); got != "" {
			t.Errorf("asked %s", got)
		}
		if s := w.c.Stats(); s.InFlight != 0 {
			t.Error(fmt.Sprint(s))
		}
	})
}
