package imported

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/history"
	"cartwheel/internal/checker/property"
)

// normalizeHistory puts the operations in order, and gives them increasing times and our function
// names. It passes each operation to coverage.add, and returns notes on what it changed.
func (o Options) normalizeHistory(
	m checker.Model, l loadedHistory, coverage *readBackCoverage,
) (_ []harness.Op, notes []string, err error) {
	sorted, err := o.sortByTimeIfNeeded(l)
	if err != nil {
		return nil, nil, err
	}
	if sorted != "" {
		notes = append(notes, sorted)
	}

	h := l.ops
	if !m.Unique {
		h = withoutEarlierReplicaReads(h)
	}

	for i := range h {
		if err := translateOp(m, &h[i]); err != nil {
			return nil, nil, err
		}
		coverage.add(&h[i])
	}

	first := 0
	if o.Initial != "" && !isTransactional(m) {
		puts := initialPuts(h, o.Initial)
		h, first = slices.Concat(puts, h), len(puts)
	}

	var clock history.Clock
	var processes history.Processes
	for _, op := range h {
		processes.Next = max(processes.Next, op.Process+1)
	}

	var before time.Duration
	for i := range h {
		tie := sorted != "" && i > first && h[i].Time == before
		before = h[i].Time
		if clock.Set(&h[i]); tie {
			h[i].Time = h[i-1].Time // events with equal times stay concurrent after sorting
		}
		processes.Set(&h[i])
	}
	return h, slices.Concat(notes, o.clockNotes(&clock), processes.Notes()), nil
}

// withoutEarlierReplicaReads keeps only each node's last replica-read of a key. Earlier reads may
// show a replica that had not caught up yet, and tell nothing about what clients could read.
func withoutEarlierReplicaReads(h []harness.Op) []harness.Op {
	last := make(map[readID]int) // the position of the last read's invocation
	for i, op := range h {
		if op.F == harness.ReplicaRead && op.Kind == harness.Invoke {
			last[readID{op.Process, op.Key, op.Node}] = i
		}
	}
	kept := h[:0]
	for i, op := range h {
		if op.F != harness.ReplicaRead || i >= last[readID{op.Process, op.Key, op.Node}] {
			kept = append(kept, op)
		}
	}
	return kept
}

// functionSynonyms maps other tools' function names to ours.
var functionSynonyms = map[string]string{
	"read": harness.Get, "r": harness.Get,
	"write": harness.Put, "w": harness.Put, "set": harness.Put,
	"compare-and-set": harness.CAS, "compare-and-swap": harness.CAS,
	"remove": harness.Delete, "del": harness.Delete,
	"broadcast": harness.Add,
}

// translateOp rewrites an operation in our vocabulary. It returns an error if a client invokes a
// function that the model lacks, because the checkers would ignore that operation and their verdict
// would be meaningless.
func translateOp(m checker.Model, op *harness.Op) error {
	if f, ok := functionSynonyms[op.F]; ok {
		op.F = f
	}
	if (op.F == harness.Add || op.F == harness.Append) && op.Element == "" {
		op.Element, op.Value = op.Value, ""
	}

	if !m.Unique && !isRegister(m) { // null is an empty set or list, or a count of 0
		op.Siblings = slices.DeleteFunc(op.Siblings, func(s harness.Sibling) bool {
			return s.Value == "" || s.Value == "null"
		})
	}
	if op.Process < 0 || op.Kind != harness.Invoke || slices.Contains(m.Functions, op.F) {
		return nil
	}
	return fmt.Errorf("line %d: the model %s has no %.60q, only %s",
		op.Line, m.Name, op.F, strings.Join(m.Functions, ", "))
}

// initialPuts returns a put of the value to every key, to be placed before the history.
func initialPuts(h []harness.Op, value string) (puts []harness.Op) {
	var keys []string
	known := map[string]bool{}
	process := 0
	for _, op := range h {
		process = max(process, op.Process+1)
		if (op.Process >= 0 || op.F == harness.ReplicaRead) && !known[op.Key] {
			known[op.Key] = true
			keys = append(keys, op.Key)
		}
	}

	for i, k := range keys {
		put := harness.Op{
			Index:   h[0].Index - 2*(len(keys)-i),
			Time:    h[0].Time,
			Process: process,
			Kind:    harness.Invoke,
			F:       harness.Put,
			Key:     k,
			Value:   value,
			Phase:   h[0].Phase,
			Action:  property.InitialPutAction,
		}
		done := put
		done.Index, done.Kind = put.Index+1, harness.OK
		puts = append(puts, put, done)
	}
	return puts
}
