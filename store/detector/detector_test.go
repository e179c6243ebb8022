package detector

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
)

// A fakeNetwork is a fake network that counts pings and can block them.
type fakeNetwork struct {
	mu      sync.Mutex
	blocked map[store.NodeID]bool
	pings   map[store.NodeID]int
}

func (f *fakeNetwork) ping(ctx context.Context, n store.NodeID) error {
	f.mu.Lock()
	cut := f.blocked[n]
	f.pings[n]++
	f.mu.Unlock()
	if cut {
		<-ctx.Done()
		return ctx.Err()
	}
	return nil
}

func (f *fakeNetwork) setBlocked(n store.NodeID, cut bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.blocked[n] = cut
}

func (f *fakeNetwork) pingCount(n store.NodeID) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pings[n]
}

func startDetector(t *testing.T, n *fakeNetwork, change func(*Options)) *Detector {
	t.Helper()
	n.blocked, n.pings = map[store.NodeID]bool{}, map[store.NodeID]int{}
	began := time.Now()
	o := Options{
		Self: "n1", Peers: []store.NodeID{"n1", "n2", "n3"}, Ping: n.ping,
		Now:  func() time.Duration { return time.Since(began) },
		Rand: func(names ...uint64) uint64 { return names[len(names)-1] * 7919 },
	}
	if change != nil {
		change(&o)
	}

	d, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestIdleNodeDetectsPeerFailureAndRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fakeNetwork
		var cameUp []store.NodeID
		d := startDetector(t, &f, func(o *Options) {
			o.OnUp = func(n store.NodeID) { cameUp = append(cameUp, n) }
		})
		defer func() {
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		}()

		if !d.Up("n1") || !d.Up("n2") || d.Up("n9") {
			t.Errorf("at first: up n1 %v, n2 %v, stranger n9 %v, want true, true, false",
				d.Up("n1"), d.Up("n2"), d.Up("n9"))
		}

		f.setBlocked("n2", true)
		time.Sleep(5 * time.Second)
		if d.Up("n2") || !d.Up("n3") {
			t.Errorf("n2 cut off: up n2 %v, n3 %v, want false, true", d.Up("n2"), d.Up("n3"))
		}

		f.setBlocked("n2", false)
		time.Sleep(1500 * time.Millisecond)
		if !d.Up("n2") || !slices.Equal(cameUp, []store.NodeID{"n2"}) {
			t.Errorf("n2 healed: up %v, told of %v, want true and n2 once", d.Up("n2"), cameUp)
		}
		if s := d.Stats(); s.Downs != 1 || s.Ups != 1 || s.Stalls != 0 {
			t.Errorf("stats: got %+v, want one down and one up", s)
		}
	})
}

func TestPeerInUseIsNotProbed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n fakeNetwork
		d := startDetector(t, &n, nil)
		defer func() {
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		}()
		for range 20 {
			time.Sleep(time.Second)
			d.Succeeded("n2")
		}
		if got := n.pingCount("n2"); got > 0 {
			t.Errorf("a peer that answers requests was probed %d times", got)
		}
		if got := n.pingCount("n3"); got < 7 || got > 10 {
			t.Errorf("an idle peer was probed %d times in 20s, want about one in 2s", got)
		}
	})
}

func TestPausedNodeDoesNotMarkPeersDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n fakeNetwork
		var stop atomic.Int64 // simulates a pause: added to the clock, but not to timers
		d := startDetector(t, &n, func(o *Options) {
			now := o.Now
			o.Now = func() time.Duration { return now() + time.Duration(stop.Load()) }
		})
		defer func() {
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		}()

		time.Sleep(time.Second + time.Millisecond)
		stop.Add(int64(4 * time.Second))
		for range 5 { // requests from before the pause have all timed out
			d.Failed("n2")
		}

		time.Sleep(300 * time.Millisecond)
		if !d.Up("n2") || d.Stats().Stalls != 1 {
			t.Errorf("after a stop: n2 up %v, %d stalls, want true and 1", d.Up("n2"), d.Stats().Stalls)
		}

		n.setBlocked("n2", true)
		time.Sleep(5 * time.Second)
		if d.Up("n2") {
			t.Error("n2 is out of reach long after the stop and still believed up")
		}
	})
}

func TestCloseWaitsForProbesAndMarksNoPeerDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fakeNetwork
		var under atomic.Int32
		d := startDetector(t, &f, func(o *Options) {
			o.Failures = 1
			o.Ping = func(ctx context.Context, n store.NodeID) error {
				under.Add(1)
				defer under.Add(-1)
				<-ctx.Done()
				return ctx.Err()
			}
		})

		for under.Load() == 0 {
			time.Sleep(10 * time.Millisecond) // virtual time; waits for the first idle probe
		}

		for range 2 {
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if n := under.Load(); n != 0 || !d.Up("n2") || !d.Up("n3") {
			t.Errorf("after close: %d probes under way, n2 up %v, n3 up %v", n, d.Up("n2"), d.Up("n3"))
		}
	})
}

func TestOptionsAreCheckedTogether(t *testing.T) {
	_, err := Start(Options{Failures: -1})
	var joined interface{ Unwrap() []error }
	if !errors.Is(err, store.ErrInvalid) || !errors.As(err, &joined) || len(joined.Unwrap()) != 4 {
		t.Errorf("got %v, want four problems", err)
	}
}

// After Watch, new peers are probed, removed peers are not up, and the others keep their state.
func TestPeersComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &fakeNetwork{}
		d := startDetector(t, n, nil)
		n.setBlocked("n2", true)
		time.Sleep(10 * time.Second)
		if d.Up("n2") || !d.Up("n3") {
			t.Fatalf("n2 up: %t, n3 up: %t", d.Up("n2"), d.Up("n3"))
		}

		d.Watch([]store.NodeID{"n1", "n2", "n4"})
		if d.Up("n2") || d.Up("n3") || !d.Up("n4") {
			t.Errorf("up: n2 %t, n3 %t, n4 %t; want only n4", d.Up("n2"), d.Up("n3"), d.Up("n4"))
		}

		n.setBlocked("n4", true)
		time.Sleep(10 * time.Second)
		if d.Up("n4") {
			t.Error("a new peer is not watched")
		}
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
}
