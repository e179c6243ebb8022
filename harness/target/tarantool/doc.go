// Package tarantool has clients for Tarantool whose nodes all take writes.
//
// Nodes exchange operations, not their results. So each workload uses the operation that commutes:
// a counter is a row that upserts add to, and a set has a row for each element. A register is a row
// that the newest value replaces, and there the order of arrival decides, at each node for itself.
//
// An error that the node returns means that the write was not executed. After any other error it
// may have taken effect.
//
// A delete that finds no row is not acknowledged: a put that is still on its way from another node
// will survive it.
package tarantool
