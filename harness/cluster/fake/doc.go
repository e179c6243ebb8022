// Package fake is an in-memory cluster, for testing code that acts on clusters.
//
// It satisfies the contracts of [harness.Cluster] and its capabilities, as tested by clustertest,
// but runs no nodes: a test simulates traffic with [Cluster.Send] and disk writes with
// [Cluster.WriteToDisk]. A [Store] on it is a target whose membership can change. [Defects] are
// ways in which a real backend can silently fail; code that relies on a backend must detect each of
// them. A Cluster may be used in a testing/synctest bubble, and its calls take no time.
package fake
