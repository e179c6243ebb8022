// Package tarantool has clients for Tarantool whose nodes all take writes.
//
// Nodes replicate operations, not their results, so workloads use commutative operations where
// they can: a counter is a row that upserts add to, and a set has one row per element. A register
// is a row that is replaced, so each node keeps the write that it received last.
//
// A write has definitely failed only if there was no connection, or after a listed refusal such as
// that of a read-only node. After any other error it may have taken effect.
//
// A delete that finds no row is not acknowledged: a put that is still on its way from another node
// will survive it.
package tarantool
