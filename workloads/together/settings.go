package together

import (
	"fmt"
	"reflect"

	"cartwheel/harness"
)

// mergeStoreOptions merges the store settings of all parts. An explicit value overrides a default.
func mergeStoreOptions(parts []harness.Workload) (all harness.StoreOptions, err error) {
	for i, p := range parts {
		for _, other := range parts[:i] {
			if p.Store != other.Store && (affectsOtherWorkloads(p.Store) || affectsOtherWorkloads(other.Store)) ||
				!mergeNonZeroFields(&other.Store, p.Store) {
				return all, fmt.Errorf("%s and %s %w: they need different node settings", other.Name, p.Name,
					ErrIncompatible)
			}
		}
		mergeNonZeroFields(&all, p.Store)
	}
	return all, nil
}

// affectsOtherWorkloads reports whether settings would change the behaviour or guarantees of other
// workloads. Without anti-entropy replicas need not converge, and library sessions choose their own
// contexts.
func affectsOtherWorkloads(o harness.StoreOptions) bool { return o.NoAntiEntropy || o.Sessions }

// mergeNonZeroFields copies the non-zero fields of from into to. It returns false if two values
// conflict.
func mergeNonZeroFields(to *harness.StoreOptions, from harness.StoreOptions) bool {
	have, more := reflect.ValueOf(to).Elem(), reflect.ValueOf(from)
	for i := range more.NumField() {
		switch a, b := have.Field(i), more.Field(i); {
		case a.IsZero():
			a.Set(b)
		case !b.IsZero() && !a.Equal(b):
			return false
		}
	}
	return true
}
