package seed

import "testing"

func TestNewSeedsDifferAndCanBeTyped(t *testing.T) {
	seen := make(map[uint64]bool)
	for range 8 {
		seed := New()
		if seed >= 1<<32 {
			t.Errorf("got %d, want at most ten digits", seed)
		}
		seen[seed] = true
	}

	if len(seen) < 7 {
		t.Errorf("got %d different seeds of 8, want at least 7", len(seen))
	}
}
