// Package clustertest is the conformance suite for cluster backends. It tests the contracts of
// [harness.Cluster], [harness.Partitioner], [harness.Pauser], [harness.Killer], [harness.Shaper],
// [harness.ClockSkewer], [harness.DiskFaulter], [harness.Resizer] and [harness.LogFetcher].
//
// The suite is independent of the store. It requires only that each node sends to every other at
// least once a second, so that a partition has packets to drop. It waits on conditions and has no
// deadline shorter than [WaitTimeout], so it works on a loaded machine as well as in virtual time.
package clustertest
