package store

import "time"

// A Mode selects a sloppy or a strict quorum: whether fallback nodes count toward it (Dynamo
// paper, section 4.6).
type Mode uint8

// A sloppy quorum counts the first N healthy nodes of the preference list. A strict quorum counts
// only the key's N owners.
const (
	ModeDefault Mode = iota // the bucket's mode, which is sloppy by default
	Sloppy
	Strict
)

// String returns "default", "sloppy" or "strict".
func (m Mode) String() string {
	return [...]string{"default", "sloppy", "strict"}[m]
}

// A RepairMode says when a read updates replicas that returned less than the merged result (paper,
// section 5).
type RepairMode uint8

// Repair modes of a read.
const (
	RepairDefault RepairMode = iota // the bucket's mode, which is async by default
	RepairAsync                     // reply first, then update stale replicas
	// reply only when enough owners hold the result that every later quorum includes one of them
	RepairBlocking
	RepairNone // leave it to hinted handoff and anti-entropy
	// one read in ten behaves like RepairAsync; the others ask only as many owners as the quorum
	// needs, and repair those
	RepairSampled
)

// String returns "default", "async", "blocking", "none" or "sampled".
func (m RepairMode) String() string {
	return [...]string{"default", "async", "blocking", "none", "sampled"}[m]
}

// A NotFoundMode says whether the answer "not found" counts toward R. If it does, a read with R =
// 2 can miss a key that only one of three replicas has received so far.
type NotFoundMode uint8

// Not-found modes of a read.
const (
	// the bucket's mode, which is to count by default
	NotFoundDefault NotFoundMode = iota
	// "not found" counts toward R: fast, but can miss a key that few replicas have
	NotFoundCounts
	// the read waits for R nodes that hold the key, or until all have answered
	NotFoundDoesNotCount
	// like NotFoundDoesNotCount, but the read also ends once a majority of the N owners answered
	// "not found"
	NotFoundBasicQuorum
)

// String returns "default", "counts", "does-not-count" or "basic-quorum".
func (m NotFoundMode) String() string {
	return [...]string{"default", "counts", "does-not-count", "basic-quorum"}[m]
}

// ReadOptions are the options of one get. The zero value of each field is the bucket's default.
type ReadOptions struct {
	N            int          // owners to ask; at most the bucket's N
	R            int          // replicas that must answer; at most N
	PR           int          // how many of them must be owners; at most N
	NodeConfirms int          // distinct nodes, owners or fallbacks, that must answer; at most N
	Mode         Mode         // which nodes count toward R
	Repair       RepairMode   // when to update stale replicas
	NotFound     NotFoundMode // whether "not found" counts toward R
	// from the node's receipt of the request to its reply; default the caller's deadline
	Timeout time.Duration
	// Floor is a context that the reader has seen. The read asks replicas again until its result
	// includes everything that the floor covers, or fails with a SessionError.
	Floor Context
}

// WriteOptions are the options of one put or delete. The zero value of each field is the bucket's
// default.
type WriteOptions struct {
	// owners to write to at once; anti-entropy later copies the write to the bucket's other owners
	N            int
	W            int        // replicas that must store the write; at most N
	PW           int        // how many of them must be owners; at most N
	DW           int        // replicas that must have it on disk; at most N
	NodeConfirms int        // distinct nodes, owners or fallbacks, that must store it; at most N
	Mode         Mode       // which nodes count toward W
	Durability   Durability // which nodes must have the write on disk
	// from the node's receipt of the request to its reply; default the caller's deadline
	Timeout time.Duration
	// TTL is the time to live of a put: at most TTLMax, or 0 for no expiry. An expired version
	// counts as a tombstone. Expiry depends on the nodes' clocks. Only for puts.
	TTL time.Duration
}

// TTLMax is the longest time to live: a hundred years.
const TTLMax = 100 * 365 * 24 * time.Hour

// A Write is a put or a delete as a client asked for it.
type Write struct {
	Key       Key
	Value     []byte // must not be modified afterwards; ignored for a delete
	Tombstone bool   // a delete, which needs a Context
	Context   Context
	WriteID   WriteID // the same for every attempt; zero: retries are not deduplicated
	Options   WriteOptions
}
