package final

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/internal/panics"
)

// A node that hangs costs a whole timeout for each request. So the run asks all such nodes at the
// same time until the time to settle has passed, and then sends them no further requests.

// answersToCancelTimeout is how many answers make up for one timeout, so that rare timeouts never
// add up to a skipped node.
const answersToCancelTimeout = 20

// countAnswerOrTimeout counts a completed final read for [keyReader.timeoutsSinceSettle], and
// reports whether the read has timed out.
func (f *keyReader) countAnswerOrTimeout(done harness.Op, took time.Duration) (timedOut bool) {
	timedOut = nodestate.TimedOut(done, took)
	switch {
	case !timedOut:
		f.node(done.Node).answersNeeded = max(0, f.node(done.Node).answersNeeded-1)
	case f.isPastSettleTime() && !f.hasStuckKey(done.Node):
		cost := answersToCancelTimeout * min(took, f.opts.OpTimeout) / f.opts.OpTimeout // a slow error costs less
		f.node(done.Node).answersNeeded += int(cost)
	}
	return timedOut
}

// timeoutsSinceSettle returns how many reads of a node have timed out since the time to settle has
// passed. Every [answersToCancelTimeout] answers of the node cancel one timeout.
func (f *keyReader) timeoutsSinceSettle(n harness.NodeID) int {
	return (f.node(n).answersNeeded + answersToCancelTimeout - 1) / answersToCancelTimeout
}

func (r *phase) settleDeadline() time.Duration { return r.loadEnd + r.opts.ConvergeLimit }

func (r *phase) isPastSettleTime() bool { return r.opts.Observed && r.Now() >= r.settleDeadline() }

// awaitPossiblyHungNodes waits until each member that is suspected of hanging answers a read. An
// error counts as an answer. The key "except" is not read, unless it is the only key. A member that
// still times out when the time to settle has passed gets no further final reads. failures returns
// how many reads of a member have already failed; 0 means that the member is not suspected.
func (f *keyReader) awaitPossiblyHungNodes(ctx context.Context, except string, failures func(harness.NodeID) int) {
	const keysMax = 1000 // each key that is tried costs a timeout
	keys := selectKeys(f.load.Keys[:min(len(f.load.Keys), keysMax)], func(key string) bool {
		return key != except || len(f.load.Keys) == 1
	})
	for n, failure := range f.probeReads(ctx, keys, "", failures) {
		f.node(n).hangError = failure
	}
}

// diagnoseReadTimeout is called when a final read of a key has timed out on a node. It finds out
// whether whole nodes hang or only that key does, as in a deadlock. In the second case other keys
// are still read, as long as the node answers for them and the time of the final reads allows.
func (f *keyReader) diagnoseReadTimeout(ctx context.Context, n harness.NodeID, key string) {
	if !f.hasStuckKey(n) {
		f.awaitPossiblyHungNodes(ctx, key, func(harness.NodeID) int { return 1 })
		hung := f.probeReads(ctx, []string{key}, key, func(m harness.NodeID) int {
			if f.isDamaged(m) || f.hasStuckKey(m) { // a damaged node may rightly lack any one key
				return 0
			}
			return 1
		})
		if len(hung) == 0 {
			return
		}
		for m, failure := range hung {
			f.node(m).keyHangError = failure
		}
	}

	f.stuckKeys = append(f.stuckKeys, key)
	if time.Duration(len(f.stuckKeys))*f.opts.OpTimeout > 3*f.opts.FinalLimit || !f.readsOtherKey(ctx, n, key) {
		for _, record := range f.allNodes {
			record.hangError = cmp.Or(record.hangError, record.keyHangError)
		}
	}
}

// cyclingReads returns a function that makes the read for each try, cycling through the keys.
func (r *phase) cyclingReads(keys []string) func(try int) harness.Op {
	return func(try int) harness.Op {
		op := harness.Op{F: harness.Get, Key: keys[try%len(keys)]}
		if custom := r.opts.Workload.FinalRead; custom != nil {
			// A panic is ignored here, because readReplica reports it.
			_ = panics.Catch(func() error { op = custom(op.Key); return nil })
		}
		return op
	}
}

// probeReads reads the keys in turn through each suspected member, and returns the last error of each
// member that answers none of these reads. onlyKey is set if other keys are known to be readable.
func (f *keyReader) probeReads(
	ctx context.Context, keys []string, onlyKey string, failures func(harness.NodeID) int,
) map[harness.NodeID]string {
	if !f.opts.Observed || len(keys) == 0 {
		return nil
	}

	return examineConcurrently(f.Members(), func(n harness.NodeID) string {
		if f.isUnresponsive(n) || failures(n) == 0 {
			return ""
		}

		c := f.OpenClient(ctx, n)
		defer c.Close()
		about := nodestate.Probe{Suspicion: nodestate.ReadsHang, OnlyKey: onlyKey, EarlierTimeouts: failures(n)}
		return f.probeForHang(ctx, c, about, f.cyclingReads(keys))
	})
}

// probeForHang sends requests until one does not time out, and then returns "". If the probe confirms
// the hang, it returns the last error.
func (r *phase) probeForHang(
	ctx context.Context, c Client, about nodestate.Probe, request func(try int) harness.Op,
) (failure string) {
	p, stopWatch := r.newProbe(about, r.settleDeadline()), r.WatchOverload(ctx)
	hangs := p.run(ctx, func(try int) {
		if try == 1 {
			r.Note(fmt.Sprintf("waiting for %s, whose requests time out", c.Node()))
		}
		p.send(c, nodestate.Suspect, request(try))
	})

	if wasOverloaded := stopWatch(); hangs {
		r.node(c.Node()).wasOverloaded, failure = wasOverloaded, p.lastAttempt().Done.Error
	}
	return failure
}
