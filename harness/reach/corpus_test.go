package reach

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestOnlyKeptSeedsAreMutatedAndNoneRunsTwice(t *testing.T) {
	var c Corpus
	var got []uint64
	for seed := range c.Seeds(10, 10, func(s uint64, _ *rand.Rand) uint64 { return s + 100 }) {
		if got = append(got, seed); seed == 14 {
			c.Keep(seed)
		}
	}
	if want := []uint64{10, 11, 12, 13, 14, 15, 114, 16, 17, 18}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
