package runner

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/internal/parallel"
)

const (
	// readsBeforeRepairMax limits the reads through each node.
	readsBeforeRepairMax = 200
	// failuresBeforeRepairMax is how many of them may fail. A node that is down must not delay the
	// end.
	failuresBeforeRepairMax = 3
)

// readBeforeRepair reads keys as a client, if the final phase is about to run the store's repair
// command. That command restores copies that a fault has destroyed, and the final reads would then
// miss that a quorum has been stale. The keys that [mayBeReread] excludes are left to the command.
func (r *loadPhase) readBeforeRepair(clients *directClients) {
	w := r.opts.Workload
	if w.Terms.Repair != harness.RepairByOperator || !w.Rereads || len(r.faultLines.all()) == 0 {
		return
	}

	nodes := r.members()
	keys := slices.DeleteFunc(slices.Clone(r.keys), func(key string) bool { return !mayBeReread(key) })
	stride := len(nodes) * (1 + len(keys)/(len(nodes)*readsBeforeRepairMax+1))

	parallel.Each(nodes, func(first int, n harness.NodeID) {
		for i, failures := first, 0; i < len(keys) && failures < failuresBeforeRepairMax; i += stride {
			if clients.send(harness.Op{F: harness.Get, Key: keys[i], Node: n}).Kind != harness.OK {
				failures++
			}
		}
	})
}
