package harness

import (
	"context"
	"fmt"
	"slices"
)

// Names of a [Role].
const (
	Coordinator    = "coordinator"     // the first node of the key's preference list
	PreferenceList = "preference-list" // the N owners of the key
	Replicas       = "replicas"        // the last Role.Count owners on that list
	HintHolder     = "hint-holder"     // the node that holds the most hints for others
	Leader         = "leader"          // the node that takes all writes, in a store that has one
)

// A Role selects the nodes of a fault by their function at the time of injection.
type Role struct {
	Name string `json:"name"` // one of the constants above
	// the key that the role is about, except for hint holders; default: that of the latest
	// operation
	Key   string `json:"key,omitempty"`
	Count int    `json:"count,omitempty"` // replicas: how many; default 1
}

// SelectOwners returns the owners that have the role, sorted. owners is in preference order.
func (r Role) SelectOwners(owners []NodeID) ([]NodeID, error) {
	var selected []NodeID
	switch r.Name {
	case Coordinator:
		selected = owners[:min(1, len(owners))]
	case PreferenceList:
		selected = owners
	case Replicas:
		n := max(1, r.Count)
		if n > len(owners) {
			return nil, fmt.Errorf("%d replicas of %q: there are %d", n, r.Key, len(owners))
		}
		selected = owners[len(owners)-n:]
	default:
		return nil, fmt.Errorf("no role is called %q", r.Name)
	}
	return slices.Sorted(slices.Values(selected)), nil
}

// A RoleFinder is a target that knows which nodes have a role.
type RoleFinder interface {
	// Find returns the nodes that currently have a role, sorted. The result may be empty. An
	// unknown role is an error.
	Find(ctx context.Context, c Cluster, r Role) ([]NodeID, error)
}
