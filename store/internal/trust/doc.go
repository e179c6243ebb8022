// Package trust decides what a node may do with the disk that it runs on.
//
// A disk may be older than the node's last acknowledged write: operators restore backups and
// snapshots, copy directories, and replace disks. [Decide] maps what the node knows about its disk
// to its [Rights], by one table. Package storage gathers the [Evidence] and enforces the result.
//
// No evidence proves that a disk is current, because a snapshot looks exactly like the disk that it
// was taken from. So no row lets a node continue the actors of an earlier process.
//
// The package is pure.
package trust
