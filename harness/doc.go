// Package harness defines the types and interfaces that all parts of the test harness share.
//
// An [Op] is one line of a run's history. A [Client] talks to one node of a [Target], the store
// under test. The nodes run on a [Cluster]. A [Workload] generates the clients' operations while a
// [Nemesis] injects faults. A [Checker] then checks the history and returns a [Verdict].
//
// Optional capabilities of a cluster or a target are small interfaces, such as [Pauser] or
// [ReplicaReader]. The harness detects them by type assertion, so a new backend implements only
// those that it supports.
//
// The package has no logic beyond its data types, and imports no other package of this repository.
// Each interface says who may call its methods, and when.
package harness
