package transition

import (
	"fmt"
	"hash/fnv"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// Restored returns the history of a new cluster that starts from backups with the history h. The
// owners stay, and members gives all of them their new addresses.
//
// The id of the cluster derives from the name, the old id and the new layout. So all nodes compute
// the same history, although their backups may know different sweeps, and it never merges with h or
// with that of another restore. It begins with a sweep, which every other disk has missed.
func (h History) Restored(name string, members []store.Member) (History, error) {
	if !h.Joined() {
		return h, fmt.Errorf("the backup belongs to no cluster: %w", store.ErrInvalid)
	}

	l, err := withAddresses(h.Oldest().Layout, members)
	if err != nil {
		return h, err
	}

	parent := fnv.New64a()
	fmt.Fprintf(parent, "%d %q", h.cluster, name)
	first := newVersion(parent.Sum64(), 2, Sweep, l, nil)

	restored := History{cluster: first.ID, live: []Version{first}, swept: first.Number}
	for _, m := range members {
		restored.ack = withRaisedEntry(restored.ack, m.ID, first.Number)
	}
	return restored, nil
}

// withAddresses returns the layout with other addresses for all of its members.
func withAddresses(l *ring.Layout, members []store.Member) (*ring.Layout, error) {
	roles := slices.Clone(l.Roles())
	for r, role := range roles {
		i := slices.IndexFunc(members, func(m store.Member) bool { return m.ID == role.ID })
		if i < 0 || len(members) != len(roles) {
			return nil, fmt.Errorf("want an address for each member of the backup, %v, and no others: %w",
				l.Members(), store.ErrInvalid)
		}
		roles[r].Member = members[i]
	}

	owners := make([][]store.NodeID, l.Partitions())
	for p := range owners {
		owners[p] = l.Owners(ring.Partition(p))
	}
	return ring.Restore(roles, owners)
}

// IsInitial reports whether the history follows from a node's settings alone, like that of an empty
// disk.
func (h History) IsInitial() bool { return h.Stamp().Number <= 1 }
