package ctxtime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsDurationOrItsContext(t *testing.T) {
	for name, test := range map[string]struct {
		duration, timeout, wantElapsed time.Duration
		want                           bool
	}{
		"duration ends first": {time.Second, time.Minute, time.Second, true},
		"context ends first":  {time.Minute, time.Second, time.Second, false},
		"both have ended":     {0, 0, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
			defer cancel()

			start := time.Now()
			got := Sleep(ctx, test.duration)
			if elapsed := time.Since(start); got != test.want || elapsed != test.wantElapsed {
				t.Errorf("%s: got %t after %v, want %t after %v", name, got, elapsed, test.want, test.wantElapsed)
			}
		})
	}
}
