// Package reference connects the harness to the reference store.
//
// [Store] has the store's workloads and settings, and [RandomWorkload] and its neighbours the
// choices that a search derives from a seed. Nodes run in containers ([ContainerOptions]) or in
// deterministic simulation ([Simulate]).
//
// [Target] wraps the store's client library. It supports gets, puts and deletes with all their
// options. It can read one node's replica of a key, with a digest of its bytes, and it knows when
// the cluster is quiescent. Each call makes one attempt. Errors come from the client library
// unchanged, so a write is a definite failure only if the store reported that.
//
// The cluster provides the addresses of nodes, or its own connections if it is a [Connector], as
// simulated clusters are. Each client has its own connection, like separate processes.
//
// # What a seed chooses
//
// In a search, a seed chooses the workloads and their request options, a subset of the faults, and
// the store's settings (vary.go). The store changes its behaviour at thresholds that a short run
// would never reach, such as the size of a batch or a page, the room for hints, and the number of
// requests in flight. So each seed lowers about half of these settings. Some seeds also start on
// the disks of an earlier release (upgrade.go), or grow from one node (grow.go).
package reference
