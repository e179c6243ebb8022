// Package client is the Go client library of the store.
//
// A [Client] sends each request to any node, which forwards it if necessary. A [ClientDriven]
// client fetches the cluster's layout and sends requests directly to the nodes of the key's
// preference list.
//
// Each call is a single attempt. The client fails over to another node only if the first one
// definitely did not execute the request, because a write that is sent twice can take effect
// twice. To retry a write safely, pass the context of the last read; the siblings then show what
// happened.
//
// [Client.GetMany] and [Client.WriteMany] send requests for several keys concurrently. Each key
// has its own result or error, and the batch is not atomic. [Client.Keys] lists keys by prefix.
//
// To change a value without losing concurrent writes, use [Client.Update]: it reads, lets the
// application merge, and writes. If the outcome of the write is unknown, it retries with the same
// id, so that the write takes effect once. A [Session] provides read-your-writes and monotonic
// reads. To avoid handling siblings, use [Client.GetOne], or the CRDTs [Client.Cart],
// [Client.Set], [Client.Counter] and [Client.Register], which merge automatically (package crdt).
//
// After a failed write, [Definite] and [Outcome] report whether it definitely had no effect.
// Otherwise it may still become visible.
//
// A read returns all siblings of a key and one context. A put with this context supersedes exactly
// these siblings (paper, sections 4.4 and 5). The application decides how to merge them.
//
// Clients are safe for concurrent use. A program that uses this package links gRPC, and no part
// of a node.
package client
