package imported

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict"
)

// A readBackCoverage finds out, line by line, whether a history tests its writes at all. Every
// store passes a check of a history in which no read could have missed a write.
type readBackCoverage struct {
	model   checker.Model
	initial string // the initial value of registers; reading it does not test a write

	keys      map[string]*keyWrites
	openReads []openRead // in invocation order
	reads     int        // successful reads
	sawWrite  bool       // a read returned something that was written

	unreadReplicas map[readID]bool // those whose last replica-read has not succeeded
}

type keyWrites struct {
	attempted       bool
	acked           int
	ackedBeforeRead int // writes that were acknowledged before a successful read began
}

type openRead struct {
	readID
	ackedBefore int // the key's acknowledged writes when the read began
}

// A readID identifies an open read. The process alone does not, because the final phase reads
// several keys and replicas at once.
type readID struct {
	process int
	key     string
	node    harness.NodeID
}

func (o Options) newReadBackCoverage(m checker.Model) *readBackCoverage {
	return &readBackCoverage{
		model: m, initial: o.Initial, keys: map[string]*keyWrites{},
		unreadReplicas: map[readID]bool{},
	}
}

// add records the next line of the history.
func (b *readBackCoverage) add(op *harness.Op) {
	reads := op.F == harness.Get || op.F == harness.CAS
	if op.Process < 0 {
		if reads = op.F == harness.ReplicaRead; !reads {
			return
		}

		if id := (readID{op.Process, op.Key, op.Node}); op.Kind == harness.OK {
			delete(b.unreadReplicas, id)
		} else {
			b.unreadReplicas[id] = true
		}
	}

	k := b.keys[op.Key]
	if k == nil {
		k = new(keyWrites)
		b.keys[op.Key] = k
	}

	if id := (readID{op.Process, op.Key, op.Node}); reads && op.Kind == harness.Invoke {
		b.openReads = append(b.openReads, openRead{id, k.acked})
	} else if reads {
		ackedBefore := b.closeRead(id)

		// A compare-and-set that fails without an error has seen another value.
		if op.Kind == harness.OK || op.F == harness.CAS && op.Kind == harness.Fail && op.Error == "" {
			b.reads++
			k.ackedBeforeRead = max(k.ackedBeforeRead, ackedBefore)
			b.sawWrite = b.sawWrite || k.attempted && b.showsWrite(op)
		}
	}

	if op.F != harness.Get && op.Changes() && !b.isNoOpWrite(op, k) {
		k.attempted = true
		if op.Kind == harness.OK {
			k.acked++
		}
	}
}

// closeRead returns the writes that had been acknowledged when an open read began.
func (b *readBackCoverage) closeRead(id readID) int {
	for i, r := range slices.Backward(b.openReads) {
		if r.readID == id {
			b.openReads = slices.Delete(b.openReads, i, i+1)
			return r.ackedBefore
		}
	}
	return 0
}

// isNoOpWrite reports whether a write leaves its key as it is, so that no read can miss it.
func (b *readBackCoverage) isNoOpWrite(op *harness.Op, k *keyWrites) bool {
	switch {
	case op.F == harness.Add:
		return strings.HasSuffix(b.model.Name, "counter") && op.Element == "0"
	case k.attempted || op.F == harness.Append:
		return false
	case op.F == harness.Delete:
		return b.initial == ""
	}
	return isRegister(b.model) && op.Value == b.initial
}

// showsWrite reports whether a read returned something other than the state before all writes.
func (b *readBackCoverage) showsWrite(op *harness.Op) bool {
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

// qualifyValidResult adds to a valid result which losses of writes the check could not have seen.
func (b *readBackCoverage) qualifyValidResult(res *harness.Result) {
	if res.Verdict == harness.Valid {
		b.warnOfUnreadReplicas(res)
		b.downgradeIfUntested(res)
	}
}

// warnOfUnreadReplicas notes the final reads that have failed.
func (b *readBackCoverage) warnOfUnreadReplicas(res *harness.Result) {
	if n := len(b.unreadReplicas); n > 0 {
		res.Reasons = append(res.Reasons, fmt.Sprintf("warning: the last read of %s did not succeed, "+
			"so a loss there would not show", story.Count(n, "replica", "replicas")))
	}
}

// downgradeIfUntested makes a result unknown if no write was tested. For sets, lists and counters,
// where every write remains visible, it also notes how many writes had no read after them.
func (b *readBackCoverage) downgradeIfUntested(res *harness.Result) {
	acked, covered := 0, 0
	for _, k := range b.keys {
		acked, covered = acked+k.acked, covered+k.ackedBeforeRead
	}

	why := "no successful read of a key began after an acknowledged write to it"
	switch {
	case covered > 0 || b.sawWrite:
		if covered < acked && !b.model.Unique && !isRegister(b.model) {
			res.Reasons = append(res.Reasons, fmt.Sprintf("%d of %d acknowledged writes have no "+
				"successful read after them, so their loss would not show", acked-covered, acked))
		}
		return
	case acked == 0:
		why = "no write succeeded in changing a value"
	case b.reads == 0:
		why = "no read succeeded"
	}

	res.Reasons[0] = "the history tests no write: " + why
	res.AllDoubts = []harness.Doubt{{Kind: doubt.Other, Text: res.Reasons[0]}}
	res.Verdict = verdict.Of(*res)
}
