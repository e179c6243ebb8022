package diskrecord

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"

	"cartwheel/harness"
)

// Function is the function of the history line whose Result is a [Record].
const Function = "disks"

// A Record is what the disks of a run have held.
type Record struct {
	Versions []Version `json:"versions,omitempty"` // each one once; disks refer to them by position
	Changes  []Change  `json:"changes,omitempty"`  // in order
	Sizes    []Size    `json:"sizes,omitempty"`    // at the end of a run with interventions
}

// A Version is a value or a tombstone of a key.
type Version struct {
	Key string `json:"key"`
	harness.Sibling
}

// A Disk is what would have survived a power loss at one moment.
type Disk struct {
	Node     harness.NodeID `json:"node"`
	Layout   uint64         `json:"layout,omitzero"`    // the newest version of the layout that it knows
	Swept    uint64         `json:"swept,omitzero"`     // the newest sweep that it knows to be complete
	Versions []int          `json:"versions,omitempty"` // in its records and its undelivered hints
	Fenced   []int          `json:"fenced,omitempty"`   // the same, if its node is fenced
}

// A Change is one act of a fault or of the operator on one disk.
type Change struct {
	// the operator's answer to a fenced node; empty if a fault has wiped, restored or damaged the
	// disk
	Answer string `json:"answer,omitempty"`
	Before Disk   `json:"before"`
	After  Disk   `json:"after"`
	Others []Disk `json:"others,omitempty"` // the cluster's other disks, whether their nodes run or not
}

// A Size counts the entries in the version vectors of a key, once the cluster is quiescent.
type Size struct {
	Key      string `json:"key"`
	Siblings int    `json:"siblings"`
	Stored   int    `json:"stored"`  // in the largest record on any disk, with the pruned ones
	Nodes    int    `json:"nodes"`   // the node numbers among those entries; each new disk has another
	Context  int    `json:"context"` // in the context of a read
	Session  int    `json:"session"` // in the context of a read whose floor is that context
}

// Decode decodes the Result of a history line.
func Decode(result []byte) (*Record, error) {
	r := new(Record)
	if err := json.Unmarshal(result, r); err != nil {
		return nil, fmt.Errorf("record of the disks: %w", err)
	}

	for _, c := range r.Changes {
		for _, d := range append([]Disk{c.Before, c.After}, c.Others...) {
			for _, v := range slices.Concat(d.Versions, d.Fenced) {
				if v < 0 || v >= len(r.Versions) {
					return nil, fmt.Errorf("record of the disks: %s has the unknown version %d", d.Node, v)
				}
			}
		}
	}
	return r, nil
}

// Encode encodes the record for a history line. Bytes that are not UTF-8 are replaced, as in the
// other lines.
func (r *Record) Encode() []byte {
	result, _ := json.Marshal(r, jsontext.AllowInvalidUTF8(true)) // strings and numbers always marshal
	return result
}

// Lines returns the invocation and the completion with which a history holds an encoded record.
// They name a node, because the line that ends the history is still open, and has none.
func Lines(n harness.NodeID, record []byte) []harness.Op {
	op := harness.Op{Process: harness.FinalProcess, Kind: harness.Invoke, F: Function, Node: n, Phase: harness.Final}

	done := op
	done.Kind, done.Result = harness.OK, record
	return []harness.Op{op, done}
}
