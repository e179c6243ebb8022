// Package final runs the end of a test: it lets the store settle, reads every key until the replicas
// agree, and probes the nodes and the keys that seem to fail for good.
//
// It only gathers evidence. Its requests go into the history, and it asks the checkers' own rules when
// to stop, so "cartwheel check" comes to the same conclusions. The history omits a repeated read
// whose answer it has already, and the polls of a node's readiness.
//
// All waits use package time, so the phase also runs in a simulation.
package final
