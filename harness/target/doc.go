// Package target reads target files, which describe third-party stores.
//
// A [Store] holds everything that the harness needs to know: how to start nodes in containers, how
// clients talk to them, the store's consistency model, and its settings. No other code depends on a
// particular store. [Named] returns a built-in store, or the one in a user's file.
//
// Clients use a [thirdparty.Protocol]: the user's client program, or a built-in protocol from the
// folder client. Each call makes one attempt, as for every [harness.Client]. The harness cannot
// read the replicas of such a store, so at the end of a run it reads every key through a client of
// each node.
package target
