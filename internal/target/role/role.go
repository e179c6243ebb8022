package role

import (
	"fmt"
	"slices"

	"cartwheel/harness"
)

// SelectOwners returns the owners that have a role, sorted. owners is in preference order.
func SelectOwners(owners []harness.NodeID, r harness.Role) ([]harness.NodeID, error) {
	var whom []harness.NodeID
	switch r.Name {
	case harness.Coordinator:
		whom = owners[:min(1, len(owners))]
	case harness.PreferenceList:
		whom = owners
	case harness.Replicas:
		n := max(1, r.Count)
		if n > len(owners) {
			return nil, fmt.Errorf("%d replicas of %q: there are %d", n, r.Key, len(owners))
		}
		whom = owners[len(owners)-n:]
	default:
		return nil, fmt.Errorf("no role is called %q", r.Name)
	}
	return slices.Sorted(slices.Values(whom)), nil
}
