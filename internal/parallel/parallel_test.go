package parallel_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/internal/parallel"
)

func TestCallsOverlapAndBeginInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, lengths := time.Now(), []time.Duration{3 * time.Second, time.Second, 0}
		began := parallel.Map(lengths, func(length time.Duration) time.Duration {
			defer time.Sleep(length)
			return time.Since(start)
		})

		if took := time.Since(start); took != 3*time.Second || !slices.Equal(began, []time.Duration{0, 1, 2}) {
			t.Errorf("the calls began at %v and took %v, want 0, 1 and 2 ns, and 3s", began, took)
		}
	})
}
