package finding

import (
	"cmp"
	"maps"
	"slices"
)

// keysWithFiguresMax is the number of keys for which per-key figures are reported.
const keysWithFiguresMax = 10

// Greatest returns the ten keys with the greatest values, in descending order of value.
func Greatest[T cmp.Ordered](by map[string]T) []string {
	keys := slices.Sorted(maps.Keys(by))
	slices.SortStableFunc(keys, func(a, b string) int { return cmp.Compare(by[b], by[a]) })
	return keys[:min(len(keys), keysWithFiguresMax)]
}

// KeepGreatest sets the value of a key. To keep the map small, it may remove keys that are not among
// the [Greatest].
func KeepGreatest[T cmp.Ordered](by map[string]T, key string, value T) {
	by[key] = value
	if len(by) > 4*keysWithFiguresMax {
		greatest := Greatest(by)
		maps.DeleteFunc(by, func(key string, _ T) bool { return !slices.Contains(greatest, key) })
	}
}

// Percentiles adds the figures NAME_p50, NAME_p99 and NAME_max, unless measured is empty. It sorts
// measured in place.
func Percentiles[T cmp.Ordered](figures map[string]float64, name string, measured []T, value func(T) float64) {
	n := len(measured)
	if n == 0 {
		return
	}
	slices.Sort(measured)
	figures[name+"_p50"] = value(measured[n/2])
	figures[name+"_p99"] = value(measured[n*99/100])
	figures[name+"_max"] = value(measured[n-1])
}
