// Package dynamotest stands in for stores after the Dynamo paper, to test clients of them.
//
// A [Store] keeps siblings with dotted version vectors on three of its nodes. It speaks the
// documented protocols of Riak KV and of Garage's K2V over HTTP. Links between nodes can be cut.
// Then other nodes stand in for a key's own, as soon as the cut is noticed, and hand over what they
// have some time after it is healed. Until then all nodes can agree on an incomplete answer. A node
// that starts gives the answers of a starting Riak.
//
// Keys of Riak's bucket type "siblings" and all of K2V keep
// concurrent writes, those of the type "default" the last.
//
// It is safe for concurrent use. It waits without locks or goroutines of its own, so it also works
// on virtual time.
package dynamotest
