// Package monitor holds each node of a simulated store to its part of the protocol.
//
// Dynamo's mechanisms make up for each other. If read repair does nothing, anti-entropy repairs;
// if a node loses a write, two others have it. Clients see such a bug only when the others fail at
// the same time. A [Monitor] sees it at once, because it watches every disk, call and log:
//
//	disks.go       copies only grow, and are deleted only when others have them
//	damage.go      what is damaged is not read until all other owners were asked for it
//	backups.go     a node could start from a backup, with all that it had
//	replica.go     answers to other nodes agree with the disk
//	coordinator.go a request fails, waits or uses stand-ins only if it has to
//	reads.go       a read asks the owners and repairs them
//	writes.go      a write reaches each owner, or a hint for it
//	lists.go       a listing has heard enough owners, and they show all their keys
//	background.go  probes, syncs and anti-entropy take place, within their limits
//	hints.go       hints are delivered, no faster than their rate
//	gossip.go      news travel at once, and nodes are quiet without any
//	layouts.go     reads go by a new layout only when the data have moved
//	shares.go      a new layout is fair, and moves little
//	tombstones.go  they stay as long as a value could come back
//	vectors.go     entries are pruned that no record needs, and no others
//	operator.go    what a node says of itself is true
//	logs.go        a node complains of what has happened, and of nothing else
//
// It knows nothing of faults of the network. A node is excused by what it has experienced: a call
// that failed or was slow (links.go), or harm to its disk. So rules hold under any mix of faults.
//
// A monitor sends nothing and takes no virtual time, so a seed is the same run without it. It is
// safe for concurrent use, and expects the store's default intervals and timeouts.
package monitor
