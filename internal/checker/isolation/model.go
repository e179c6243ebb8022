package isolation

import (
	"slices"
	"strings"

	"cartwheel/harness"
)

// Kinds of anomalies. A cycle that needs a real-time edge has the suffix [Realtime].
const (
	G0           = "G0"            // a cycle of ww dependencies
	G1a          = "G1a"           // a read of a write of a failed transaction
	G1b          = "G1b"           // a read of a write that its transaction later replaced
	G1c          = "G1c"           // a cycle of ww and wr dependencies
	GSingle      = "G-single"      // a cycle with one rw dependency
	GNonadjacent = "G-nonadjacent" // a cycle with several, no two of them in a row
	G2Item       = "G2-item"       // a cycle with two in a row
	Realtime     = "-realtime"

	LostUpdate        = "lost-update"            // two transactions read a version and replace it
	Internal          = "internal"               // a read contradicts the transaction's own writes
	NonRepeatable     = "internal-nonrepeatable" // a read contradicts an earlier one
	GarbageRead       = "garbage-read"           // a read of a value that nobody wrote
	DuplicateElements = "duplicate-elements"     // a list has an element twice
	IncompatibleOrder = "incompatible-order"     // no single order of appends explains all reads
)

// A level is a model, by its position in [Models].
type level int

const (
	readCommitted level = iota
	snapshotIsolation
	serializable
	strictSerializable
)

// Models lists the isolation models, the weakest first. Each forbids all that the one before does.
func Models() []harness.Promise {
	return []harness.Promise{
		harness.ReadCommitted, harness.SnapshotIsolation, harness.Serializable,
		harness.StrictSerializable,
	}
}

func (l level) String() string {
	return []string{
		"read committed", "snapshot isolation", "serializability", "strict serializability",
	}[l]
}

// Kinds lists all kinds of anomalies, the worst first.
func Kinds() []string {
	return []string{
		GarbageRead, DuplicateElements, IncompatibleOrder, Internal, G0, G1a, G1b, G1c,
		GSingle, LostUpdate, NonRepeatable, GNonadjacent, G2Item,
		G0 + Realtime, G1c + Realtime, GSingle + Realtime, GNonadjacent + Realtime,
		G2Item + Realtime,
	}
}

// forbiddenFrom returns the weakest model that forbids a kind of anomaly.
func forbiddenFrom(kind string) level {
	switch {
	case strings.HasSuffix(kind, Realtime):
		return strictSerializable
	case kind == G2Item:
		return serializable
	case slices.Contains([]string{GSingle, GNonadjacent, LostUpdate, NonRepeatable}, kind):
		return snapshotIsolation
	}
	return readCommitted
}
