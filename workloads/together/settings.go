package together

import (
	"fmt"
	"reflect"

	"cartwheel/harness"
)

// settings returns those of all parts together. A default yields to what another part sets.
func settings(parts []harness.Workload) (all harness.StoreOptions, err error) {
	for i, p := range parts {
		for _, other := range parts[:i] {
			if p.Store != other.Store && (exclusive(p.Store) || exclusive(other.Store)) ||
				!merge(&other.Store, p.Store) {
				return all, fmt.Errorf("%s and %s %w: their nodes have other settings", other.Name,
					p.Name, ErrApart)
			}
		}
		merge(&all, p.Store)
	}
	return all, nil
}

// exclusive reports whether settings change what other workloads do or are promised: replicas need
// not become equal without anti-entropy, and the library's sessions choose contexts themselves.
func exclusive(o harness.StoreOptions) bool { return o.NoAntiEntropy || o.Sessions }

// merge adds settings to others, and reports whether they agree where both have one.
func merge(to *harness.StoreOptions, from harness.StoreOptions) bool {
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
