package transition

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// NewNamed is like New, for a cluster that may have a name. The upper half of such a cluster's id
// derives from its name, and the lower half from its first layout.
func NewNamed(name string, l *ring.Layout) History {
	if name == "" {
		return New(l)
	}

	first := newVersion(hashName(name), 1, Planned, l, nil)
	return History{cluster: hashName(name)<<32 | first.ID&math.MaxUint32, live: []Version{first}}
}

// HasName reports whether the cluster was created with a name.
func (h History) HasName(name string) bool { return h.cluster>>32 == hashName(name) }

func hashName(name string) uint64 { return uint64(crc32.ChecksumIEEE([]byte(name))) }

// Restored returns the history of a new cluster that starts from backups with the history h. The
// owners stay, and members gives all of them their new addresses.
//
// The result continues the history that an empty disk begins with the same name and members. So all
// nodes compute the same history, although their backups may know different sweeps, and it never
// merges with h. It begins with a sweep, which every other disk has missed. The id of that sweep
// depends on backupID, so the results for different backups do not merge either.
func (h History) Restored(name string, members []store.Member, backupID uint64) (History, error) {
	switch {
	case !h.Joined():
		return h, fmt.Errorf("the backup belongs to no cluster: %w", store.ErrInvalid)
	case name == "" || h.HasName(name):
		return h, fmt.Errorf("want a new name for the cluster, got %q: %w", name, store.ErrInvalid)
	}

	l, err := withAddresses(h.Oldest().Layout, members)
	if err != nil {
		return h, err
	}
	initial, err := ring.New(ring.Options{Members: members, Partitions: l.Partitions(), Replicas: l.Replicas()})
	if err != nil {
		return h, err
	}

	restored := NewNamed(name, initial)
	sweep := newVersion(restored.cluster^h.cluster^backupID, 2, Sweep, l, nil)
	restored.live, restored.swept = []Version{sweep}, sweep.Number
	for _, m := range members {
		restored.ack = withRaisedEntry(restored.ack, m.ID, sweep.Number)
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
