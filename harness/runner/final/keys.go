package final

import (
	"math/rand/v2"
	"slices"
)

// selectKeys returns a new list of the keys to keep.
func selectKeys(keys []string, keep func(key string) bool) (kept []string) {
	for _, key := range keys {
		if keep(key) {
			kept = append(kept, key)
		}
	}
	return kept
}

// sampleKeys returns a new list of at most n keys, which are chosen and ordered at random.
func sampleKeys(random *rand.Rand, keys []string, n int) []string {
	sample := slices.Clone(keys[:min(len(keys), n)])
	for i := n; i < len(keys); i++ { // reservoir sampling
		if j := random.IntN(i + 1); j < n {
			sample[j] = keys[i]
		}
	}

	random.Shuffle(len(sample), func(i, j int) { sample[i], sample[j] = sample[j], sample[i] })
	return sample
}

// withoutKeys returns the keys that are not unwanted. It may return its first argument.
func withoutKeys(keys, unwanted []string) []string {
	if len(unwanted) == 0 {
		return keys
	}

	unwanted = slices.Sorted(slices.Values(unwanted))
	return selectKeys(keys, func(key string) bool {
		_, found := slices.BinarySearch(unwanted, key)
		return !found
	})
}
