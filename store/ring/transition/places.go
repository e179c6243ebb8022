package transition

import (
	"cmp"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// A Stamp identifies the newest version that a node knew when a request began. Every request to a
// replica carries one (see [History.Serves]). A node that has not joined has the zero Stamp.
type Stamp struct{ Number, ID uint64 }

// Stamp returns the stamp of the newest version.
func (h History) Stamp() Stamp {
	if len(h.live) == 0 {
		return Stamp{}
	}
	return Stamp{h.Newest().Number, h.Newest().ID}
}

// Cluster returns the id of the cluster, which is the id of its first version. It is 0 in the zero
// History.
func (h History) Cluster() uint64 { return h.cluster }

// A Lineage is a summary of a history, which can show that two nodes do not belong together.
type Lineage struct {
	Cluster uint64 // 0: the node has not joined one
	Settled Stamp  // the oldest live version; zero: unknown
}

// Lineage returns the summary of the history.
func (h History) Lineage() Lineage {
	if !h.Joined() {
		return Lineage{}
	}
	return Lineage{h.cluster, Stamp{h.Oldest().Number, h.Oldest().ID}}
}

// IsOtherCluster reports whether both have joined a cluster, and not the same one.
func (l Lineage) IsOtherCluster(o Lineage) bool {
	return l.Cluster != 0 && o.Cluster != 0 && l.Cluster != o.Cluster
}

// Contradicts reports whether the summaries prove that the two histories do not merge.
func (l Lineage) Contradicts(o Lineage) bool {
	return l.IsOtherCluster(o) || l.Settled.Number == o.Settled.Number && l.Settled.ID != o.Settled.ID
}

// Knows reports whether v is live. It compares the id, because two versions can have the same
// number.
func (h History) Knows(v Version) bool {
	known, ok := h.version(v.Number)
	return ok && known.ID == v.ID
}

// Members returns the members of all live versions, sorted by id, except nodes removed by force.
// Each has the address from the newest version that lists it.
func (h History) Members() []store.Member {
	if h.Settled() {
		return h.Oldest().Layout.Members()
	}

	var out []store.Member
	for _, v := range slices.Backward(h.live) {
		for _, m := range v.Layout.Members() {
			if !h.Fenced(m.ID) && !slices.ContainsFunc(out, func(o store.Member) bool { return o.ID == m.ID }) {
				out = append(out, m)
			}
		}
	}

	slices.SortFunc(out, func(a, b store.Member) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Member returns a member of any live version, with the address from the newest that lists it.
func (h History) Member(n store.NodeID) (store.Member, bool) {
	for _, v := range slices.Backward(h.live) {
		if m, ok := v.Layout.Member(n); ok {
			return m, true
		}
	}
	return store.Member{}, false
}

// Stays reports whether a node is a member of the newest version. A node that is about to leave
// must not accept hints: it checks that it holds none as its last step. A hint that came later
// could be delivered after the tombstone that supersedes it was deleted.
func (h History) Stays(n store.NodeID) bool {
	if len(h.live) == 0 || h.Fenced(n) {
		return false
	}
	_, isMember := h.Newest().Layout.Member(n)
	return isMember
}

// Owns reports whether the node owns the partition in any live version, and so gets its writes.
func (h History) Owns(n store.NodeID, p ring.Partition) bool {
	return slices.ContainsFunc(h.live, func(v Version) bool {
		return int(p) < v.Layout.Partitions() && v.Layout.Owns(n, p)
	})
}

// Owners returns the owners of the partition in all live versions, those of the oldest first. The
// caller must not change the slice.
func (h History) Owners(p ring.Partition) []store.NodeID {
	if len(h.live) == 0 {
		return nil
	}
	out := h.live[0].Layout.Owners(p)
	for _, v := range h.live[1:] {
		for _, n := range v.Layout.Owners(p) {
			if !slices.Contains(out, n) {
				out = append(slices.Clip(out), n)
			}
		}
	}
	return out
}
