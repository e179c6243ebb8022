package runner

import (
	"context"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/panics"
)

// A node that hangs costs a whole timeout for each request. So the run asks all such nodes at the
// same time until the time to settle has passed, and then sends them no further requests.

// noteLastReadTimeout records whether the latest read of the load through a node has timed out.
// done is the completion of op.
func (s *scheduler) noteLastReadTimeout(op, done harness.Op) {
	switch {
	case op.Changes():
	case nodestate.TimedOut(done, done.Time-op.Time):
		// Count at most one timeout, because earlier timeouts may all have been of the same key.
		s.lastReadTimedOut[op.Node] = 1
	default:
		s.lastReadTimedOut[op.Node] = 0
	}
}

// answersToCancelTimeout is how many answers make up for one timeout, so that rare timeouts never
// add up to a skipped node.
const answersToCancelTimeout = 20

// countAnswerOrTimeout counts a completed final read for [finalReader.timeoutsSinceSettle], and
// reports whether the read has timed out.
func (f *finalReader) countAnswerOrTimeout(done harness.Op, took time.Duration) (timedOut bool) {
	timedOut = nodestate.TimedOut(done, took)
	switch {
	case !timedOut:
		f.answersNeeded[done.Node] = max(0, f.answersNeeded[done.Node]-1)
	case f.isPastSettleTime():
		f.answersNeeded[done.Node] += answersToCancelTimeout
	}
	return timedOut
}

// timeoutsSinceSettle returns how many reads of a node have timed out since the time to settle has
// passed. Every [answersToCancelTimeout] answers of the node cancel one timeout.
func (f *finalReader) timeoutsSinceSettle(n harness.NodeID) int {
	return (f.answersNeeded[n] + answersToCancelTimeout - 1) / answersToCancelTimeout
}

func (r *finalPhase) isPastSettleTime() bool {
	return r.opts.Recovery == Observed && r.now() >= r.loadEnd+r.opts.ConvergeLimit
}

// awaitPossiblyHungNodes waits until each member that is suspected of hanging answers a read. An
// error counts as an answer. The key "except" is not read, unless it is the only key. A member that
// still times out when the time to settle has passed gets no further final reads. failures returns
// how many reads of a member have already failed; 0 means that the member is not suspected.
func (f *finalReader) awaitPossiblyHungNodes(ctx context.Context, except string, failures func(harness.NodeID) int) {
	const keysMax = 1000 // each key that is tried costs a timeout
	keys := selectKeys(f.keys[:min(len(f.keys), keysMax)], func(key string) bool {
		return key != except || len(f.keys) == 1
	})
	maps.Copy(f.unresponsiveNodes, f.awaitReadOfAnyKey(ctx, keys, failures))
}

// stuckKeysMax is how many keys may hang before their nodes get no further final reads. Each such
// key costs a timeout.
const stuckKeysMax = 4

// diagnoseReadTimeout is called when a final read of a key has timed out on a node. It finds out
// whether whole nodes hang or only that key does, as in a deadlock. In the second case other keys
// are still read.
func (f *finalReader) diagnoseReadTimeout(ctx context.Context, n harness.NodeID, key string) {
	if !f.hasStuckKey(n) {
		f.awaitPossiblyHungNodes(ctx, key, func(harness.NodeID) int { return 1 })
		hung := f.awaitReadOfAnyKey(ctx, []string{key}, func(m harness.NodeID) int {
			if f.isDamaged(m) || f.hasStuckKey(m) { // a damaged node may rightly lack any one key
				return 0
			}
			return 1
		})
		if len(hung) == 0 {
			return
		}
		for m, report := range hung {
			report.Key = key
			f.nodesWithStuckKey[m] = report
		}
	}

	f.stuckKeys = append(f.stuckKeys, key)
	if len(f.stuckKeys) >= stuckKeysMax {
		maps.Copy(f.unresponsiveNodes, f.nodesWithStuckKey)
	}
}

func (r *finalPhase) hasStuckKey(n harness.NodeID) bool { return r.nodesWithStuckKey[n].TimesOut != "" }

// awaitReadOfAnyKey reads the keys in turn through each suspected member, and returns a report for
// each member that answers none of these reads.
func (f *finalReader) awaitReadOfAnyKey(
	ctx context.Context, keys []string, failures func(harness.NodeID) int,
) map[harness.NodeID]nodestate.Report {
	if f.opts.Recovery != Observed || len(keys) == 0 {
		return nil
	}
	return examineConcurrently(f.members(), func(n harness.NodeID) nodestate.Report {
		if f.isUnresponsive(n) || failures(n) == 0 {
			return nodestate.Report{}
		}
		w := &worker{run: f.runState, ctx: ctx, node: n}
		defer w.closeClient()
		return f.retryUntilAnswered(w, nodestate.Reads, failures(n), f.cyclingReads(keys))
	})
}

// cyclingReads returns a function that makes the read for each try, cycling through the keys.
func (r *finalPhase) cyclingReads(keys []string) func(try int) harness.Op {
	return func(try int) harness.Op {
		op := harness.Op{F: harness.Get, Key: keys[try%len(keys)]}
		if custom := r.opts.Workload.FinalRead; custom != nil {
			// A panic is ignored here, because readReplica reports it.
			_ = panics.Catch(func() error { op = custom(op.Key); return nil })
		}
		return op
	}
}

// isUnresponsive reports whether a node gets no further final reads, see
// [finalReader.awaitPossiblyHungNodes].
func (r *finalPhase) isUnresponsive(n harness.NodeID) bool {
	return r.unresponsiveNodes[n].TimesOut != ""
}

// hasUnresponsiveNode reports whether a node that must serve gets no further final reads. No key
// can converge without it.
func (r *finalPhase) hasUnresponsiveNode() bool {
	for n := range r.unresponsiveNodes {
		if !r.isDamaged(n) {
			return true
		}
	}
	return false
}

// retryUntilAnswered sends requests to a worker's node until one does not time out, and then
// returns an empty report. It gives up once the time to settle has passed and
// consecutiveFailuresMax requests have timed out, counting the earlier timeouts that the caller
// passes as known.
func (r *finalPhase) retryUntilAnswered(
	w *worker, what string, known int, request func(try int) harness.Op,
) nodestate.Report {
	began := r.now()
	stop := r.measureOverload(w.ctx)
	defer stop()

	for try := 0; ; try++ {
		done, timedOut := w.sendUnrecorded(request(try))
		if !timedOut || w.ctx.Err() != nil {
			return nodestate.Report{}
		}
		if try == 0 {
			r.progress.addNote(fmt.Sprintf("waiting for %s, whose %s time out", w.node, what))
		}
		over := r.isPastSettleTime() || r.recoveries.givenUp.Load()
		if over && known+try+1 >= consecutiveFailuresMax {
			return nodestate.Report{
				TimesOut: what, Error: done.Error, ErrorKind: done.ErrorKind,
				Overloaded: stop().severeDuration() > (r.now()-began)/2,
			}
		}
	}
}

// sendUnrecorded sends a request that the history does not record.
func (w *worker) sendUnrecorded(op harness.Op) (done harness.Op, timedOut bool) {
	if w.needsClientStart() { // start the client first, so that its startup does not count as latency
		w.startClient(w.ctx)
	}
	op.Node = w.node
	sent := w.run.now()
	done = w.execute(op).op
	timedOut = nodestate.TimedOut(done, w.run.now()-sent)
	if done.Kind != harness.OK {
		w.closeClient()
	}
	return done, timedOut
}

// isListening reports whether a node accepts connections at the address that clients use. If the
// run cannot see processes, this distinguishes a process that hangs from a machine that is gone.
func (r *finalPhase) isListening(ctx context.Context, n harness.NodeID) bool {
	dialer := net.Dialer{Timeout: r.opts.OpTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", r.opts.Cluster.Address(n))
	return err == nil && conn.Close() == nil
}

// threadDumpTimeout is how long a dump of a node's threads may take.
const threadDumpTimeout = 20 * time.Second

// saveThreadDump saves a dump of a node's threads, and returns its path in the run's folder, or "".
// It takes no dump if the cluster is to keep running, because a Go program exits after its dump.
func (r *finalPhase) saveThreadDump(ctx context.Context, n harness.NodeID) string {
	m := r.monitor.Load()
	if m == nil || m.Threads == nil || r.recording.Dir == "" || r.opts.Keep {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, threadDumpTimeout)
	defer cancel()

	path := filepath.Join(logsDir, sanitizeFileName(string(n))+".threads.txt")
	dump, err := m.DumpThreads(ctx, n)
	if err == nil {
		err = saveFile(filepath.Join(r.recording.Dir, path), []byte(dump))
	}
	if err != nil {
		r.progress.addNote(fmt.Sprintf("no dump of the threads of %s: %v", n, err))
		return ""
	}
	return path
}
