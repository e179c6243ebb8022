package ring

import (
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"cartwheel/store"
)

// Bounds and defaults of a layout.
const (
	DefaultPartitions = 256
	PartitionsMax     = 1024
	DefaultReplicas   = 3
)

// A Partition is one of the Q equal arcs of the ring, 0 to Q-1.
type Partition uint32

// A Layout maps partitions to nodes.
type Layout struct {
	roles      []Role         // sorted by id
	members    []store.Member // of the roles
	replicas   int
	preference [][]store.NodeID // by partition: owners, then all other members
	digest     uint64           // hash of replicas and preference lists
}

// Options of a layout.
type Options struct {
	Members    []store.Member // at least Replicas, ids and addresses unique
	Partitions int            // Q, a power of two up to PartitionsMax; default DefaultPartitions
	Replicas   int            // N, owners of each partition; default DefaultReplicas
}

// New computes the layout of a member list. The error reports all mistakes in the options.
func New(o Options) (*Layout, error) {
	o.Partitions = cmp.Or(o.Partitions, DefaultPartitions)
	o.Replicas = cmp.Or(o.Replicas, DefaultReplicas)
	if err := o.validate(); err != nil {
		return nil, err
	}
	l := &Layout{roles: DefaultRoles(o.Members), replicas: o.Replicas}
	sortRoles(l.roles)
	l.members = membersOf(l.roles)
	l.assignInitialOwners(o.Partitions)
	l.digest = l.computeDigest()
	return l, nil
}

func (o Options) validate() error {
	var errs []error
	if q := o.Partitions; q < 1 || q > PartitionsMax || q&(q-1) != 0 {
		errs = append(errs, fmt.Errorf("%d partitions: want a power of two from 1 to %d", q, PartitionsMax))
	}
	errs = append(errs, checkMembers(o.Members, o.Replicas))
	return errors.Join(errs...)
}

// assignInitialOwners gives each partition the N nodes that hold the fewest replicas so far. The
// first owner is the one that was first least often. Ties follow the partition's own order of
// nodes, so that a node shares partitions with all others.
func (l *Layout) assignInitialOwners(partitions int) {
	held, led := map[store.NodeID]int{}, map[store.NodeID]int{}
	for p := range Partition(partitions) {
		list := l.rendezvousOrder(p)
		rank := map[store.NodeID]int{}
		for i, n := range list {
			rank[n] = i
		}
		slices.SortStableFunc(list, func(a, b store.NodeID) int { return cmp.Compare(held[a], held[b]) })
		owners, fallbacks := list[:l.replicas], list[l.replicas:]
		slices.SortStableFunc(owners, func(a, b store.NodeID) int { return cmp.Compare(led[a], led[b]) })
		slices.SortFunc(fallbacks, func(a, b store.NodeID) int { return cmp.Compare(rank[a], rank[b]) })
		for _, n := range owners {
			held[n]++
		}
		led[owners[0]]++
		l.preference = append(l.preference, list)
	}
}

// rendezvousOrder returns all nodes in the partition's own order (highest random weight).
func (l *Layout) rendezvousOrder(p Partition) []store.NodeID {
	weight := func(n store.NodeID) uint64 {
		h := fnv.New64a()
		h.Write(binary.BigEndian.AppendUint32([]byte(n), uint32(p))) // never fails
		return mixBits(h.Sum64())
	}
	list := make([]store.NodeID, len(l.members))
	for i, m := range l.members {
		list[i] = m.ID
	}
	slices.SortFunc(list, func(a, b store.NodeID) int {
		return cmp.Or(cmp.Compare(weight(b), weight(a)), cmp.Compare(a, b))
	})
	return list
}

// mixBits spreads the low bits of a hash over all bits (the finalizer of SplitMix64).
func mixBits(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Partitions returns Q.
func (l *Layout) Partitions() int { return len(l.preference) }

// Replicas returns N.
func (l *Layout) Replicas() int { return l.replicas }

// Roles returns the roles of the members, sorted by id. The caller must not change the slice.
func (l *Layout) Roles() []Role { return l.roles }

// Members returns the nodes sorted by id. The caller must not change the slice.
func (l *Layout) Members() []store.Member { return l.members }

// Member returns the member with that id.
func (l *Layout) Member(id store.NodeID) (store.Member, bool) {
	i, ok := slices.BinarySearchFunc(l.members, id, func(m store.Member, id store.NodeID) int {
		return cmp.Compare(m.ID, id)
	})
	if !ok {
		return store.Member{}, false
	}
	return l.members[i], true
}

// Partition returns the partition of a key.
func (l *Layout) Partition(key store.Key) Partition { return PartitionOf(key, len(l.preference)) }

// PartitionOf returns the partition of a key in a ring with that many partitions: the top bits of
// the key's MD5 sum (paper, section 4.1).
func PartitionOf(key store.Key, partitions int) Partition {
	sum := md5.Sum([]byte(key))
	return Partition(uint64(binary.BigEndian.Uint32(sum[:4])) * uint64(partitions) >> 32)
}

// PreferenceList returns all nodes in the order in which they should serve the partition: its N
// owners, then all others. The caller must not change the slice.
func (l *Layout) PreferenceList(p Partition) []store.NodeID { return l.preference[p] }

// Owners returns the N owners of a partition. The caller must not change the slice.
func (l *Layout) Owners(p Partition) []store.NodeID { return l.preference[p][:l.replicas] }

// Owns reports whether the node is an owner of the partition.
func (l *Layout) Owns(n store.NodeID, p Partition) bool { return slices.Contains(l.Owners(p), n) }

// Digest identifies the placement of keys: layouts with equal digests place every key alike.
func (l *Layout) Digest() uint64 { return l.digest }

func (l *Layout) computeDigest() uint64 {
	h := fnv.New64a()
	for p, list := range l.preference {
		fmt.Fprintln(h, p, l.replicas, list)
	}
	return h.Sum64()
}
