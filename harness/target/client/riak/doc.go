// Package riak is a client of one node of Riak KV, over HTTP.
//
// A response has all siblings and one context, the header X-Riak-Vclock. A put with this context
// supersedes exactly those siblings. Each call is one request, which carries the caller's timeout.
// Otherwise a partitioned node would answer only after a minute.
//
// A write definitely had no effect if there was no connection, or after a listed refusal, such as
// that of an unknown bucket type. An answer of 503 says only that too few nodes confirmed the write:
// it may have been stored, and spread later.
package riak
