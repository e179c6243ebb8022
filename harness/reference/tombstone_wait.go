package reference

import (
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/store/client"
)

// tombstoneScansNeeded is how many searches for tombstones each node must complete after all
// replicas are equal. By then every owner has every tombstone, and a search deletes what it
// confirms before it ends.
const tombstoneScansNeeded = 3

// A tombstoneWait waits after the load until all tombstones must have been collected. It follows
// the nodes' status through three stages: no hints or requests are left; every pair of nodes has
// since compared equal; every node has since searched often enough.
type tombstoneWait struct {
	// uptime of each node when no hints or requests were left; nil: not yet
	idleAt map[harness.NodeID]time.Duration
	// each node's search count when all pairs had compared equal; nil: not yet
	searchesWhenEqual map[harness.NodeID]uint64
	searchedEnough    bool // all nodes have searched often enough
}

// updateTombstoneWait updates the tombstoneWait with the status of all nodes. It returns which
// nodes must still search, or "" if none must or nodes do not collect tombstones.
func (t *Target) updateTombstoneWait(all map[harness.NodeID]client.Status) string {
	t.mu.Lock()
	defer t.mu.Unlock()

	v := &t.tombstoneWait
	if t.tombstoneGCInterval == 0 || v.searchedEnough {
		return ""
	}

	nodes := slices.Sorted(maps.Keys(all))
	isBusy := func(n harness.NodeID) bool { return mayHaveUnsentChanges(all[n]) }
	if v.idleAt == nil && !slices.ContainsFunc(nodes, isBusy) {
		v.idleAt = map[harness.NodeID]time.Duration{}
		for _, n := range nodes {
			v.idleAt[n] = all[n].Uptime
		}
	}

	if v.searchesWhenEqual == nil && v.idleAt != nil && !slices.ContainsFunc(nodes, func(n harness.NodeID) bool {
		return slices.ContainsFunc(all[n].Peers, func(p client.PeerStatus) bool {
			return !p.Compared || p.CleanAge >= all[n].Uptime-v.idleAt[n]
		})
	}) {
		v.searchesWhenEqual = map[harness.NodeID]uint64{}
		for _, n := range nodes {
			v.searchesWhenEqual[n] = all[n].Counters["tombstones_looks"]
		}
	}

	left := slices.DeleteFunc(nodes, func(n harness.NodeID) bool {
		return v.searchesWhenEqual != nil &&
			all[n].Counters["tombstones_looks"] >= v.searchesWhenEqual[n]+tombstoneScansNeeded
	})
	if v.searchedEnough = len(left) == 0; v.searchedEnough {
		return ""
	}

	names := make([]string, len(left))
	for i, n := range left {
		names[i] = string(n)
	}
	return "tombstones are still looked for by " + strings.Join(names, ", ")
}

// mayHaveUnsentChanges reports whether a node may still send changes to others, or cannot.
func mayHaveUnsentChanges(st client.Status) bool {
	return st.Fault != "" || st.InFlight > 0 || st.Hints > 0 ||
		slices.ContainsFunc(st.Peers, func(p client.PeerStatus) bool { return !p.Up })
}
