package confidence

import (
	"math"
	"testing"
)

func TestIntervalMatchesWilsonScore(t *testing.T) {
	for _, c := range []struct {
		failures, n int
		lo, hi      float64 // from R's prop.test, without continuity correction
	}{
		{0, 0, 0, 1},
		{0, 1000, 0, 0.0038},
		{10, 100, 0.0552, 0.1744},
		{100, 100, 0.9630, 1},
	} {
		lo, hi := Interval(c.failures, c.n)
		if math.Abs(lo-c.lo) > 1e-4 || math.Abs(hi-c.hi) > 1e-4 {
			t.Errorf("%d of %d: got %.4f to %.4f, want %.4f to %.4f", c.failures, c.n, lo, hi, c.lo, c.hi)
		}
	}
}
