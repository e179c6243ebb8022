// Package skew compares a node's wall clock with those of the other members.
//
// Values expire by wall time, so a wrong clock could hide them, and have them deleted for good. A
// [Watcher] asks each peer for its time every few seconds (Cristian, "Probabilistic Clock
// Synchronization", 1989). It keeps each answer relative to the monotonic clock, so it notices at
// once when the node's own clock jumps. From these it derives the time that a majority of the
// members agree on. It never sets a clock, and causality does not depend on it.
//
// A Watcher is safe for concurrent use.
package skew
