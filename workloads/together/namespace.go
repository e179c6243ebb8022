package together

import (
	"strings"

	"cartwheel/harness"
)

// A keyNamespace tells the keys of one workload from those of the others.
type keyNamespace struct{ prefix, suffix string }

// keyPrefixSeparator stands between the name of a workload and a key of a third-party store. Only
// letters, digits and hyphens are safe there, and listings need the name to come first.
const keyPrefixSeparator = "--"

// Prefix returns how a workload's keys begin in a mixed run of a third-party store.
func Prefix(workload string) string { return workload + keyPrefixSeparator }

// Owner returns the workload that uses a key in a mixed run of a third-party store, or "".
func Owner(key string) string {
	if workload, _, ok := strings.Cut(key, keyPrefixSeparator); ok {
		return workload
	}
	return ""
}

func namespaceFor(w harness.Workload) keyNamespace {
	if isThirdParty(w) {
		return keyNamespace{prefix: Prefix(w.Name)}
	}
	return keyNamespace{suffix: "@" + w.Name}
}

func (n keyNamespace) qualify(key string) string { return n.prefix + key + n.suffix }

func (n keyNamespace) unqualify(key string) string {
	return strings.TrimSuffix(strings.TrimPrefix(key, n.prefix), n.suffix)
}

func (n keyNamespace) owns(key string) bool {
	return strings.HasPrefix(key, n.prefix) && strings.HasSuffix(key, n.suffix)
}

// filterHistory returns a history without the operations of other workloads.
func (n keyNamespace) filterHistory(h []harness.Op) []harness.Op {
	return harness.Select(h, func(op *harness.Op) bool {
		key := op.KeyOrPrefix()
		return key == "" || n.owns(key)
	})
}

// renameKeys returns a copy of an operation with other keys.
func renameKeys(op harness.Op, rename func(string) string) harness.Op {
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
