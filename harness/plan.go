package harness

import (
	"time"
)

// A Plan is the configuration of a run.
type Plan struct {
	Suite       string        `json:"suite"`
	Workload    string        `json:"workload"`
	Nemesis     string        `json:"nemesis"`
	Backend     string        `json:"world"`
	Target      string        `json:"target"`
	Seed        uint64        `json:"seed"`
	Nodes       []NodeID      `json:"nodes"`
	Layout      Layout        `json:"layout,omitzero"`
	Concurrency int           `json:"concurrency"`
	Time        time.Duration `json:"time"`
	// operations a second; 0: the workload's default
	Rate     float64      `json:"rate,omitempty"`
	Read     ReadOptions  `json:"read"`
	Write    WriteOptions `json:"write"`
	Store    StoreOptions `json:"store,omitzero"`
	Schedule []Fault      `json:"schedule"`
	// the name of the episode whose steps the run takes; the times of Schedule then give only their order
	Episode string `json:"episode,omitempty"`
	// faults of the nemesis that this cluster or target does not support
	Skipped []Skip `json:"skipped,omitempty"`
	Terms   Terms  `json:"terms,omitzero"` // the guarantees of a third-party store
	// the bug that is seeded in the store for mutation testing; empty: none
	Mutant string `json:"mutant,omitempty"`
	// a control run: clients rely on more than the store guarantees, and the checkers are expected
	// to find a violation
	Control bool   `json:"control,omitempty"`
	Repeat  string `json:"repeat"` // the command that repeats the run
	// the sentence of the spec that has started the run, or of its episode
	Title string `json:"title,omitempty"`
	// the only kinds of anomaly that are expected in a control run; empty: any kind
	Expected []string `json:"expected,omitempty"`
}

// Terms describe the guarantees and the configuration of a third-party store. They are empty for
// the reference store, whose workloads define its guarantees; only Where is set if the run did not
// start its nodes.
type Terms struct {
	Model     ConsistencyModel `json:"promise"` // what the store claims
	Guarantee string           `json:"says"`    // as a phrase: "linearizability for registers"
	Abilities                  // what its clients can do
	// the store's version, if the run installed it from packages
	Version string `json:"version,omitempty"`
	// settings of the store or its clients
	Settings map[string]string `json:"settings,omitempty"`
	// prefix of all keys in the store, so that runs do not see each other's data
	Prefix     string     `json:"prefix,omitempty"`
	Where      Where      `json:"where,omitzero"` // which store it was, to repeat the run
	TimeLimits TimeLimits `json:"pace,omitzero"`  // the run's time limits

	// which nodes must serve under faults, and how fast, as for --availability; empty: no claim
	Availability string `json:"availability,omitempty"`
	// in a check of redundancy: that claim requires service while any one node is away
	ToleratesOneAway bool `json:"tolerates_one_away,omitempty"`
	// a node starts and serves although faults have damaged its files
	StartsOnDamage bool `json:"starts_on_damage,omitempty"`
	// data that a replica has returned survives a crash of that node
	DurableReplicas bool        `json:"durable_replicas,omitempty"`
	Repair          RepairMode  `json:"repair,omitempty"`
	Replication     Replication `json:"replication,omitzero"`
	Listings        Listings    `json:"listings,omitzero"`
	// replicas merge a row field by field, and do not keep one version of all of it
	MergesFields bool `json:"merges_fields,omitempty"`
	// at most one conditional write succeeds on each condition, even if reads may be stale
	AtomicConditions bool `json:"atomic_conditions,omitempty"`
	// how much earlier or later than its TTL a value may expire, if clocks are right
	TTLGranularity time.Duration `json:"ttl_granularity,omitempty"`

	Zones Zones `json:"zones,omitempty"`
	// a read shows every write that a node of its own zone has acknowledged, or a later one
	LocalQuorum bool `json:"local_quorum,omitempty"`

	Traffic Traffic `json:"traffic,omitzero"`
	// the forms of unusual keys and values that the store changes on purpose, and so does not get
	Normalizes []string `json:"normalizes,omitempty"`
}

// A RepairMode says how the replicas of a store get the writes that they have missed.
type RepairMode string

// Modes of repair.
const (
	RepairAutomatic  RepairMode = ""         // by the store itself, such as by hints or read repair
	RepairByOperator RepairMode = "operator" // by a command, which a run executes after its last fault
	RepairNever      RepairMode = "never"    // a replica stays without the writes that it has missed
)

// Replication is what a store claims about the copies of a key. A zero field claims nothing.
type Replication struct {
	N int `json:"n,omitempty"` // owners of each key
	W int `json:"w,omitempty"` // copies that a write has when it is acknowledged
	// fallback nodes and hints count towards W, so a read may miss an acknowledged write
	Sloppy bool `json:"sloppy,omitempty"`
	// the owners' copies become equal even if nobody reads the key
	Converges bool `json:"converges,omitempty"`

	Zones    int `json:"zones,omitempty"`      // the owners of a key are in so many zones at least
	WPerZone int `json:"w_per_zone,omitempty"` // like W, in each zone
}

// Listings is what a store claims about the answers to [Scan].
type Listings struct {
	Model   ConsistencyModel `json:"promise,omitempty"` // empty: [EventuallyOne]
	Ordered bool             `json:"ordered,omitempty"` // keys ascend in byte order, also across pages
	Rows    bool             `json:"rows,omitempty"`    // they include the keys that [PutFields] has created

	// What a store may do by design, although it is a defect in most.
	Repeats      bool `json:"repeats,omitempty"`       // a listing has a key more than once
	ExceedsLimit bool `json:"exceeds_limit,omitempty"` // a page has more keys than its limit
	ShowsExpired bool `json:"shows_expired,omitempty"` // a key stays after its value has expired
}

// Traffic adjusts the operations of a workload. A zero field means the workload's default.
type Traffic struct {
	Writes int `json:"writes,omitempty"` // percentage of the operations that write
	Keys   int `json:"keys,omitempty"`   // keys that are in use at the same time
	// Bytes of each value in the store. The history has only the values' short identities.
	ValueBytes int `json:"value_bytes,omitempty"`
	// The store gets keys and values with punctuation, Unicode and the like, unless it refuses
	// them. The history has the workload's plain ones.
	UnusualKeys bool `json:"unusual_keys,omitempty"`
}

// The fields of [Traffic], by the names of their flags.
const (
	AdjustWrites    = "writes"
	AdjustKeys      = "keys"
	AdjustValueSize = "value-size"
)

// ThirdParty reports whether the plan tests a third-party store. Only such plans have a
// consistency model in their Terms.
func (p Plan) ThirdParty() bool { return p.Terms.Model != "" }

// TimeLimits holds the time limits that a run allows a store. A zero field means the default.
type TimeLimits struct {
	// time until all nodes have detected that one is down. Faults last longer than this.
	Notice time.Duration `json:"notice,omitempty"`
	// deadline for the nodes to converge after the last fault
	Settle time.Duration `json:"settle,omitempty"`
	// deadline for a node to serve requests after a start or restart
	Startup time.Duration `json:"startup,omitempty"`
	Timeout time.Duration `json:"timeout,omitempty"` // of one operation
	// how long the store keeps the tombstone of a deleted key; 0: not known
	Tombstones time.Duration `json:"tombstones,omitempty"`
}

// DefaultSettle is the time to settle of a third-party store that states none.
const DefaultSettle = 30 * time.Second

// Where says which store was tested and where it ran, in the terms of the command line.
type Where struct {
	// name of the store, or of a file that describes it
	Target  string   `json:"target,omitempty"`
	Client  string   `json:"client,omitempty"`   // the command of the client program
	Attach  []string `json:"attach,omitempty"`   // containers that were running already
	NodesAt string   `json:"nodes_at,omitempty"` // addresses of nodes that were running already
	Port    int      `json:"port,omitempty"`     // port on which attached nodes serve clients
	Dir     string   `json:"dir,omitempty"`      // the folder to which relative file names refer
	// hosts on which nodes were running already, and the configuration file of ssh
	SSH       string `json:"ssh,omitempty"`
	SSHConfig string `json:"ssh_config,omitempty"`
	// commands from the command line that override the store's own
	Ready     string `json:"ready,omitempty"`
	Quiescent string `json:"quiescent,omitempty"`
	// overrides the field repair of a target file
	ReplicaRepair string `json:"replica_repair,omitempty"`
	// the directory in attached containers whose files disk faults may destroy
	AllowDamage string `json:"allow_damage,omitempty"`
	// compose files of which the run starts a copy; their nodes, the services to leave out, and
	// the nodes' data directory
	Compose  []string `json:"compose,omitempty"`
	Services []string `json:"services,omitempty"`
	Without  []string `json:"without,omitempty"`
	Data     string   `json:"data,omitempty"`
}

// Abilities describe what the clients of a store support.
type Abilities struct {
	Can []string `json:"can,omitempty"` // supported operations: [Functions] and custom ones
	// answers carry a token, and a put with it supersedes what the token covers
	Contexts bool `json:"contexts,omitempty"`
	// the store may apply an indeterminate write twice
	MayApplyTwice bool `json:"doubles,omitempty"`
	// tombstones are garbage collected, so a fully replicated delete may leave no trace
	CollectsTombstones bool `json:"collects,omitempty"`
	// an [Add] to a counter may have a negative amount
	Decrements bool `json:"decrements,omitempty"`
	// [Add] and [Append] read the whole value and write it back, so last-write-wins may lose them
	Rewrites bool `json:"rewrites,omitempty"`
	// despite Contexts, a delete sends none, and removes whatever the key holds when it arrives
	BlindDeletes bool `json:"blind_deletes,omitempty"`
	// despite Contexts, a put that has none may replace whatever the key holds when it arrives
	Overwrites bool `json:"overwrites,omitempty"`
}

// A Skip is a group of faults that was skipped because the cluster or the target does not support
// it.
type Skip struct {
	Kind string `json:"kind"`
	Name string `json:"name,omitempty"` // empty: all faults of the kind
	Why  string `json:"why"`
}

// ExpectsViolation reports whether this is a control run, in which the checkers are expected to
// find a violation.
func (p Plan) ExpectsViolation() bool { return p.Control || p.Mutant != "" }

// VerdictText returns a verdict for display. A violation in a control run is an "expected failure".
func (p Plan) VerdictText(v Verdict) string {
	if v == Invalid && p.ExpectsViolation() {
		return "expected failure"
	}
	return string(v)
}
