package workloads

import "maps"

// WithMapEntry returns a copy of a map in which a key has a value. Generators are immutable, so
// they change their maps only in this way. m may be nil.
func WithMapEntry[M ~map[K]V, K comparable, V any](m M, key K, value V) M {
	changed := make(M, len(m)+1)
	maps.Copy(changed, m)
	changed[key] = value
	return changed
}
