// Package kv has workloads for other stores: registers, sets, counters and lists on any key-value
// store.
//
// The store's [harness.Promise] decides which checkers judge a run. The abilities of its clients
// decide which operations they do. For a set there are three ways: an operation that adds an
// element, if clients have one; a key for each element, if not; and read, merge and write, if the
// store keeps siblings. A store is never asked for an operation that its clients lack, and never
// judged by more than it promises.
//
// Each workload is a [workload.Definition], and workload.go lists them, also those of other
// packages.
//
// At the end of a run the harness reads every key through every node. Checkers treat these reads
// as those of one more client.
package kv
