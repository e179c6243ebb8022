package harness

import (
	"cmp"
	"time"
)

// ReferenceStoreName is the name of the reference store, on the command line and in stored runs.
const ReferenceStoreName = "cartwheel"

// The names in this file belong to the reference store: only its target, its workloads and its
// checkers use them. They are in this package because stored histories and plans have them.

// ModelTest is a function that only stored runs have: a model-based test sequence of calls to the
// client library. Action is the theme, and Element the seed of the calls.
const ModelTest = "episode"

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
	// the number of partitions of a new cluster, a power of two; 0: the store's default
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
	// Sessions makes clients use the client library's sessions, which track the versions they have
	// seen.
	Sessions bool `json:"sessions,omitempty"`
	// BatchesRequests makes clients batch each request with requests for other keys.
	BatchesRequests bool `json:"together,omitempty"`
	// Hedged makes reads ask a second node if the first one is slow.
	Hedged bool `json:"hedged,omitempty"`
	// TombstoneInterval is how often a node scans for tombstones to collect. 0: nodes keep all
	// tombstones.
	TombstoneInterval time.Duration `json:"tombstone_interval,omitempty"`
	// TombstoneGrace is the age that a tombstone must have to be collected.
	TombstoneGrace time.Duration `json:"tombstone_grace,omitempty"`
	// BatchKeys is the most keys in one step of background work. 0: the store's default.
	BatchKeys int `json:"batch_keys,omitempty"`
	// BatchBytes is the size at which a batch of records is full. 0: the store's default.
	BatchBytes int `json:"batch_bytes,omitempty"`
	// Admission is the disk latency at which background work is throttled. 0: the store's default;
	// negative: it is never throttled.
	Admission time.Duration `json:"admission,omitempty"`
	// Bucket has the options of one more bucket, as in "n=2,mode=strict". Its name is "drawn".
	Bucket string `json:"bucket,omitempty"`
	// Durability is the nodes' default durability. Every bucket except Bucket overrides it.
	Durability string `json:"durability,omitempty"`
	// TransferRate is how many bytes a second a node copies when members change. 0: the store's
	// default.
	TransferRate int `json:"transfer_rate,omitempty"`
	// RequestsMax is how many requests a node coordinates at once. It refuses further ones. 0: the
	// store's default.
	RequestsMax int `json:"requests_max,omitempty"`
	// Replicas is N, the number of owners of each key. 0: the store's default.
	Replicas int `json:"replicas,omitempty"`
	// R and W are the nodes' own defaults, for requests and buckets that name none. 0: the store's.
	R int `json:"r,omitempty"`
	W int `json:"w,omitempty"`
	// GrowsFromOneNode makes a simulated cluster start as one node with one replica of each key.
	// The other nodes join under a separate load before the workload starts.
	GrowsFromOneNode bool `json:"grown,omitempty"`
	// Upgrading makes half of the simulated processes also speak the next protocol version.
	Upgrading bool `json:"upgrading,omitempty"`
	// Release makes a simulated five-node cluster start from disks written by this release. The
	// disks determine the number of partitions.
	Release string `json:"release,omitempty"`
}

// ReplicasOrDefault returns N, also if Replicas leaves it to the store.
func (o StoreOptions) ReplicasOrDefault() int {
	const defaultReplicas = 3
	return cmp.Or(o.Replicas, defaultReplicas)
}
