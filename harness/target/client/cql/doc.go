// Package cql is a client of one node of Cassandra or ScyllaDB, over version 4 of the CQL native
// protocol.
//
// The driver, gocql, can connect to no other node, and neither retries nor speculates. It sends no
// timestamps, so the clocks of the nodes order the writes. A key is a row of the keyspace
// cartwheel; "cartwheel targets cassandra" shows the tables.
//
// A write definitely had no effect if there was no session, or if the node refused the statement.
// The error Unavailable proves that only for a plain write. A lightweight transaction can get it in
// its commit phase, when it is already decided (https://github.com/scylladb/scylladb/issues/7258),
// and a counter is changed on one replica before it is sent to the others. After every other error
// the write may have been stored.
package cql
