package final

import (
	"context"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/storeerror"
)

// A nodeRecord is what the requests of the phase have shown about a node. Only one goroutine at a
// time changes it.
type nodeRecord struct {
	errors         []string      // of the consecutive failed reads in this round
	readableKey    string        // the last one that a final read has returned
	repeatFailures int           // consecutive failures of repeated reads in this round
	answersNeeded  int           // to cancel its late timeouts, see [keyReader.timeoutsSinceSettle]
	futileRetries  int           // in this round, see [keyReader.sendWithRetries]
	pause          time.Duration // see [phase.slowDownIfThrottled]

	// The errors of the probes that have found all reads to hang, or those of one key.
	hangError, keyHangError string

	wasOverloaded bool // the machine was, while a probe of the node failed
	isExcused     bool // it is damaged, and has refused a read
}

func (r *phase) node(n harness.NodeID) *nodeRecord {
	record, exists := r.nodeRecords.Load(n)
	if !exists {
		record, _ = r.nodeRecords.LoadOrStore(n, new(nodeRecord))
	}
	return record.(*nodeRecord)
}

// allNodes yields the records in any order.
func (r *phase) allNodes(yield func(harness.NodeID, *nodeRecord) bool) {
	r.nodeRecords.Range(func(n, record any) bool { return yield(n.(harness.NodeID), record.(*nodeRecord)) })
}

// isDamaged reports whether a node may be down. The run then continues without it, and checks any
// responses that it does give.
func (r *phase) isDamaged(n harness.NodeID) bool { return r.NodeStates().MayBeDownFromDamage(n) }

func (r *phase) hasStuckKey(n harness.NodeID) bool { return r.node(n).keyHangError != "" }

// isUnresponsive reports whether a node gets no further final reads, see
// [keyReader.awaitPossiblyHungNodes].
func (r *phase) isUnresponsive(n harness.NodeID) bool { return r.node(n).hangError != "" }

// hasUnresponsiveNode reports whether a node that must serve gets no further final reads. No key
// can converge without it.
func (r *phase) hasUnresponsiveNode() bool {
	for n := range r.allNodes {
		if r.isUnresponsive(n) && !r.isDamaged(n) {
			return true
		}
	}
	return false
}

const throttlePauseMin, throttlePauseMax = 50 * time.Millisecond, time.Second

// slowDownIfThrottled pauses if a node has said that it gets too many requests, and for longer if it
// keeps saying so. The final reads would otherwise cause the failures that they report.
func (r *phase) slowDownIfThrottled(ctx context.Context, done harness.Op) {
	record := r.node(done.Node)
	if done.Error == "" || !storeerror.IsThrottled(done.Error) {
		record.pause = 0
		return
	}

	record.pause = min(max(2*record.pause, throttlePauseMin), throttlePauseMax)
	ctxtime.Sleep(ctx, record.pause)
}
