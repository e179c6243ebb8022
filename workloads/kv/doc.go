// Package kv has the workloads for third-party stores: registers, deletes, sets, counters and
// lists on any key-value store.
//
// The store's consistency model ([harness.ConsistencyModel]) selects the checkers, and the abilities of its
// clients select the operations. A set has three implementations: a native add operation, if
// clients have one; otherwise a key for each element; and read, merge and write, if the store keeps
// siblings. A workload never uses an operation that the clients lack, and never checks more than
// the store guarantees.
//
// Each workload is a [workloads.Definition]. workload.go lists them all, including those defined
// in other packages.
//
// At the end of a run the harness reads every key through every node. Checkers treat these reads
// as those of one more client.
//
// If the target file's "tombstones" is under 5 minutes, the load of the workload "delete" by
// default lasts long enough to write keys again after their tombstones are gone. The workload
// "counter" adds numbers from 1 to 5.
package kv
