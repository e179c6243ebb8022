package admin

import (
	"time"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
)

// Status is the state of a node and its view of other nodes.
type Status struct {
	Node        store.NodeID
	NodeNumber  uint64 // identifies the node in version vectors
	Incarnation uint64
	RingDigest  uint64           // of the newest layout
	Version     transition.Stamp // identifies the newest layout
	// live versions of the layout: 1 unless a change is pending; 0: the node has not joined
	Live     int
	Uptime   time.Duration
	Wall     time.Time    // the node's own wall clock
	Peers    []PeerStatus // sorted by id, without the node itself
	Hints    uint64       // hints on this node, for all targets
	InFlight uint64       // requests that this node coordinates, including work after their reply
	WriteAge time.Duration
	Fault    string // why the node accepts no more writes; empty if it is healthy
	Damage   string // damaged files, and what is being restored; empty: none
	Draining bool   // refuses new requests of clients; see Drain
	// Settled means that this node has no pending work, and that anti-entropy has found no
	// difference with any peer since the node's last change. If all nodes of a cluster are
	// settled, all replicas of every key are equal.
	Settled  bool
	Counters map[string]uint64 // since the start, by metric name

	// ClockOffset is how far Wall is ahead of the median of the members' clocks, if ClockKnown.
	ClockOffset time.Duration
	ClockKnown  bool

	// DamagedDirs are the directories with damaged files that the node keeps, because they may have
	// the only copy of some writes.
	DamagedDirs []string
	// Quarantined has the first 100 keys whose records are damaged and not restored yet, sorted.
	Quarantined []store.Key
	// Fenced means that the node's disk has missed a sweep, or belongs to another history. The node
	// serves nothing until an operator keeps or discards its data. Fault has the cause.
	Fenced bool
	// Unconfirmed means that the node has started from a backup, or at a new address. It serves
	// nothing until an intact member confirms its disk, or an operator keeps or discards its data.
	Unconfirmed bool
	// Conflict means that one of the node's first members belongs to another cluster, or was
	// restored from another backup. The node serves nothing until that is corrected. Fault has the
	// cause.
	Conflict bool
	// Cluster is the id of the node's cluster, or 0 if it has not joined one.
	Cluster uint64
	// Backups has the names of the backups of all data that are in the node's data directory.
	Backups []string
	// StoresBackupIDs is false for earlier releases, which ignore the id of a backup.
	StoresBackupIDs bool
}

// PeerStatus is a node's view of another node.
type PeerStatus struct {
	Node store.NodeID
	Up   bool
	// a comparison of all shared keys since the start has found no difference
	Compared bool
	CleanAge time.Duration // time since the start of the last such comparison, if Compared

	// ClockOffset is how far the peer's clock is ahead of this node's, if ClockKnown.
	ClockOffset time.Duration
	ClockKnown  bool
}

// A Drain is the progress of draining a node.
type Drain struct {
	Node     store.NodeID
	Draining bool // the node refuses new requests of clients
	// requests that the node still coordinates, including work after their reply; if it is 0 while
	// Draining, it stays 0
	InFlight uint64
}

// A Copy is what one node stores for a key.
type Copy struct {
	Node     store.NodeID
	Owner    bool            // the node is one of the key's owners
	Siblings []store.Sibling // of the node's own record
	Context  store.Context   // covers exactly Siblings
	// encoded record; replicas are equal if these bytes are; empty: no record
	State     []byte
	Vector    string         // for display
	HintedFor []store.NodeID // owners for which the node holds a hint of the key, sorted
	Owners    []store.NodeID // owners of the key, in preference order
}

// HintStat counts the hints for one owner.
type HintStat struct {
	Target store.NodeID
	Hints  uint64
	Bytes  uint64 // size on disk
}
