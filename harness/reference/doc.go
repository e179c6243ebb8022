// Package reference implements [cartwheel/harness/engine.Store] for the reference store. It has
// the store's workloads, its request settings, and the random choices that a search derives from a
// seed.
//
// Its clients, its invariants and the table of its nodes' settings are in harness/reference/cartwheel,
// as etcd's client is in harness/target/client/etcd.
package reference
