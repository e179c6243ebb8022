package runner

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

func TestKeySetListsEachKeyOnceAndInOrder(t *testing.T) {
	const seed = 1
	random := Stream(seed, "keys")

	var set keySet
	want := map[string]bool{"": true}
	set.add("")
	for range 4 * recentKeysMin {
		key := fmt.Sprint("k", random.IntN(4*recentKeysMin))
		set.add(key)
		if want[key] = true; set.len() != len(want) {
			t.Fatalf("seed %d: got %d keys after adding %s, want %d", seed, set.len(), key, len(want))
		}
	}

	if !slices.Equal(set.list(), slices.Sorted(maps.Keys(want))) {
		t.Errorf("seed %d: got another list than the %d added keys in order", seed, len(want))
	}
}

func TestSampleKeysDrawsFromAllKeysAndKeepsTheList(t *testing.T) {
	var keys []string
	for i := range 1000 {
		keys = append(keys, fmt.Sprintf("k%03d", i))
	}

	for _, n := range []int{100, 1000, 2000} {
		sample := sampleKeys(Stream(1, "keys"), keys, n)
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
