package admission

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
)

func newGate(t *testing.T) *Gate {
	t.Helper()
	began := time.Now()
	g, err := New(Options{Target: 50 * time.Millisecond, Now: func() time.Duration {
		return time.Since(began)
	}})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func TestOpenGateLetsAllThroughAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, g := range []*Gate{nil, newGate(t)} {
			began := time.Now()
			for range 1000 {
				if err := g.Of(Repair)(t.Context(), 1<<20); err != nil {
					t.Fatal(err)
				}
			}
			if waited := time.Since(began); waited != 0 {
				t.Errorf("waited %v, want 0", waited)
			}
		}
	})
}

func TestStallLimitsWorkToTheMinimumShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(t)
		g.Stalled(true)
		began := time.Now()
		for range 10 * ShareMin {
			if err := g.Of(Hint)(t.Context(), 0); err != nil {
				t.Fatal(err)
			}
		}

		if waited := time.Since(began).Round(time.Second); waited != 10*time.Second {
			t.Errorf("ten seconds' slices of the floor took %v", waited)
		}

		s := g.Stats()
		if s.Stalls != 1 || s.Share != ShareMin || s.Granted[Hint] != 10*ShareMin || s.Waited[Hint] == 0 {
			t.Errorf("stats: %+v, want 1 stall, the minimum share, and hints that waited for %v slices", s, 10*ShareMin)
		}

		g.Stalled(false)
		time.Sleep(3 * time.Second) // no client requests
		if s := g.Stats(); s.Share != ShareMax {
			t.Errorf("share is %v after the stall, want %v", s.Share, ShareMax)
		}
	})
}

// With all kinds asking continuously, each gets some slices, and higher priorities get more.
func TestNoKindIsStarved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(t)
		g.Stalled(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		var wg sync.WaitGroup
		for k := range Kinds {
			for range 8 {
				wg.Go(func() {
					for g.Of(k)(ctx, 4*SliceBytes) == nil {
					}
				})
			}
		}

		wg.Wait()
		s := g.Stats()
		for k := range Kinds {
			if s.Granted[k] < 60*ShareMin/20 {
				t.Errorf("%v got %.0f slices in a minute", k, s.Granted[k])
			}
			if k > 0 && s.Granted[k] > s.Granted[k-1]+5 {
				t.Errorf("%v got %.0f slices, more than %v with %.0f", k, s.Granted[k], k-1, s.Granted[k-1])
			}
		}
	})
}

func TestCancelledWaiterDoesNotBlockTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(t)
		g.Stalled(true)
		if err := g.Of(Transfer)(t.Context(), 100<<20); err != nil { // more than a minute's worth
			t.Fatal(err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var wg sync.WaitGroup
		defer wg.Wait()

		wg.Go(func() {
			began := time.Now()
			if err := g.Of(Hint)(ctx, 0); !errors.Is(err, context.DeadlineExceeded) ||
				time.Since(began) != time.Second {
				t.Errorf("got %v after %v, want a deadline after 1s", err, time.Since(began))
			}
		})

		wg.Go(func() {
			began := time.Now()
			if err := g.Of(Rebuild)(t.Context(), 0); err != nil || time.Since(began) < time.Minute {
				t.Errorf("got %v after %v, want its turn after more than a minute", err, time.Since(began))
			}
		})
	})
}

func TestGateNeedsATargetAndAClock(t *testing.T) {
	for _, o := range []Options{{}, {Target: time.Second}, {Target: -1, Now: func() time.Duration {
		return 0
	}}} {
		if _, err := New(o); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("%+v: got %v, want ErrInvalid", o, err)
		}
	}
}

// Data from another node waits for slices like other work, but only briefly, because its sender
// would otherwise time out and resend it.
func TestArrivalWaitIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(t)
		g.Stalled(true)
		began := time.Now()
		for range 1 + ShareMin/8 {
			if err := g.Arrived(t.Context(), 0); err != nil {
				t.Fatal(err)
			}
		}

		if waited := time.Since(began); waited.Round(time.Millisecond) != time.Second/8 || g.Stats().WaitTimeouts != 0 {
			t.Errorf("an eighth of a second's slices took %v, %d unpaid", waited, g.Stats().WaitTimeouts)
		}
		began = time.Now()

		// Uses up one second of slices.
		if err := g.Arrived(t.Context(), ShareMin*SliceBytes); err != nil {
			t.Fatal(err)
		}

		paid := time.Since(began)
		if err := g.Arrived(t.Context(), 0); err != nil {
			t.Error(err)
		}
		if waited := time.Since(began) - paid; waited != peerDataWaitMax || g.Stats().WaitTimeouts != 1 {
			t.Errorf("waited %v behind a large one, want %v, %d unpaid", waited, peerDataWaitMax,
				g.Stats().WaitTimeouts)
		}
		ctx, cancel := context.WithTimeout(t.Context(), peerDataWaitMax)
		defer cancel()

		began = time.Now()
		if err := g.Arrived(ctx, 0); err != nil || time.Since(began) != peerDataWaitMax/2 {
			t.Errorf("waited %v with %v left to its sender, want half of it: %v", time.Since(began), peerDataWaitMax,
				err)
		}

		cancel()
		if err := g.Arrived(ctx, 0); !errors.Is(err, context.Canceled) {
			t.Errorf("its sender has gone: %v; want context.Canceled", err)
		}
	})
	if err := (*Gate)(nil).Arrived(t.Context(), 1<<30); err != nil {
		t.Error(err)
	}
}
