// Package target describes the stores that the harness can test.
//
// A [Store] holds everything that the harness needs to know: how to start nodes in containers or in
// deterministic simulation, how clients talk to them, the store's consistency model, and its
// settings. No other code depends on a particular store. [Own] is the reference store. [Named]
// returns the built-in third-party stores. They are described by target files, which users can also
// write ([Read]).
//
// Clients of third-party stores use a [Protocol]: the user's client program, or a built-in
// protocol. Each call makes one attempt, as for every [harness.Client]. The harness cannot read the
// replicas of such a store, so at the end of a run it reads every key through a client of each
// node.
package target
