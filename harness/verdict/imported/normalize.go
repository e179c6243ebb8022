package imported

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
)

// A normalizer gives the lines of a history our vocabulary, increasing times, and a new process
// after each indeterminate operation.
type normalizer struct {
	options      Options
	model        checker.Model
	survey       *survey
	hasRegisters bool
	isSorted     bool // lines with equal times are then concurrent

	out       *batch.Builder
	coverage  *readBackCoverage
	clock     history.Clock
	processes history.Processes
	lines     int
	nulls     int // successful operations on registers that had a null value

	lastRecordedTime, lastTime time.Duration // of the previous line, before and after the clock has set it
}

func (c *Checker) newNormalizer(s *survey, isSorted bool, out *batch.Builder) *normalizer {
	m := c.modelFor(s)
	return &normalizer{
		options: c.Options, model: m, survey: s, hasRegisters: isPlainRegister(m), isSorted: isSorted,
		out: out, coverage: c.newReadBackCoverage(m), processes: history.Processes{Next: s.nextProcess},
	}
}

// add normalizes the next line, and passes it on.
func (n *normalizer) add(op *harness.Op) error {
	position := n.lines
	if n.lines++; position == 0 && n.survey.keys != nil {
		n.addInitialPuts(op)
	}

	// A replica-read before a node's last one may show a replica that had not caught up yet, and tells
	// nothing about what clients could read.
	if op.F == harness.ReplicaRead && !n.model.Unique &&
		position < n.survey.lastReplicaReads[readID{op.Process, op.Key, op.Node}] {
		return nil
	}

	if err := n.translate(op); err != nil {
		return err
	}
	n.coverage.add(op)

	isTie := n.isSorted && position > 0 && op.Time == n.lastRecordedTime
	n.lastRecordedTime = op.Time
	if n.clock.Set(op); isTie {
		op.Time = n.lastTime
	}
	n.lastTime = op.Time

	n.processes.Set(op)
	n.out.Add(op)
	return nil
}

// notes describes what was changed. Call it after the last line.
func (n *normalizer) notes() []string {
	notes := slices.Concat(n.options.clockNotes(&n.clock), n.processes.Notes())
	if n.nulls > 0 {
		notes = append(notes, fmt.Sprintf("warning: %s no value or null, which counts as a missing key",
			story.Count(n.nulls, "operation has", "operations have")))
	}
	return notes
}

// canonicalFunction returns our name for another tool's function.
func canonicalFunction(f string) string {
	switch f {
	case "read", "r":
		return harness.Get
	case "write", "w", "set":
		return harness.Put
	case "compare-and-set", "compare-and-swap":
		return harness.CAS
	case "remove", "del":
		return harness.Delete
	case "broadcast":
		return harness.Add
	}
	return f
}

// translate rewrites an operation in our vocabulary. It returns an error if a client invokes a
// function that the model lacks, because the checkers would ignore that operation and their verdict
// would be meaningless.
func (n *normalizer) translate(op *harness.Op) error {
	op.F = canonicalFunction(op.F)
	if (op.F == harness.Add || op.F == harness.Append) && op.Element == "" {
		op.Element, op.Value = op.Value, ""
	}

	switch {
	case n.hasRegisters:
		if n.survey.hasAppends { // text is appended to the empty string, with which each key begins
			unquoteEmptyStrings(op)
		}
		if translateNulls(op) && op.Kind == harness.OK {
			n.nulls++
		}
	case !n.model.Unique: // null is an empty set or list, or a count of 0
		op.Siblings = slices.DeleteFunc(op.Siblings, func(s harness.Sibling) bool {
			return s.Value == "" || s.Value == "null"
		})
	}

	if op.Process < 0 || op.Kind != harness.Invoke || slices.Contains(n.model.Functions, op.F) {
		return nil
	}
	return fmt.Errorf("the model %s has no %.60q, only %s", n.model.Name, op.F, strings.Join(n.model.Functions, ", "))
}

// addInitialPuts writes the initial value to every key, before the first line of the history.
func (n *normalizer) addInitialPuts(first *harness.Op) {
	byFirstUse := func(a, b string) int { return cmp.Compare(n.survey.keys[a], n.survey.keys[b]) }
	keys := slices.SortedFunc(maps.Keys(n.survey.keys), byFirstUse)

	put := harness.Op{
		Index: first.Index - 2*len(keys), Process: n.processes.Next, Phase: first.Phase,
		F: harness.Put, Action: property.InitialPutAction, Value: n.options.Initial,
	}
	if n.survey.hasAppends {
		unquoteEmptyStrings(&put)
	}
	n.processes.Next++

	for _, key := range keys {
		for _, kind := range []harness.Kind{harness.Invoke, harness.OK} {
			put.Key, put.Kind, put.Time = key, kind, first.Time
			n.clock.Set(&put)
			n.out.Add(&put)
			put.Index++
		}
	}
}
