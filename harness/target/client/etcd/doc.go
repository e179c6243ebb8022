// Package etcd has clients for etcd. They use its JSON gateway.
//
// A client talks to one member and makes one attempt for each call. Sets, counters and lists are
// values that a client reads and writes back in a transaction. The transaction does nothing if the
// value has changed, so the client repeats it. The functions of package txn work the same way on
// several keys, but fail after a conflict.
//
// An error is definite only if no write was sent. If a member answers "request timed out", the
// write may have taken effect.
//
// etcd's documentation describes the gateway: "Why gRPC gateway" and "API reference".
package etcd
