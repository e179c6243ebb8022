package harness

import (
	"context"
	"encoding/json"
	"errors"
)

// A Client is a connection to one node of the store under test. It is used by one goroutine.
//
// Each call makes exactly one attempt and returns soon after its context ends. A client retries a
// write only if WriteOptions.Attempts asks for it, because a hidden retry would falsify the
// history. An error can mark itself as a definite failure; see [Definite].
type Client interface {
	Get(ctx context.Context, key string, o ReadOptions) (Reading, error)
	// Put writes a value. It supersedes the versions that the token covers; without a token, none.
	Put(ctx context.Context, key, value string, token []byte, o WriteOptions) (Reading, error)
	// Delete deletes the versions that the token covers.
	Delete(ctx context.Context, key string, token []byte, o WriteOptions) (Reading, error)
	Close() error
}

// A Doer is a client that supports further operations: [CAS], [Add], [Append], the [Optional]
// functions or a workload's custom ones.
type Doer interface {
	Client
	// Do makes one attempt at such an operation. It returns [ErrOtherValue] if a compare-and-set
	// found another value than expected. For all other errors the rules of [Client] apply.
	Do(ctx context.Context, op Op) (Reading, error)
}

// ErrOtherValue reports that a compare-and-set found an unexpected value and changed nothing.
var ErrOtherValue = errors.New("the value was another")

// ReadOptions set the quorum and the repair mode of a read. The run is refused if the target does
// not support one of them.
type ReadOptions struct {
	// replicas that must answer; 0: the store's default
	R int `json:"r,omitempty"`
	N int `json:"n,omitempty"` // owners that are asked; 0: all
	// how many of the answers must come from owners; 0: none
	PR int `json:"pr,omitempty"`
	// how many different nodes must answer; 0: as many as R implies
	NodeConfirms int  `json:"node_confirms,omitempty"`
	Strict       bool `json:"strict,omitempty"` // only the key's owners count
	// read repair: "async" (default), "blocking", "none" or "sampled"
	Repair string `json:"repair,omitempty"`
	// whether an answer without a value counts towards R: "counts" (default), "does-not-count" or
	// "basic-quorum"
	NotFound string `json:"not_found,omitempty"`
	// the Token of an earlier response: the read must return at least the versions that it covers,
	// or fail. [Perform] sets it.
	Floor string `json:"-"`
}

// WriteOptions set the quorum and the durability of a write.
type WriteOptions struct {
	// replicas that must store it; 0: the store's default
	W int `json:"w,omitempty"`
	N int `json:"n,omitempty"` // owners that get the write at once; 0: all
	// how many of those that store it must be owners; 0: none
	PW int `json:"pw,omitempty"`
	// replicas that must have it on disk; 0: as many as W implies
	DW int `json:"dw,omitempty"`
	// how many different nodes must store it; 0: as many as W implies
	NodeConfirms int  `json:"node_confirms,omitempty"`
	Strict       bool `json:"strict,omitempty"` // only the key's owners count
	// where the write is on disk when it is acknowledged: "all", "one" (only the coordinator) or
	// "none"; empty: the store's default
	Durability string `json:"durability,omitempty"`
	// how often a put may be sent while its outcome is unknown, always with the same write ID; 0:
	// once
	Attempts int `json:"attempts,omitempty"`
}

// A Reading is the current state of a key as one request saw it.
type Reading struct {
	Siblings []Sibling
	Token    []byte // supersedes exactly Siblings
	// delete: the write ID of its tombstone in later Siblings, if the client chose one; it is set
	// even if the delete failed
	Write string
	State string // replica reads only: a digest of the copy
	Meta  *Meta
	// custom functions only: the answer, as JSON
	Result json.RawMessage

	Listing                       *Listing // [Scan] only
	Owners                        []NodeID // [Owners] only
	StoredKey, KeyForm, ValueForm string   // set by the harness, see [Op]
	Answer                        *Answer  // optional, and also set after an error

	Fields map[string]string // the answer to a read with [Fields], without those that are empty
}

// A Target is the store under test: it opens clients to the nodes of a cluster. It is safe for
// concurrent use. If it is an io.Closer, it is closed at the end of a run.
type Target interface {
	Name() string
	// Open connects to one node. It does not wait for the node to be up.
	Open(ctx context.Context, c Cluster, n NodeID) (Client, error)
	// Ready returns nil once the node serves requests.
	Ready(ctx context.Context, c Cluster, n NodeID) error
}

// A Preparer is a target that must set up each node after it has started and before the load.
type Preparer interface {
	// Prepare is called when all nodes are ready, and again until it returns nil.
	Prepare(ctx context.Context, c Cluster, n NodeID) error
}

// A ReplicaReader is a target that can read one node's own copy of a key.
type ReplicaReader interface {
	// Replicas returns the nodes that hold the key once the cluster is quiescent.
	Replicas(ctx context.Context, c Cluster, key string) ([]NodeID, error)
	ReadReplica(ctx context.Context, c Cluster, n NodeID, key string) (Reading, error)
}

// An Auditor is a target whose nodes can check their own invariants, for example that their hash
// trees match their records.
type Auditor interface {
	// Audit returns the invariant violations that node n finds in itself, if any.
	Audit(ctx context.Context, c Cluster, n NodeID) ([]Flaw, error)
}

// A Scrubber is a target whose nodes can read all their data, to detect corruption that no request
// has encountered.
type Scrubber interface {
	Scrub(ctx context.Context, c Cluster, n NodeID) error
}

// A Quiescer is a target that can report whether it is quiescent: its nodes have no background work
// left.
type Quiescer interface {
	// PendingWork returns "" if no hints are pending and all replicas have compared equal since the
	// last write. Otherwise it describes the remaining work. The nodes in mayBeDown need not
	// answer, because a fault has damaged their data.
	PendingWork(ctx context.Context, c Cluster, mayBeDown []NodeID) (reason string, err error)
}
