package together

import (
	"strings"

	"cartwheel/harness"
)

// A marker tells the keys of one workload from those of the others.
type marker struct{ prefix, suffix string }

// prefixEnd stands between the name of a workload and a key of a third-party store. Only letters,
// digits and hyphens are safe there, and listings need the name to come first.
const prefixEnd = "--"

// Prefix returns how a workload's keys begin in a mixed run of a third-party store.
func Prefix(workload string) string { return workload + prefixEnd }

// Owner returns the workload that uses a key in a mixed run of a third-party store, or "".
func Owner(key string) string {
	if workload, _, ok := strings.Cut(key, prefixEnd); ok {
		return workload
	}
	return ""
}

func markerOf(w harness.Workload) marker {
	if thirdParty(w) {
		return marker{prefix: Prefix(w.Name)}
	}
	return marker{suffix: "@" + w.Name}
}

func (m marker) add(key string) string { return m.prefix + key + m.suffix }

func (m marker) remove(key string) string {
	return strings.TrimSuffix(strings.TrimPrefix(key, m.prefix), m.suffix)
}

func (m marker) owns(key string) bool {
	return strings.HasPrefix(key, m.prefix) && strings.HasSuffix(key, m.suffix)
}

// lines returns a history without the operations of other workloads.
func (m marker) lines(h []harness.Op) []harness.Op {
	return harness.Select(h, func(op *harness.Op) bool {
		key := op.KeyOrPrefix()
		return key == "" || m.owns(key)
	})
}

// renamed returns a copy of an operation with other keys.
func renamed(op harness.Op, rename func(string) string) harness.Op {
	if op.Page == nil {
		op.Key = rename(op.Key)
		return op
	}
	page := *op.Page
	page.Prefix = rename(page.Prefix)
	op.Page = &page
	if listed := op.Listing; listed != nil {
		op.Listing = &harness.Listing{Next: listed.Next}
		for _, key := range listed.Keys {
			op.Listing.Keys = append(op.Listing.Keys, rename(key))
		}
	}
	return op
}
