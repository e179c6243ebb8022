package runner

import (
	"maps"
	"slices"
	"strings"
)

// A long run can use millions of keys, which then take most of its memory. The Go runtime never
// unmaps memory, so under a limit such as "ulimit -d" even a short-lived copy of them counts for
// good. The load therefore collects its keys in a [keySet], and the final phase shares one list.

// recentKeysMin is how many keys a [keySet] collects before it moves them to its sorted list.
const recentKeysMin = 1 << 16

// A keySet is a set that takes 16 bytes for each key, besides its text. A map takes three times as
// much, and the small strings of its keys fragment the heap. The zero value is an empty set.
type keySet struct {
	sorted []string
	recent map[string]bool // the keys that are not in sorted
}

func (s *keySet) len() int { return len(s.sorted) + len(s.recent) }

func (s *keySet) add(key string) {
	if _, found := slices.BinarySearch(s.sorted, key); found {
		return
	}
	if s.recent == nil {
		s.recent = make(map[string]bool)
	}

	// The limit grows with the list, so that the time of all merges stays linear.
	if s.recent[key] = true; len(s.recent) >= max(recentKeysMin, len(s.sorted)/64) {
		s.mergeRecent()
	}
}

// list returns the keys in order. The caller must not change the list, or add further keys.
func (s *keySet) list() []string {
	s.mergeRecent()
	return s.sorted
}

// mergeRecent moves the recent keys into the sorted list, and their text into a single string.
func (s *keySet) mergeRecent() {
	recent := slices.Sorted(maps.Keys(s.recent))
	text := strings.Join(recent, "")
	clear(s.recent)

	// Filling the list from its end moves each old key only once.
	unmoved := len(s.sorted)
	s.sorted = append(s.sorted, recent...)
	for i, key := range slices.Backward(recent) {
		position, _ := slices.BinarySearch(s.sorted[:unmoved], key)
		copy(s.sorted[position+i+1:], s.sorted[position:unmoved])
		unmoved = position

		start := len(text) - len(key)
		s.sorted[position+i], text = text[start:], text[:start]
	}
}
