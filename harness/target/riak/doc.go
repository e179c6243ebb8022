// Package riak is a client of one node of Riak KV, over HTTP.
//
// An answer shows all siblings and one context, the header X-Riak-Vclock. A put with this context
// supersedes exactly them. Each call is one request. It tells the node how long the caller waits,
// because a node that is cut off would otherwise answer after a minute.
//
// A write definitely had no effect if there was no connection, or if Riak refused it with a status
// from 400 to 499. An answer of 503 says only that too few nodes confirmed the write: it may have
// been stored, and spread later.
package riak
