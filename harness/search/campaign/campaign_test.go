package campaign

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// newSlowPool returns a pool whose tests take a second and return their own number. Use it inside a
// synctest bubble.
func newSlowPool(workers int) Pool[int, int] {
	return FixedPool(workers, func(_ context.Context, n int) (int, error) {
		time.Sleep(time.Second)
		return n, nil
	})
}

func TestEveryTestRunsOnceOnAllWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []int
		begin := time.Now()
		err := Campaign[int, int]{
			Tests: Range(5, 12), Pool: newSlowPool(3),
			Tally: func(n int) bool { got = append(got, n); return true },
		}.Run(t.Context())
		slices.Sort(got)
		if took := time.Since(begin); err != nil || took != 4*time.Second ||
			!slices.Equal(got, slices.Collect(Range(5, 12))) {
			t.Errorf("got %v and %v after %v, want 5 to 16 after 4s", got, err, took)
		}
	})
}

func TestRunningTestsCountAfterTheTallyStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := 0
		err := Campaign[int, int]{
			Tests: Range(0, math.MaxInt), Pool: newSlowPool(3),
			Tally: func(int) bool { results++; return results > 1 },
		}.Run(t.Context())
		if err != nil || results != 3 {
			t.Errorf("got %d results and %v, want one for each worker", results, err)
		}
	})
}

func TestErrorCancelsTheOtherTests(t *testing.T) {
	broken := errors.New("no engine")
	var started atomic.Int32
	err := FixedPool(2, func(ctx context.Context, n int) (int, error) {
		if started.Add(1); n == 1 {
			return 0, broken
		}
		<-ctx.Done()
		return 0, ctx.Err()
	})(t.Context(), Range(0, 9), func(int) bool { t.Error("an error has a result"); return true })
	if !errors.Is(err, broken) || started.Load() != 2 {
		t.Errorf("got %v after %d tests, want the test's error after 2", err, started.Load())
	}
}

func TestInterruptedCampaignResumesFromItsCheckpoint(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "checkpoint.json")
	synctest.Test(t, func(t *testing.T) {
		run := func(ctx context.Context) (done []int, err error) {
			c, err := Lock(file)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { err = errors.Join(err, c.Close()) }()
			if _, err := Lock(file); !errors.Is(err, ErrLocked) {
				t.Errorf("a second lock: got %v; want ErrLocked", err)
			}
			if data, err := os.ReadFile(file); err == nil && Decode(data, &done) != nil {
				t.Fatalf("cannot decode %s", data)
			}
			err = Campaign[int, int]{
				Tests: Range(len(done), 6-len(done)), Pool: newSlowPool(1),
				Tally: func(n int) bool { done = append(done, n); return true },
				Save:  func() error { return c.Save(done) },
			}.Run(ctx)
			return done, err
		}

		short, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()

		if done, err := run(short); !errors.Is(err, context.DeadlineExceeded) || len(done) != 2 {
			t.Fatalf("got %v, %v; want 2 results and DeadlineExceeded", done, err)
		}

		begin := time.Now()
		if done, err := run(t.Context()); err != nil || time.Since(begin) != 4*time.Second ||
			!slices.Equal(done, []int{0, 1, 2, 3, 4, 5}) {
			t.Errorf("got %v and %v after %v, want 0 to 5 after 4s", done, err, time.Since(begin))
		}
	})
}

// Released programs have written this encoding, so it must not change.
func TestEncodingIsStable(t *testing.T) {
	const want = `{"cartwheel_hunt":1,"crc32":2745614147,"part":{}}` + "\n"
	if got, err := Encode(struct{}{}); err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
