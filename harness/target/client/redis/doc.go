// Package redis has clients for Redis and for stores with the same protocol.
//
// A client talks only to the server for which it was opened. If it followed a failover, it would
// hide a split brain. It makes one attempt for each call. A write has definitely failed only if
// there was no connection, or if Redis itself has refused it, as with READONLY. The same answer
// from another store proves nothing: a replicating proxy such as Dynomite passes on the error of
// one server, although its other servers take the write. Such a proxy may pass on INFO and ROLE
// too, so the client cannot ask who answers, see [Options].
//
// In Redis Cluster each key has an owner, and clients follow when a server refers to it
// ([OpenMember]).
package redis
