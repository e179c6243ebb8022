// Package cartwheel connects the harness to the reference store.
//
// It wraps the store's client library in a [harness.Target]. The target supports gets, puts and
// deletes with all their options. It can read one node's replica of a key, with a digest of its
// bytes, and it knows when the cluster is quiescent. Each call makes one attempt. Errors come from
// the client library unchanged, so a write is a definite failure only if the store reported that.
//
// The cluster provides the addresses of nodes, or its own connections if it is a [Connector], as
// simulated clusters are. Each client has its own connection, like separate processes.
package cartwheel
