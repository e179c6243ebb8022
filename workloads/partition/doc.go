// Package partition has the specs of "make test-partition": scenarios that show each mechanism of
// Dynamo at work, and workloads under random partitions and pauses. See
// docs/guides/TEST-PARTITION.md.
//
// In an episode, each key draws its own quorums, its bucket, and whether it is read in a session.
package partition
