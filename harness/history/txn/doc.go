// Package txn defines the transactions that workloads send to clients, and executes them for the
// built-in clients.
//
// A transaction is a list of micro-operations in the notation of Maelstrom and Elle:
//
//	[["r","x",null],["append","y",5],["w","z",7]]
//
// Its result is the same list, with the value that each read returned. See
// docs/reference/TRANSACTIONS.md.
package txn
