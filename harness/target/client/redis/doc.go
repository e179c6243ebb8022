// Package redis has clients for Redis and for stores with the same protocol.
//
// A client talks only to the server for which it was opened. If it followed a failover, it would
// hide a split brain. It makes one attempt for each call. A write has definitely failed only if
// there was no connection, or after a listed refusal such as READONLY. After any other error it may
// have taken effect, because stores with this protocol also report a missed quorum as an error.
//
// In Redis Cluster each key has an owner, and clients follow when a server refers to it
// ([NewMember]).
package redis
