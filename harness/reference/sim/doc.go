// Package sim is a deterministic simulation of a cluster: it runs in one process and in virtual
// time, so a seed always gives the same run.
//
// The nodes run the store's production code. Only its environment is simulated: the network
// (package wire), the disk (package disk), the clock, and random choices, which are hashes of
// names. Inside a bubble (package bubble) time is virtual: minutes pass in milliseconds, and a seed
// replays byte for byte. Outside of one, a [Cluster] runs in real time and is not deterministic.
//
// It supports what a cluster of containers does (partitions, pauses, logs) and more: [Cluster.Kill]
// with the loss of unsynced data, [Cluster.Restart], degraded links, slow and failing disks, and
// clock skew.
//
// There are three tiers. By default, calls are intercepted at gRPC's client and server interfaces,
// which is fast. With Options.GRPC, gRPC's client and server run as in production over simulated
// sockets, so the store's transport and gRPC's reconnects, keepalive and flow control are tested
// too. That takes two to three times the work, and is also deterministic. With Wire.Round, messages
// arrive simultaneously, so that the race detector sees the store's code run in parallel; that tier
// is not deterministic.
//
// It does not model races within one instant (one event happens at a time), CPU time, or timer
// drift. A pause holds a node's messages, and stops each of its goroutines when that next reads a
// clock, uses the disk or makes a call. Only gRPC's own timers keep running.
//
// The store must not read Config.Now or Config.Clock while it holds a mutex, because a pause would
// then stop virtual time.
package sim
