// Package disk simulates a node's disk, including what survives a crash.
//
// A [Disk] is the in-memory disk of one machine. Each process of the node mounts it
// ([Disk.Mount]), and gets a file system for its engine and a wrapper of storage.KV that injects
// virtual latency and errors. [Disk.Crash] is a power loss: all or a part of the unsynced data
// is lost, and every call of the old process fails.
//
// Latency and faults are injected above the engine, outside its locks, because sleeping under a
// mutex would stop the bubble's clock. Both are functions of the seed, the node, the operation, its
// bytes and the time (see package fate). So is the part of the log that a power loss keeps.
// Pebble's own choice of unsynced data is not used, since it depends on map iteration order.
package disk
