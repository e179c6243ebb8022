package transition

import (
	"maps"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// A History is what one node knows about the layouts of its cluster. The zero History belongs to a
// node that has not joined a cluster.
type History struct {
	// id of the first version; histories of different clusters never merge
	cluster uint64
	// Consecutive versions, oldest first; the owners in the oldest have all data.
	live    []Version
	ack     map[store.NodeID]uint64 // by node: the newest version that it acked
	syncAck map[store.NodeID]uint64 // by node: the newest version that it sync-acked
	// former members, kept for ever: their ids are never used again
	removed map[store.NodeID]struct{}
	swept   uint64 // number of the newest sweep that has settled; 0: none
}

// New returns the history of a new cluster whose first layout is l.
func New(l *ring.Layout) History {
	first := newVersion(0, 1, Planned, l, nil)
	return History{cluster: first.ID, live: []Version{first}}
}

// Live returns the versions that writes go to, oldest first. The caller must not change the slice.
func (h History) Live() []Version { return h.live }

// Oldest returns the version whose owners have all data. It panics on the zero History.
func (h History) Oldest() Version { return h.live[0] }

// Newest returns the version that the cluster is moving to. It panics on the zero History.
func (h History) Newest() Version { return h.live[len(h.live)-1] }

// Settled reports whether no change is pending.
func (h History) Settled() bool { return len(h.live) == 1 }

// Joined reports whether the node has joined a cluster.
func (h History) Joined() bool { return len(h.live) > 0 }

// Read returns the version whose owners answer reads: the newest that all nodes have synced.
func (h History) Read() Version {
	for _, v := range slices.Backward(h.live[1:]) {
		if h.allAwaitedNodes(func(n store.NodeID) bool { return v.synced[n] }) {
			return v
		}
	}
	return h.live[0]
}

// Waits returns the nodes that a change waits for, sorted: the members of all live versions,
// except those removed by force.
func (h History) Waits() []store.NodeID {
	nodes := map[store.NodeID]bool{}
	for _, v := range h.live {
		for _, m := range v.Layout.Members() {
			nodes[m.ID] = true
		}
	}
	for n := range nodes {
		if h.Fenced(n) {
			delete(nodes, n)
		}
	}
	return slices.Sorted(maps.Keys(nodes))
}

// Fenced reports whether a node was removed, by force or because it left. Reject its requests, and
// do not count its answers to reads or writes: it may use an outdated layout, and no change waits
// for it.
func (h History) Fenced(n store.NodeID) bool {
	if _, gone := h.removed[n]; gone {
		return true
	}
	return slices.ContainsFunc(h.live, func(v Version) bool { return slices.Contains(v.Forced, n) })
}

// Removed returns the former members, sorted.
func (h History) Removed() []store.NodeID { return slices.Sorted(maps.Keys(h.removed)) }

// Swept returns the number of the newest [Sweep] that has settled, 0 if there was none.
func (h History) Swept() uint64 { return h.swept }

// WasInLastSweep reports whether a node was a member in the newest sweep. If it was not, do not
// accept its data: it may still hold values that were deleted and whose tombstones are gone.
func (h History) WasInLastSweep(n store.NodeID) bool { return h.ack[n] >= h.swept }

// Outdated reports whether this node's disk has missed a sweep. h must be the history on that disk,
// and swept the newest sweep that has settled as far as other nodes know.
//
// A sweep settles only after every member has noted it on disk. So a disk without the note was
// rolled back, or was no member's. It may hold values that were deleted and whose tombstones are
// gone.
func (h History) Outdated(self store.NodeID, swept uint64) bool {
	return swept > h.swept && h.ack[self] < swept && h.Joined()
}

// SweptBy returns the number of the newest sweep that has settled, or that n has noted. known is
// what n itself knows. A pending sweep does not count if known has a version that replaces it.
func (h History) SweptBy(n store.NodeID, known History) uint64 {
	swept := h.swept
	for _, v := range h.live[min(1, len(h.live)):] {
		if o, ok := known.version(v.Number); ok && o.ID != v.ID && o.outranks(v) {
			break // the versions after it lose, too
		}
		if v.Kind == Sweep && h.ack[n] >= v.Number {
			swept = max(swept, v.Number)
		}
	}
	return swept
}

// Coordinates reports whether the node may serve clients. It may only while layout changes wait
// for it. Otherwise a change could settle while the node's writes are still in flight.
func (h History) Coordinates(self store.NodeID) bool {
	return len(h.live) > 0 && slices.Contains(h.Waits(), self)
}

// Serves reports whether a replica that knows h may serve a request whose coordinator began with
// the given version. It refuses versions that h has dropped and versions that lost against another
// one, because their owners no longer get all writes. It accepts a version that h does not know
// yet: the coordinator is ahead.
func (h History) Serves(number, id uint64) bool {
	if len(h.live) == 0 || number > h.Newest().Number {
		return true
	}
	v, live := h.version(number)
	return live && v.ID == id
}

func (h History) allAwaitedNodes(done func(store.NodeID) bool) bool {
	return !slices.ContainsFunc(h.Waits(), func(n store.NodeID) bool { return !done(n) })
}

// isAckedByAll reports whether all new writes, on any node, go to the owners in the version.
func (h History) isAckedByAll(number uint64) bool {
	return h.allAwaitedNodes(func(n store.NodeID) bool { return h.ack[n] >= number })
}

// A Step lists what a node can do now to advance a change. A version with Number 0 means that
// there is nothing to do for that field.
type Step struct {
	Ack Version // wait for the end of all writes that began without this version, then call Acked
	// copy this version's partitions from the owners in Oldest, then call Synced
	Sync    Version
	SyncAck Version // wait for the end of all reads of earlier versions, then call SyncAcked
}

// Next returns what the node can do now to advance the change.
func (h History) Next(self store.NodeID) (s Step) {
	if h.Settled() || !slices.Contains(h.Waits(), self) {
		return Step{}
	}
	if newest := h.Newest(); h.ack[self] < newest.Number {
		s.Ack = newest
	}

	for _, v := range slices.Backward(h.live[1:]) {
		if h.isAckedByAll(v.Number) {
			if !v.synced[self] {
				s.Sync = v
			}
			break // copying for an older version is pointless
		}
	}

	if read := h.Read(); read.Number > h.live[0].Number && h.syncAck[self] < read.Number {
		s.SyncAck = read
	}
	return s
}

// Acked notes that all writes that the node began without v have ended. Acked, Synced and
// SyncAcked do nothing if v was dropped or replaced since the call of Next.
func (h History) Acked(self store.NodeID, v Version) History {
	if h.Knows(v) {
		h.ack = withRaisedEntry(h.ack, self, v.Number)
	}
	return h.dropUnusedVersions()
}

// Synced notes that the node has the data of all partitions that it owns in v.
func (h History) Synced(self store.NodeID, v Version) History {
	if h.Knows(v) {
		i := v.Number - h.live[0].Number
		h.live = slices.Clone(h.live)
		h.live[i].synced = union(h.live[i].synced, map[store.NodeID]bool{self: true})
	}
	return h.dropUnusedVersions()
}

// SyncAcked notes that all reads that the node began before v have ended.
func (h History) SyncAcked(self store.NodeID, v Version) History {
	if h.Knows(v) {
		h.syncAck = withRaisedEntry(h.syncAck, self, v.Number)
	}
	return h.dropUnusedVersions()
}

func withRaisedEntry(m map[store.NodeID]uint64, n store.NodeID, to uint64) map[store.NodeID]uint64 {
	if m[n] >= to {
		return m
	}
	m = maps.Clone(m)
	if m == nil {
		m = map[store.NodeID]uint64{}
	}
	m[n] = to
	return m
}

// dropUnusedVersions drops the versions that nobody reads any more.
func (h History) dropUnusedVersions() History {
	for i := len(h.live) - 1; i > 0; i-- {
		number := h.live[i].Number
		if h.allAwaitedNodes(func(n store.NodeID) bool { return h.syncAck[n] >= number }) {
			return h.dropOldest(i)
		}
	}
	return h
}

// dropOldest removes the first versions. It records as removed: nodes that were removed by force,
// and members that no remaining version has. A node that was about to join when a plan was aborted
// may try again.
func (h History) dropOldest(count int) History {
	h.removed = maps.Clone(h.removed)
	if h.removed == nil {
		h.removed = map[store.NodeID]struct{}{}
	}

	for _, v := range h.live[:count+1] {
		for _, n := range v.Forced {
			h.removed[n] = struct{}{}
		}
		if v.Kind == Sweep {
			h.swept = max(h.swept, v.Number)
		}
	}

	for _, m := range h.live[0].Layout.Members() {
		if !slices.ContainsFunc(h.live[count:], func(v Version) bool {
			_, ok := v.Layout.Member(m.ID)
			return ok
		}) {
			h.removed[m.ID] = struct{}{}
		}
	}

	h.live = slices.Clone(h.live[count:])
	return h
}
