// Package storage stores everything that a node keeps on disk: its records, the hints that it
// holds for other nodes, and its identity.
//
// A [Replica] reads and writes version sets. [Replica.Merge] joins a set into a record, and
// [Replica.Put] adds one event; nothing replaces a record. A write is on disk before the call
// returns, and no read shows a write that a power failure could still undo. Only buffered
// writes ([Write.Buffered], [Replica.Buffer]) differ: they reach the disk soon after, or with
// the next write that is not buffered.
//
// Damaged data is an error that wraps store.ErrCorrupt, never "not found". A damaged record stays
// in quarantine until other owners have restored it ([Replica.Restore]). After the first write
// error of the engine the replica accepts no more writes and serves only reads.
//
// Open decides how far the disk can be trusted, by the table in package trust (rights.go).
//
// A Replica is safe for concurrent use. Operations on one key run one after the other, those on
// different keys in parallel.
//
// Each record has a leaf in the hash tree of its partition, written in the same batch
// ([Replica.TreeRoots]; package merkle). [Replica.CheckTrees] compares all trees with the records.
// Each record also has an entry without values in the list index, which [Replica.Keys] reads.
// Hints have size limits, and hints above the limits are refused.
//
// There are two Pebble databases: one for data, and one for hints, so that deleting hints does not
// slow down the data (paper, section 4.6). The replica accesses both through [KV], which a
// simulator can wrap to add delays and faults. Recent writes are read from memory, except by
// CheckTrees, which reads everything from disk.
package storage
