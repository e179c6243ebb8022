package isolation

import (
	"slices"
	"strings"

	"cartwheel/harness"
)

// Kinds of anomalies. A cycle that needs a real-time edge has the suffix [RealtimeSuffix], and one
// that needs the order of a client's transactions has the suffix [ProcessSuffix].
const (
	G0             = "G0"            // a cycle of ww dependencies
	G1a            = "G1a"           // a read of a write of a failed transaction
	G1b            = "G1b"           // a read of a write that its transaction later replaced
	G1c            = "G1c"           // a cycle of ww and wr dependencies
	GSingle        = "G-single"      // a cycle with one rw dependency
	GNonadjacent   = "G-nonadjacent" // a cycle with several rw dependencies, no two of them in a row
	G2Item         = "G2-item"       // a cycle with two rw dependencies in a row
	ProcessSuffix  = "-process"
	RealtimeSuffix = "-realtime"

	LostUpdate        = "lost-update"            // two transactions read a version and replace it
	InternalAnomaly   = "internal"               // a read misses the transaction's earlier writes
	FutureRead        = "future-read"            // a read shows a later write of its transaction
	NonRepeatable     = "internal-nonrepeatable" // two reads in one transaction differ
	GarbageRead       = "garbage-read"           // a read of a value that nobody wrote
	DuplicateElements = "duplicate-elements"     // a list has an element twice
	IncompatibleOrder = "incompatible-order"     // no single order of appends explains all reads
)

// AnomalyKinds lists all kinds of anomalies, the worst first.
func AnomalyKinds() []string {
	kinds := []string{
		GarbageRead, DuplicateElements, IncompatibleOrder, FutureRead, InternalAnomaly, G0, G1a, G1b, G1c,
		GSingle, LostUpdate, NonRepeatable, GNonadjacent, G2Item,
	}
	for _, suffix := range []string{ProcessSuffix, RealtimeSuffix} {
		for _, kind := range []string{G0, G1c, GSingle, GNonadjacent, G2Item} {
			kinds = append(kinds, kind+suffix)
		}
	}
	return kinds
}

// A level says which cycles of dependencies a model forbids. Each level also forbids everything
// that the lower levels forbid.
type level int

const (
	readUncommitted level = iota
	readCommitted
	snapshotIsolation
	serializable
)

// An ordering says which edges a model adds to the dependencies. Each ordering includes the edges
// of the previous ordering.
type ordering int

const (
	anyOrder ordering = iota
	processOrder
	realtimeOrder
)

// suffix returns the suffix of the kinds of cycles that need the ordering.
func (o ordering) suffix() string { return [...]string{"", ProcessSuffix, RealtimeSuffix}[o] }

// A model is an isolation model.
type model struct {
	name      harness.ConsistencyModel
	level     level
	ordering  ordering
	ownWrites bool // a transaction must read its own writes
}

// models follows Elle's src/elle/consistency_model.clj. Without predicate reads, Elle's repeatable
// read differs from serializability only in allowing [InternalAnomaly].
var models = []model{
	{"read-uncommitted", readUncommitted, anyOrder, false},
	{"strong-session-read-uncommitted", readUncommitted, processOrder, false},
	{"strong-read-uncommitted", readUncommitted, realtimeOrder, false},
	{harness.ReadCommitted, readCommitted, anyOrder, false},
	{"strong-session-read-committed", readCommitted, processOrder, false},
	{"strong-read-committed", readCommitted, realtimeOrder, false},
	{harness.SnapshotIsolation, snapshotIsolation, anyOrder, true},
	{"strong-session-snapshot-isolation", snapshotIsolation, processOrder, true},
	{"strong-snapshot-isolation", snapshotIsolation, realtimeOrder, true},
	{"repeatable-read", serializable, anyOrder, false},
	{harness.Serializable, serializable, anyOrder, true},
	{"strong-session-serializable", serializable, processOrder, true},
	{harness.StrictSerializable, serializable, realtimeOrder, true},
}

// Models lists the isolation models. No model comes before a weaker one.
func Models() []harness.ConsistencyModel { return modelNamesAtLeast(readUncommitted) }

// BankModels lists the isolation models that preserve the invariant of [BankChecker].
func BankModels() []harness.ConsistencyModel { return modelNamesAtLeast(snapshotIsolation) }

func modelNamesAtLeast(weakest level) (names []harness.ConsistencyModel) {
	for _, m := range models {
		if m.level >= weakest {
			names = append(names, m.name)
		}
	}
	return names
}

func modelNamed(name harness.ConsistencyModel) (m model, ok bool) {
	i := slices.IndexFunc(models, func(m model) bool { return m.name == name })
	if i < 0 {
		return m, false
	}
	return models[i], true
}

// IsSessionModel reports whether a model is one of the strong session models, which respect the
// order of each client's transactions but not real time.
func IsSessionModel(name harness.ConsistencyModel) bool {
	m, _ := modelNamed(name)
	return m.ordering == processOrder
}

// Title returns the name of an isolation model in a sentence: "strict serializability".
func Title(name harness.ConsistencyModel) string {
	return strings.NewReplacer("-", " ", "serializable", "serializability").Replace(string(name))
}

func (m model) String() string { return Title(m.name) }

// implies reports whether every history that satisfies m also satisfies other.
func (m model) implies(other model) bool {
	return m.level >= other.level && m.ordering >= other.ordering && (m.ownWrites || !other.ownWrites)
}

// forbids reports whether a model forbids a kind of anomaly.
func (m model) forbids(kind string) bool {
	for _, o := range []ordering{processOrder, realtimeOrder} {
		if plain, ok := strings.CutSuffix(kind, o.suffix()); ok {
			return m.ordering >= o && m.forbids(plain)
		}
	}

	switch kind {
	case G0, GarbageRead, DuplicateElements:
		return true
	case InternalAnomaly:
		return m.ownWrites
	case GSingle, GNonadjacent, LostUpdate, NonRepeatable: // the last two imply a G-single cycle
		return m.level >= snapshotIsolation
	case G2Item:
		return m.level >= serializable
	}
	return m.level >= readCommitted
}

// mildestForbiddenCycle returns the mildest kind of cycle that a model forbids.
func (m model) mildestForbiddenCycle() string {
	return [...]string{G0, G1c, GNonadjacent, G2Item}[m.level] + m.ordering.suffix()
}

// A modelSet has one bit for each element of models.
type modelSet uint16

func modelsWhere(matches func(model) bool) (set modelSet) {
	for i, m := range models {
		if matches(m) {
			set |= 1 << i
		}
	}
	return set
}

// modelsForbidding returns the models that forbid a kind of anomaly.
func modelsForbidding(kind string) modelSet {
	return modelsWhere(func(m model) bool { return m.forbids(kind) })
}

func (s modelSet) has(m model) bool { return s&(1<<slices.Index(models, m)) != 0 }
