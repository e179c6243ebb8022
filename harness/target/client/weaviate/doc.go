// Package weaviate is a client of one node of Weaviate, over its REST API.
//
// A key is an object of the class Cartwheel, whose id is a hash of the key. A put is a batch of one
// object, because only a batch both inserts and replaces. Its status is 200 even if it has failed.
//
// Weaviate writes in two phases. A write definitely had no effect if there was no connection, or if
// too few replicas answered in the first phase, the broadcast: then none is told to commit
// (usecases/replica/coordinator.go of Weaviate 1.35.2). After other errors it may have been stored.
//
// A delete that gets 404 is indeterminate. Some versions first look the object up at the request's
// level, and store no tombstone if that misses it (usecases/objects/delete.go).
package weaviate
