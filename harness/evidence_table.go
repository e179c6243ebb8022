package harness

import "time"

// An EvidenceTable shows an anomaly in a few rows: its operations, the faults between them, and
// what each node showed in the end. Package harness/verdict/evidence builds and prints it.
type EvidenceTable struct {
	Owners    []NodeID      `json:"owners,omitempty"`     // of the anomaly's key, if the history has them
	StoredKey string        `json:"stored_key,omitempty"` // that key in the store, if it is unusual
	Rows      []EvidenceRow `json:"rows"`                 // in order of time
	Omitted   int           `json:"omitted,omitempty"`    // operations and faults that have no row
	// set if cartwheel has made the run, and has injected no fault
	WithoutFaults bool `json:"without_faults,omitempty"`
}

// An EvidenceRow is a request, equal reads of several nodes, or the start or the end of a fault.
type EvidenceRow struct {
	Op      int           `json:"op"`              // the index of its invocation, unless it is a fault
	Fault   string        `json:"fault,omitempty"` // the ID of the fault, if it is one
	Start   time.Duration `json:"start"`
	Took    time.Duration `json:"took,omitempty"`    // 0: not known
	Process string        `json:"process,omitempty"` // empty for the harness's own requests
	Nodes   string        `json:"nodes,omitempty"`   // that were asked: "n1 n2", or "all 5"
	What    string        `json:"what"`
	Result  string        `json:"result,omitempty"`
}
