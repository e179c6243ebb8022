// Package columntest is a fake server for testing clients of Cassandra and ScyllaDB.
//
// A [Store] keeps every row on all of its nodes. Writes are ordered by their timestamps and spread
// as hints, [Options.Handoff] after a partition has healed. A lightweight transaction reads and
// writes a quorum in one step. The store speaks version 4 of the CQL native protocol, after
// native_protocol_v4.spec of Cassandra, and DynamoDB's API as Alternator serves it. It knows only
// statements about one row, and refuses every request that it does not understand completely.
//
// It is safe for concurrent use. It needs no sockets, so it works on virtual time.
package columntest
