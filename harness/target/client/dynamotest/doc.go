// Package dynamotest is a fake server for testing clients of Dynamo-style stores.
//
// A [Store] keeps siblings with dotted version vectors on three of its nodes. It speaks the
// documented HTTP protocols of Riak KV and of Garage's K2V. Links between nodes can be blocked.
// Once the partition is detected, fallback nodes accept a key's writes, and hand them off some time
// after it is healed. Until then all nodes can agree on an incomplete response. A starting node
// responds as a starting Riak node does.
//
// K2V and Riak's bucket type "siblings" keep concurrent writes as siblings. The bucket type
// "default" keeps only the last write.
//
// It is safe for concurrent use. It waits without locks or goroutines of its own, so it also works
// on virtual time.
package dynamotest
