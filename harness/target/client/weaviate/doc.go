// Package weaviate is a client of one node of Weaviate, over its REST API.
//
// A key is an object of the class Cartwheel, whose id is a hash of the key. A put is a batch of one
// object, because only a batch both inserts and replaces. Its status is 200 even if it has failed.
//
// A write that was sent may have been stored after any error, even if too few replicas answered in
// its first phase, the broadcast. While a replica moves, the coordinator commits each write on the
// move's target, whatever the quorum answers (usecases/replica/coordinator.go of Weaviate 1.35.2).
//
// A delete that gets 404 is indeterminate. Some versions first look the object up at the request's
// level, and store no tombstone if that misses it (usecases/objects/delete.go).
package weaviate
