package runner

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

func TestKeySetListsEachKeyOnceAndInOrder(t *testing.T) {
	const seed = 1
	random := RandomStream(seed, "keys")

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
