package main

import (
	"encoding/json"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker"
)

// A readBack finds out, line by line, whether a history tests its writes at all. Every store
// passes a check of a history in which no read could have missed a write.
type readBack struct {
	model   checker.Model
	initial string // of registers; reading it says nothing about a write

	keys  map[string]*keyWrites
	open  map[reader]int // reads under way: the writes that were acknowledged when they began
	reads int            // successful ones
	shown bool           // a read returned something that was written
}

type keyWrites struct {
	attempted bool
	acked     int
	covered   int // acknowledged before a successful read began
}

// A reader does one read at a time. The final phase reads several replicas at once.
type reader struct {
	process int
	key     string
	node    harness.NodeID
}

func (o modelCheck) newReadBack(m checker.Model) *readBack {
	return &readBack{
		model: m, initial: o.initial, keys: map[string]*keyWrites{}, open: map[reader]int{},
	}
}

// add takes the next line.
func (b *readBack) add(op harness.Op) {
	reads := op.F == harness.Get || op.F == harness.CAS
	if op.Process < 0 {
		if reads = op.F == harness.ReplicaRead && b.model.Name != "2-atomic-register"; !reads {
			return
		}
	}
	k := b.keys[op.Key]
	if k == nil {
		k = new(keyWrites)
		b.keys[op.Key] = k
	}
	if r := (reader{op.Process, op.Key, op.Node}); reads && op.Kind == harness.Invoke {
		b.open[r] = k.acked
	} else if reads {
		// A compare-and-set that fails without an error has seen another value.
		if op.Kind == harness.OK || op.F == harness.CAS && op.Kind == harness.Fail && op.Error == "" {
			b.reads++
			k.covered = max(k.covered, b.open[r])
			b.shown = b.shown || k.attempted && b.showsWrite(op)
		}
		delete(b.open, r)
	}
	if op.Changes() {
		k.attempted = true
		if op.Kind == harness.OK {
			k.acked++
		}
	}
}

// showsWrite reports whether a read returned something other than the state before all writes.
func (b *readBack) showsWrite(op harness.Op) bool {
	if op.F == harness.CAS {
		return op.Kind == harness.OK && op.Element != b.initial
	}
	return slices.ContainsFunc(op.Siblings, func(s harness.Sibling) bool {
		var collection struct{ Items []string }
		switch {
		case s.Tombstone:
			return false
		case b.model.Unique || isRegister(b.model):
			return s.Value != b.initial
		case json.Unmarshal([]byte(s.Value), &collection) == nil:
			return len(collection.Items) > 0
		}
		return s.Value != "0"
	})
}

// apply makes a valid result unknown if no write was tested. Where every write leaves a trace, as
// in a set, it notes how many were not.
func (b *readBack) apply(res *harness.Result) {
	if res.Verdict != harness.Valid {
		return
	}
	acked, covered := 0, 0
	for _, k := range b.keys {
		acked, covered = acked+k.acked, covered+k.covered
	}
	why := "no successful read of a key began after an acknowledged write to it"
	switch {
	case covered > 0 || b.shown:
		if covered < acked && !b.model.Unique && !isRegister(b.model) {
			res.Reasons = append(res.Reasons, fmt.Sprintf("%d of %d acknowledged writes have no "+
				"successful read after them, so their loss would not show", acked-covered, acked))
		}
		return
	case acked == 0:
		why = "no write succeeded"
	case b.reads == 0:
		why = "no read succeeded"
	}
	res.Verdict = harness.Unknown
	res.Reasons[0] = "nothing that was written was ever read back or looked for: " + why
}
