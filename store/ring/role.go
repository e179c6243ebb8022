package ring

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
)

// Limits of members and their roles.
const (
	MembersMax  = 1000   // each costs memory and time in every partition
	CapacityMax = 10_000 // see [Role]
)

// A Role is what an operator decides about one node: its address, zone and capacity.
type Role struct {
	store.Member
	// name of nodes that may fail together, such as a rack; by default all are in the zone ""
	Zone     string
	Capacity int // share of the data relative to other nodes, 1 to CapacityMax; default 1
}

// DefaultRoles returns roles with default settings: one zone, equal capacities.
func DefaultRoles(members []store.Member) []Role {
	roles := make([]Role, len(members))
	for i, m := range members {
		roles[i] = Role{Member: m, Capacity: 1}
	}
	return roles
}

// normalizeRoles returns the roles sorted by id with defaults filled in. The error reports all
// mistakes.
func normalizeRoles(roles []Role, replicas int) ([]Role, error) {
	roles = slices.Clone(roles)
	var errs []error
	for i := range roles {
		roles[i].Capacity = cmp.Or(roles[i].Capacity, 1)
		if c := roles[i].Capacity; c < 1 || c > CapacityMax {
			errs = append(errs, fmt.Errorf("member %q: capacity %d, want 1 to %d", roles[i].ID, c, CapacityMax))
		}
	}
	errs = append(errs, checkMembers(membersOf(roles), replicas))
	sortRoles(roles)
	return roles, errors.Join(errs...)
}

func sortRoles(roles []Role) {
	slices.SortFunc(roles, func(a, b Role) int { return cmp.Compare(a.ID, b.ID) })
}

func membersOf(roles []Role) []store.Member {
	out := make([]store.Member, len(roles))
	for i, r := range roles {
		out[i] = r.Member
	}
	return out
}

// checkMembers refuses too few members, too many, and duplicate ids or addresses.
func checkMembers(members []store.Member, replicas int) error {
	var errs []error
	if replicas < 1 || replicas > len(members) {
		errs = append(errs,
			fmt.Errorf("%d replicas on %d members: want at least as many members as replicas", replicas, len(members)))
	}
	if len(members) > MembersMax {
		return errors.Join(append(errs, fmt.Errorf("%d members, %d at most", len(members), MembersMax))...)
	}

	ids, addresses := map[store.NodeID]bool{}, map[string]bool{}
	for _, m := range members {
		if m.ID == "" || ids[m.ID] {
			errs = append(errs, fmt.Errorf("member %q: want ids that are unique and not empty", m.ID))
		}
		if m.Address != "" && addresses[m.Address] {
			errs = append(errs, fmt.Errorf("member %q: address %s is another member's", m.ID, m.Address))
		}
		ids[m.ID], addresses[m.Address] = true, true
	}
	return errors.Join(errs...)
}
