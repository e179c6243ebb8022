package harness

import (
	"context"
	"encoding/json"
	"errors"
	"time"
)

// A Client is a connection to one node of the store under test. One goroutine uses it.
//
// Each call makes exactly one attempt and returns soon after its context ends. A client repeats a
// write only if WriteOptions.Attempts asks for it, because a hidden retry would make the history
// wrong. An error that proves that nothing was written says so, see [Definite].
type Client interface {
	Get(ctx context.Context, key string, o ReadOptions) (Reading, error)
	// Put writes a value. It supersedes the versions that the token covers; without a token, none.
	Put(ctx context.Context, key, value string, token []byte, o WriteOptions) (Reading, error)
	// Delete deletes the versions that the token covers.
	Delete(ctx context.Context, key string, token []byte, o WriteOptions) (Reading, error)
	Close() error
}

// A Doer is a client that can do more: [CAS], [Add], [Append] or a workload's custom functions.
type Doer interface {
	Client
	// Do makes one attempt at such an operation. It returns [ErrOtherValue] if a compare-and-set
	// found another value than expected. For all other errors the rules of [Client] apply.
	Do(ctx context.Context, op Op) (Reading, error)
}

// ErrOtherValue says that a compare-and-set found another value than expected, and changed
// nothing.
var ErrOtherValue = errors.New("the value was another")

// ReadOptions say how many nodes a read asks, and what it promises. If the target lacks an option,
// the run is refused.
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
	// the Token of an earlier answer: the read shows all that it covers, or fails. [Perform] sets
	// it.
	Floor string `json:"-"`
}

// WriteOptions say how many nodes must store a write, and how safely.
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
	// how often a put may be sent while its outcome is unknown, always under the same name; 0:
	// once
	Attempts int `json:"attempts,omitempty"`
}

// StoreOptions are settings of the store's nodes that a workload needs. Whoever starts the nodes
// applies them. Zero values mean the store's defaults.
type StoreOptions struct {
	// switches anti-entropy off: only hints and reads repair replicas
	NoAntiEntropy bool `json:"no_anti_entropy,omitempty"`
	// how many bytes of hints a node stores for others; 0: the store's default
	HintBytes uint64 `json:"hint_bytes,omitempty"`
	// how many bytes of hints a second a node sends to one owner; 0: the store's default
	HintRate int `json:"hint_rate,omitempty"`
	// CacheBytes and MemtableBytes limit the memory of each of a node's databases for data that
	// was read and written. With low limits reads go to the disk, where they can meet disk faults.
	// 0: the store's default.
	CacheBytes    int `json:"cache_bytes,omitempty"`
	MemtableBytes int `json:"memtable_bytes,omitempty"`
	// into how many partitions a new cluster divides the keys, a power of two; 0: the store's
	// default
	Partitions int `json:"partitions,omitempty"`
	// CheckInterval is how often a node compares all its records with its hash trees. 0: the
	// store's default.
	CheckInterval time.Duration `json:"check_interval,omitempty"`
	// FlushAfter lets nodes acknowledge writes that are only in memory, and flush them this much
	// later. A write must ask for it with a lower Durability. 0: the store's default, which
	// refuses the durability "none".
	FlushAfter time.Duration `json:"flush_after,omitempty"`
	// Routed makes clients learn the layout and send each request to a node of the key's
	// preference list. An operation's Node is then where the client learned the layout, and not
	// the node that served it.
	Routed bool `json:"routed,omitempty"`
	// Sessions makes clients use the client library's own sessions, which know what they have
	// seen.
	Sessions bool `json:"sessions,omitempty"`
	// Together makes clients send each request in one call with others, of other keys.
	Together bool `json:"together,omitempty"`
	// Hedged makes reads ask a second node if the first one is slow.
	Hedged bool `json:"hedged,omitempty"`
	// TombstoneInterval is how often a node looks for tombstones to collect.
	// 0: nodes keep all tombstones.
	TombstoneInterval time.Duration `json:"tombstone_interval,omitempty"`
	// TombstoneGrace is the age that a tombstone must have to be collected.
	TombstoneGrace time.Duration `json:"tombstone_grace,omitempty"`
	// BatchKeys is the most keys in one step of background work. 0: the store's default.
	BatchKeys int `json:"batch_keys,omitempty"`
	// Admission is the latency of a disk at which background work slows down. 0: the store's
	// default; negative: it never does.
	Admission time.Duration `json:"admission,omitempty"`
	// Bucket has the options of one more bucket, as in "n=2,mode=strict". Only episodes use it.
	Bucket string `json:"bucket,omitempty"`
	// Durability is the nodes' own default, which all buckets but that one overrule.
	Durability string `json:"durability,omitempty"`
	// TransferRate is how many bytes a second a node copies when members change. 0: the store's
	// default.
	TransferRate int `json:"transfer_rate,omitempty"`
	// RequestsMax is how many requests a node coordinates at once. It refuses further ones. 0: the
	// store's default.
	RequestsMax int `json:"requests_max,omitempty"`
	// R and W are the nodes' own defaults, for requests and buckets that name none. 0: the store's.
	R int `json:"r,omitempty"`
	W int `json:"w,omitempty"`
	// Grown lets a simulated cluster of five nodes begin as one node with one copy of each key. The
	// others join it under a load of its own, before the workload begins.
	Grown bool `json:"grown,omitempty"`
	// Upgrading lets half of the simulated processes speak the next version of the protocol, too.
	Upgrading bool `json:"upgrading,omitempty"`
	// Release lets a simulated cluster of five nodes begin on the disks that this release has left.
	// They decide the number of partitions.
	Release string `json:"release,omitempty"`
}

// A Reading is the current state of a key as one request saw it.
type Reading struct {
	Siblings []Sibling
	Token    []byte // supersedes exactly Siblings
	// delete: the name of its tombstone in later Siblings, if the client chose one; it is set also
	// if the delete failed
	Write string
	State string // replica reads only: a digest of the copy
	Flaws []Flaw // episodes only
	Meta  *Meta
	// custom functions only: the answer, as JSON
	Result json.RawMessage
}

// A Target is a store under test. It knows how to reach each node of a cluster. It is safe for
// concurrent use. If it is an io.Closer, it is closed at the end of a run.
type Target interface {
	Name() string
	// Open connects to one node. It does not wait for the node to be up.
	Open(ctx context.Context, c Cluster, n NodeID) (Client, error)
	// Ready returns nil once the node serves requests.
	Ready(ctx context.Context, c Cluster, n NodeID) error
}

// A Preparer is a target that has work to do on each node between the start and the load.
type Preparer interface {
	// Prepare is called when all nodes are ready, and again until it returns nil.
	Prepare(ctx context.Context, c Cluster, n NodeID) error
}

// A ReplicaReader is a target that can read one node's own copy of a key.
type ReplicaReader interface {
	// Replicas names the nodes that hold the key once the cluster is quiet.
	Replicas(ctx context.Context, c Cluster, key string) ([]NodeID, error)
	ReadReplica(ctx context.Context, c Cluster, n NodeID, key string) (Reading, error)
}

// A Gossiper is a target that knows whether its nodes talk to each other even without requests. If
// they do, a cut link must drop packets, and one that drops none is not proven. If they do not, a
// cut may drop none.
type Gossiper interface {
	Gossips() bool
}

// An Auditor is a target whose nodes can check themselves, for example compare their hash trees
// with their records.
type Auditor interface {
	// Audit returns what node n finds wrong with itself; nothing if all is well.
	Audit(ctx context.Context, c Cluster, n NodeID) ([]Flaw, error)
}

// A Scrubber is a target whose nodes can read all that they store, and so find damage that no
// request has met.
type Scrubber interface {
	Scrub(ctx context.Context, c Cluster, n NodeID) error
}

// A Quiescer is a target that can tell when its nodes have no background work left.
type Quiescer interface {
	// Quiet returns "" when no hints wait and all replicas have compared equal since the last
	// write. Otherwise it returns what is still going on.
	Quiet(ctx context.Context, c Cluster) (reason string, err error)
}
