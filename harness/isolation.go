package harness

// Isolation models: the consistency models of transactions.
const (
	StrictSerializable ConsistencyModel = "strict-serializable"
	Serializable       ConsistencyModel = "serializable"
	SnapshotIsolation  ConsistencyModel = "snapshot-isolation"
	ReadCommitted      ConsistencyModel = "read-committed"
)

// isolationClaims lists the isolation models, the strongest first.
func isolationClaims() []Claim {
	return []Claim{
		{
			StrictSerializable, "transactions take effect one at a time, in real-time order",
			"strict serializability",
		},
		{
			"strong-session-serializable",
			"transactions take effect one at a time, and those of a client in their order",
			"strong session serializability",
		},
		{Serializable, "transactions take effect one at a time, in some order", "serializability"},
		{
			"repeatable-read", "serializability, except that a transaction may miss its own writes",
			"repeatable read",
		},
		{
			"strong-snapshot-isolation",
			"snapshot isolation, and a snapshot includes every commit that was acknowledged before",
			"strong snapshot isolation",
		},
		{
			"strong-session-snapshot-isolation",
			"snapshot isolation, and a snapshot includes the client's earlier transactions",
			"strong session snapshot isolation",
		},
		{
			SnapshotIsolation,
			"a transaction reads one snapshot, and no concurrent one writes its keys",
			"snapshot isolation",
		},
		{"strong-read-committed", "read committed, and commits are in real-time order", "strong read committed"},
		{
			"strong-session-read-committed", "read committed, and a client's commits are in order",
			"strong session read committed",
		},
		{ReadCommitted, "transactions read only what others have committed", "read committed"},
		{
			"strong-read-uncommitted", "read uncommitted, and writes are in real-time order",
			"strong read uncommitted",
		},
		{
			"strong-session-read-uncommitted",
			"read uncommitted, and a client's writes are in order",
			"strong session read uncommitted",
		},
		{"read-uncommitted", "the writes of transactions do not interleave", "read uncommitted"},
	}
}

// elleAliases maps Elle's other names for our isolation models, in lower case, to ours. The source
// is canonical-model-names in Elle's src/elle/consistency_model.clj.
var elleAliases = map[string]ConsistencyModel{
	"pl-1": "read-uncommitted", "pl-2": ReadCommitted, "pl-2.99": "repeatable-read",
	"pl-si": SnapshotIsolation, "pl-3": Serializable, "conflict-serializable": Serializable,
	"pl-ss": StrictSerializable, "strong-serializable": StrictSerializable,
	"strong-session-pl-1": "strong-session-read-uncommitted",
	"strong-session-pl-2": "strong-session-read-committed",
	"strong-pl-1":         "strong-read-uncommitted",
	"strong-pl-2":         "strong-read-committed",
}

// unsupportedElleModels lists the models of Elle that no checker here decides, in lower case.
var unsupportedElleModels = []string{
	"1sr", "causal", "causal-cerone", "consistent-view", "cursor-stability",
	"forward-consistent-view", "monotonic-atomic-view", "monotonic-reads",
	"monotonic-snapshot-read", "monotonic-view", "monotonic-writes", "parallel-snapshot-isolation",
	"pl-2+", "pl-2l", "pl-3u", "pl-cs", "pl-fcv", "pl-msr", "pram", "prefix", "read-atomic",
	"read-your-writes", "rola", "sequential", "session-serializable", "update-atomic",
	"update-serializable", "view-serializable", "writes-follow-reads",
}

// A Dependency is a transaction in a cycle, with the reason why it must precede the next one.
type Dependency struct {
	Name  string   `json:"name"`  // "T12" if the transaction's invocation has the index 12
	Steps []string `json:"steps"` // its micro-operations, for display
	Kind  string   `json:"kind"`  // "ww", "wr", "rw", "process" or "realtime"
	Key   string   `json:"key,omitempty"`
	// the positions of the conflicting steps in this transaction and in the next; -1 if there are
	// none, as for "process" and "realtime"
	From int `json:"from"`
	To   int `json:"to"`
}
