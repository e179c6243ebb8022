package nemesis

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A waiter resumes at a later virtual time than the release, so whatever the previous holder does
// right after releasing happens first.
func TestLockHandoverAdvancesVirtualTime(t *testing.T) {
	for range 200 {
		synctest.Test(t, func(t *testing.T) {
			var l contextLock
			var mu sync.Mutex
			var order []int
			note := func(i int) {
				mu.Lock()
				defer mu.Unlock()
				order = append(order, i)
			}

			var wg sync.WaitGroup
			for i := range 4 {
				time.Sleep(time.Nanosecond) // fixes the order of the waiters
				wg.Go(func() {
					if err := l.acquire(t.Context()); err != nil {
						t.Error(err)
						return
					}
					if i == 0 {
						time.Sleep(time.Second)
					}
					l.release()
					runtime.Gosched() // gives a waiter the chance to run first
					note(i)
				})
			}

			wg.Wait()
			if !slices.Equal(order, []int{0, 1, 2, 3}) {
				t.Fatalf("they told in the order %v", order)
			}
		})
	}
}

func TestRetryReturnsTheCauseRatherThanTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		moving, w := errors.New("data to move"), &faultRegistry{}
		if err := w.acquire(ctx); err != nil {
			t.Fatal(err)
		}
		defer w.release()

		tries := 0
		err := w.retry(ctx, func() error {
			if tries++; tries == 1 {
				return moving
			}
			<-ctx.Done()
			return ctx.Err()
		})
		if err != moving || tries != 2 {
			t.Errorf("after %d tries: %v, want %v", tries, err, moving)
		}
	})
}
