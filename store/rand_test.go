package store

import (
	"math/rand/v2"
	"testing"
	"time"
)

// Jitter adds between 0 and 25% to a duration, and depends only on its name and number.
func TestJitterAddsUpToAQuarter(t *testing.T) {
	r := Rand(func(names ...uint64) uint64 {
		seed := uint64(7)
		for _, n := range names {
			seed = rand.NewPCG(seed, n).Uint64()
		}
		return seed
	})

	seen := map[time.Duration]bool{}
	for n := range uint64(1000) {
		d := r.Jitter(time.Second, "test: pause", n)
		if d < time.Second || d > 1250*time.Millisecond {
			t.Fatalf("pause %d takes %v, want 1s to 1.25s", n, d)
		}
		if again := r.Jitter(time.Second, "test: pause", n); again != d {
			t.Fatalf("pause %d takes %v, and %v when asked again", n, d, again)
		}
		seen[d] = true
	}

	if len(seen) < 990 {
		t.Errorf("1000 pauses take %d different times", len(seen))
	}
	if d := r.Jitter(0, "test: pause", 1); d != 0 {
		t.Errorf("no pause takes %v", d)
	}
}
