// Package reference makes the reference store a [cartwheel/internal/engine.Store]: it has the
// store's workloads, the settings of its requests, and what a randomized search draws for a seed.
//
// Its clients, its invariants and the table of its nodes' settings are in harness/target/cartwheel,
// as etcd's client is in harness/target/etcd.
package reference
