package final

import (
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// secondRepairTime returns when to run the store's repair command once more, or 0. An indeterminate
// write may have arrived after the first repair. If any of the unconverged keys has no such write,
// the first repair has skipped it, and a second one would hide that.
func (f *keyReader) secondRepairTime(unconverged []string, arePrefixes bool) (time.Duration, error) {
	if f.repairAgainAt == 0 {
		return 0, nil
	}
	keys, err := f.keysWithIndeterminateWrites()
	if err != nil {
		return 0, err
	}

	for _, wanted := range unconverged {
		i, found := slices.BinarySearch(keys, wanted)
		if !found && (!arePrefixes || i == len(keys) || !strings.HasPrefix(keys[i], wanted)) {
			return 0, nil
		}
	}
	return f.repairAgainAt, nil
}

// keysWithIndeterminateWrites returns these keys in order. It reads the history only once.
func (f *keyReader) keysWithIndeterminateWrites() ([]string, error) {
	if f.indeterminateKeys != nil {
		return *f.indeterminateKeys, nil
	}
	h, err := f.History()
	if err != nil {
		return nil, err
	}

	keys := make(map[string]bool)
	for op := range h.Lines() {
		if op.Process >= 0 && op.Kind == harness.Info && op.Changes() {
			for _, key := range op.AllKeys() {
				keys[strings.Clone(key)] = true
			}
		}
	}
	f.indeterminateKeys = new(slices.Sorted(maps.Keys(keys)))
	return *f.indeterminateKeys, h.Err()
}
