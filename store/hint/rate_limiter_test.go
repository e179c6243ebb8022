package hint

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// The pace begins slowly, doubles to its limits, and begins again after a failure.
func TestRateLimiterStartsSlowlyAndDoubles(t *testing.T) {
	limiter := newSlowStartLimiter(1600, 4)
	for i, want := range []struct {
		rate   float64
		window int
	}{{100, 1}, {200, 2}, {400, 4}, {800, 4}, {1600, 4}, {1600, 4}} {
		if limiter.rate != want.rate || limiter.window != want.window {
			t.Errorf("after %d pages: %v bytes/s, %d at once, want %+v", i, limiter.rate, limiter.window, want)
		}
		limiter.speedUp()
	}
	if limiter.reset(); limiter.rate != 100 || limiter.window != 1 {
		t.Errorf("after a failure: %v bytes/s, %d at once", limiter.rate, limiter.window)
	}
}

// The bytes sent in any interval are at most the rate times the interval plus one second, plus one
// hint.
func TestRateLimiterKeepsToItsRate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type sent struct {
			at    time.Duration
			bytes int
		}

		limiter := newSlowStartLimiter(slowStartDivisor*1000, 4) // 1000 bytes a second
		var all []sent
		now := time.Hour
		for range rapid.IntRange(1, 40).Draw(t, "hints") {
			now += time.Duration(rapid.IntRange(0, 3000).Draw(t, "pause")) * time.Millisecond
			bytes := rapid.IntRange(1, 3000).Draw(t, "bytes")
			wait := limiter.reserve(now, bytes)
			if wait < 0 {
				t.Fatalf("waits %v, want no negative wait", wait)
			}
			now += wait
			all = append(all, sent{now, bytes})
		}

		for i := range all {
			total := 0
			for _, s := range all[i:] {
				if limit := 1000*(s.at-all[i].at+time.Second).Seconds() + 1; float64(total) > limit {
					t.Fatalf("%d bytes went out in %v before another was sent", total, s.at-all[i].at)
				}
				total += s.bytes
			}
		}
	})
}
