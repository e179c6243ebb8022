package final

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSampleKeysDrawsFromAllKeysAndKeepsTheList(t *testing.T) {
	var keys []string
	for i := range 1000 {
		keys = append(keys, fmt.Sprintf("k%03d", i))
	}

	for _, n := range []int{100, 1000, 2000} {
		sample := sampleKeys(rand.New(rand.NewPCG(1, 2)), keys, n)
		if !slices.IsSorted(keys) {
			t.Fatalf("n = %d: the list of all keys was changed", n)
		}

		slices.Sort(sample)
		if got, want := len(slices.Compact(sample)), min(n, len(keys)); got != want {
			t.Fatalf("n = %d: got %d distinct keys, want %d", n, got, want)
		}
		if median := sample[len(sample)/2]; median < "k350" || median > "k650" {
			t.Errorf("n = %d: got the median %s, want one near k500", n, median)
		}
	}
}
