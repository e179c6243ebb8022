package reference

import (
	"cmp"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/engine"
)

// withReplicaSampling makes a run sample each node's local copy of keys, as runs of third-party
// stores do, and adds the reference store's claims about those copies. This applies only to
// workloads that keep siblings and have the checker "copies". A simulation needs no samples,
// because its monitor sees every write to a disk.
func withReplicaSampling(w harness.Workload, t engine.Test) harness.Workload {
	comparesCopies := func(c harness.Checker) bool { return c.Name() == "copies" }
	if harness.Simulated(t.Cluster) || w.Control || w.LastWriteWins ||
		!slices.ContainsFunc(w.Checkers, comparesCopies) {
		return w
	}
	w.CrashReads = true
	w.Terms.Contexts, w.Terms.CollectsTombstones = true, true // attached nodes may collect tombstones
	w.Terms.Replication = harness.Replication{
		N: cmp.Or(w.Store.Replicas, Replicas), W: w.Write.W, Sloppy: !w.Write.Strict,
	}
	w.Terms.DurableReplicas = w.Write.DW == 0 && cmp.Or(w.Write.Durability, "all") == "all"
	return w
}
