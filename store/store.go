package store

import (
	"encoding/hex"
	"time"
)

// Limits on what a client may store. The node that receives a request checks the sizes of key and
// value. The coordinator checks the siblings that it holds. Replicas accept whatever other
// replicas send, so a key can exceed the limits on siblings.
const (
	KeySizeBytesMax = 1 << 10 // longest key, its bucket included
	// largest value; the paper stores objects below 1 MB (section 2.1)
	ValueSizeBytesMax = 1 << 20
	// size of all siblings of a key at which a node logs a warning
	ObjectSizeBytesWarn = 5 << 20
	// size of all siblings at which the coordinator refuses puts that would enlarge them
	ObjectSizeBytesMax = 16 << 20
	SiblingsWarn       = 25 // number of siblings at which a node logs a warning
	// number of siblings at which the coordinator refuses puts that would add one
	SiblingsMax = 100

	PageKeysMax     = 1000 // most keys in one page of a listing
	PageKeysDefault = 100  // page size if the request sets none
)

// A Key names an object. It is 1 to KeySizeBytesMax arbitrary bytes. The text before the first
// slash is the name of its [Bucket].
type Key string

// A NodeID names a member of the cluster, for example "n1".
type NodeID string

// A WriteID identifies one put. A retry carries the id of the first attempt, so readers see the
// versions of all attempts as one sibling.
type WriteID [16]byte

// String returns the id in hexadecimal.
func (id WriteID) String() string { return hex.EncodeToString(id[:]) }

// IsZero reports whether the id is unset.
func (id WriteID) IsZero() bool { return id == WriteID{} }

// A Context is an opaque token that stands for all versions a read returned. A put that carries it
// supersedes exactly these versions (paper, section 4.4). It is valid for one key and has a
// checksum. The empty Context supersedes nothing.
type Context []byte

// A Sibling is one of the concurrent versions of a key.
type Sibling struct {
	Value     []byte  // nil when Tombstone
	Tombstone bool    // a delete that no later write has superseded
	WriteID   WriteID // the put that made it
}

// An Outcome is the result of a put: it took effect, it did not, or that is unknown.
type Outcome uint8

// Outcomes of a put. Only NotWritten proves that no replica stored it. An Unknown put may still
// become visible through a hint, read repair or anti-entropy.
const (
	OutcomeOK Outcome = iota
	OutcomeUnknown
	OutcomeNotWritten
)

// String returns "ok", "unknown" or "not-written".
func (o Outcome) String() string {
	return [...]string{"ok", "unknown", "not-written"}[o]
}

// A ReplicaState is the status of one replica's response to a request.
type ReplicaState uint8

// States of a replica in a request.
const (
	ReplicaOK       ReplicaState = iota // has everything that the merged result has
	ReplicaStale                        // returned less than the merged result
	ReplicaNotFound                     // has no record of the key
	// was stale or had no record, and was updated before the reply
	ReplicaRepaired
	ReplicaFailed  // answered with an error
	ReplicaTimeout // did not answer in time
	ReplicaSkipped // believed to be down, so it was not asked
	ReplicaRefused // refused: it is overloaded, or has no room for a hint
)

// String returns the state's name in lower case.
func (s ReplicaState) String() string {
	return [...]string{"ok", "stale", "notfound", "repaired", "failed", "timeout", "skipped", "refused"}[s]
}

// A Reply describes one replica's part in a request.
type Reply struct {
	Node  NodeID
	For   NodeID // the owner that a fallback node replaced; empty for an owner
	State ReplicaState
	RTT   time.Duration
}

// Meta describes how a request was served. Every reply carries one, and so does every error that a
// coordinator returns.
type Meta struct {
	Coordinator NodeID
	Forwarded   bool   // the first node passed the request on to Coordinator
	Partition   uint32 // the key's partition
	N           int    // owners that the request asked for
	// answers that it needed: R for a read, the larger of W and DW for a write
	Need          int
	Replies       []Reply // in the order of the preference list, as of the reply
	Owners        int     // owners that took part
	StandIns      int     // fallback nodes that took part in place of an owner
	Hinted        int     // hints stored for owners
	Durable       int     // nodes that have the write on disk
	Siblings      int     // versions in the result, tombstones included
	VectorEntries int     // actors in the result's version vector
	// fewer owners took part than the request needed, and fallback nodes completed the quorum
	Degraded bool
	Repairs  int // replicas updated before the reply
	// for reads with a floor: how often replicas were asked again
	Rounds int
	Total  time.Duration // from the coordinator's receipt of the request to its reply
}

// A ReadResult is the answer to a get. If the key does not exist or was deleted, the result has no
// sibling except tombstones. That is not an error.
type ReadResult struct {
	Siblings []Sibling // tombstones included, in a fixed order
	Context  Context   // covers exactly Siblings
	Meta     Meta
}

// A WriteResult is the answer to a put or delete that reached its quorum.
type WriteResult struct {
	// all versions that the coordinator holds after the write, the new one included
	Siblings []Sibling
	Context  Context // covers exactly Siblings
	WriteID  WriteID // the id that the client gave the write
	Meta     Meta
}

// A KeyPage is one page of a listing: keys that have a value, in byte order.
type KeyPage struct {
	Keys []Key // may be short or empty even if more pages follow
	Next Key   // the next page starts after this key; empty on the last page
}

// A Member is a node and the address at which peers and clients reach it.
type Member struct {
	ID      NodeID
	Address string // host:port
}
