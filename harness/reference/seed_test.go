package reference

import (
	"math/rand/v2"
	"testing"

	"cartwheel/harness"
)

func changeOneAspect(seed uint64, r *rand.Rand) uint64 {
	return seed ^ (1+r.Uint64N(1<<aspectBits-1))<<seedAspect(r.Uint64N(uint64(aspectCount))).bitOffset()
}

func TestHighBitsOfASeedChangeOneAspect(t *testing.T) {
	r, changes := rand.New(rand.NewPCG(1, 2)), map[[3]bool]int{}
	for seed := range uint64(100) {
		seed = changeOneAspect(seed, r)
		other := changeOneAspect(seed, r)
		if other == seed || other >= 1<<53 {
			t.Errorf("%d became %d, want another seed below 2^53", seed, other)
		}
		changes[[3]bool{
			RandomWorkload(seed) != RandomWorkload(other), RandomNemeses(seed, "cart") != RandomNemeses(other, "cart"),
			randomizeStoreOptions(seed, harness.StoreOptions{}) != randomizeStoreOptions(other, harness.StoreOptions{}),
		}]++
	}

	for _, want := range [][3]bool{{}, {0: true}, {1: true}, {2: true}} {
		if changes[want] < 10 || len(changes) != 4 {
			t.Fatalf("workloads, faults and settings have changed so: %v", changes)
		}
	}
}
