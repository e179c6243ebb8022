package placement

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

func roles(ids ...store.NodeID) (out []ring.Role) {
	for _, id := range ids {
		out = append(out, ring.Role{ID: id, Address: string(id) + ":1"})
	}
	return out
}

func settledHistory(t *testing.T) transition.History {
	t.Helper()
	var members []store.Member
	for _, r := range roles("n1", "n2", "n3") {
		members = append(members, r.Member)
	}
	l, err := ring.New(ring.Options{Members: members, Partitions: 8})
	if err != nil {
		t.Fatal(err)
	}
	return transition.New(l)
}

// grow commits a change to four nodes.
func grow(t *testing.T, p *Placement) transition.Version {
	t.Helper()
	if err := p.Update(func(h transition.History) (transition.History, error) {
		return h.Commit("n1", h.Newest().Number+1, roles("n1", "n2", "n3", "n4"))
	}); err != nil {
		t.Fatal(err)
	}
	return p.Now().Newest()
}

func TestWritesEndedWaitsForOlderWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(settledHistory(t))
		_, endOld := p.Write()
		v := grow(t, p)
		h, endNew := p.Write()
		if !h.Knows(v) {
			t.Fatal("a write begins without what is known")
		}

		acked := make(chan error, 1)
		go func() { acked <- p.WritesEnded(t.Context(), v) }()
		synctest.Wait()
		select {
		case err := <-acked:
			t.Fatalf("acked while an old write runs: %v", err)
		default:
		}

		endOld()
		if err := <-acked; err != nil {
			t.Fatal(err)
		}
		endNew()
	})
}

func TestReadsEndedWaitsForOlderReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(settledHistory(t))
		v := grow(t, p)
		_, end := p.Read() // by the settled version, since nobody has synced
		must := func(change func(transition.History) transition.History) {
			if err := p.Update(func(h transition.History) (transition.History, error) {
				return change(h), nil
			}); err != nil {
				t.Fatal(err)
			}
		}

		for _, n := range p.Now().Waits() {
			must(func(h transition.History) transition.History { return h.Acked(n, v) })
		}

		for _, n := range p.Now().Waits() {
			must(func(h transition.History) transition.History { return h.Synced(n, v) })
		}
		if p.Now().Read().Number != v.Number {
			t.Fatal("reads have not moved")
		}

		_, endNew := p.Read()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		if err := p.ReadsEnded(ctx, v); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an old read runs, but got %v", err)
		}

		end()
		if err := p.ReadsEnded(t.Context(), v); err != nil {
			t.Error(err)
		}
		endNew()
	})
}

// JoinsEnded waits for incoming data that was accepted while an older version was live, even if it
// was sent under the newer version.
func TestJoinsEndedWaitsForIncomingData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(settledHistory(t))
		v := grow(t, p)
		_, end := p.Join()
		step := func(note func(h transition.History, n store.NodeID) transition.History) {
			for _, n := range p.Now().Waits() {
				if err := p.Update(func(h transition.History) (transition.History, error) {
					return note(h, n), nil
				}); err != nil {
					t.Fatal(err)
				}
			}
		}

		step(func(h transition.History, n store.NodeID) transition.History { return h.Acked(n, v) })
		step(func(h transition.History, n store.NodeID) transition.History { return h.Synced(n, v) })
		step(func(h transition.History, n store.NodeID) transition.History {
			return h.SyncAcked(n, v)
		})
		if !p.Now().Settled() {
			t.Fatal("not settled")
		}

		_, endNew := p.Join()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		if err := p.JoinsEnded(ctx, v); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("it is being stored, but got %v", err)
		}

		end()
		if err := p.JoinsEnded(t.Context(), v); err != nil {
			t.Error(err)
		}
		endNew()
	})
}

func TestWaitingForUnknownVersionFails(t *testing.T) {
	p, q := New(settledHistory(t)), New(settledHistory(t))
	v := grow(t, q)
	if err := p.WritesEnded(t.Context(), v); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("got %v, want ErrInvalid", err)
	}
}

func TestRefusedUpdateChangesNothing(t *testing.T) {
	p := New(settledHistory(t))
	sorry := errors.New("no")
	told := 0
	p.Subscribe(func(transition.History) { told++ })
	if err := p.Update(func(transition.History) (transition.History, error) {
		return transition.History{}, sorry
	}); err != sorry {
		t.Errorf("got %v, want %v", err, sorry)
	}
	if !p.Now().Joined() || told != 1 {
		t.Errorf("joined %t, told %d times; want true, once", p.Now().Joined(), told)
	}
}

// With concurrent updates, calls to a subscriber never overlap and the last call has the newest
// history.
func TestSubscribersGetTheNewestHistoryLast(t *testing.T) {
	p := New(settledHistory(t))
	var busy sync.Mutex
	var numbers []uint64
	p.Subscribe(func(h transition.History) {
		if !busy.TryLock() {
			t.Error("told twice at a time")
			return
		}
		defer busy.Unlock()
		numbers = append(numbers, h.Newest().Number)
	})

	var work sync.WaitGroup
	for range 8 {
		work.Go(func() {
			for range 20 {
				_ = p.Update(func(h transition.History) (transition.History, error) {
					if len(h.Live()) < transition.LiveMax {
						// Removing no node just appends a version.
						return h.ForceRemove("n1", h.Newest().Number+1)
					}
					return h, nil
				})
			}
		})
	}

	work.Wait()
	if !slices.IsSorted(numbers) || numbers[len(numbers)-1] != p.Now().Newest().Number || p.Now().Newest().Number < 2 {
		t.Errorf("told of %v, the newest is %d", numbers, p.Now().Newest().Number)
	}
}

func TestZeroHistoryIsNotJoined(t *testing.T) {
	p := New(transition.History{})
	h, end := p.Write()
	end()
	if h.Joined() || p.Now().Joined() {
		t.Error("the zero history is of a cluster")
	}
}
