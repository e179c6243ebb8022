package runner

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/doubt"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/checker/property"
)

const (
	// rereadPause is the shortest pause between two rounds of final reads.
	rereadPause = 500 * time.Millisecond
	// consecutiveFailuresMax is how many consecutive final reads a third-party node may fail before
	// it is skipped for the rest of the round. Each failure may take a whole timeout.
	consecutiveFailuresMax = 3
)

// finalReader reads keys on their replicas, in rounds.
type finalReader struct {
	*finalPhase
	reader         harness.ReplicaReader
	roundFirstLine int                         // the index of the first line of the current round
	errorsByNode   map[harness.NodeID][]string // each node's consecutive errors in this round
	answersNeeded  map[harness.NodeID]int      // answers needed to cancel a node's late timeouts
	answers        *roundAnswers               // of this round
	rand           *rand.Rand                  // orders repeated reads
	rounds         int                         // so far
	copyRounds     int                         // calls of [finalReader.readCopies]
	// clients for the workload's own final reads
	workers map[harness.NodeID]*worker

	stuckKeys        []string      // whose reads hang, see [finalReader.diagnoseReadTimeout]
	lostKeys         int           // how many keys are no longer read, see [finalReader.withoutHopelessKeys]
	unconverged      int           // keys that had not converged after the last round
	unconvergedSince time.Duration // when that number last changed

	prefetched map[keyOnNode]finalReadResult // see [finalReader.readAhead]

	heldInvocation harness.Op       // held back until a damaged node's read succeeds
	excusedNodes   []harness.NodeID // damaged nodes that have refused a read
}

// finalReadsTimeLimit is how long all final reads may take.
func (r *runState) finalReadsTimeLimit() time.Duration {
	if r.opts.Recovery == Reported {
		return r.opts.FinalLimit
	}
	limit := 4*r.opts.FinalLimit + r.opts.ConvergeLimit + r.opts.EqualLimit + 2*r.extraTimeForKeys() +
		convergenceTrendWaitMin
	if r.opts.Workload.CrashReads { // the local copies are read first
		limit *= 2
	}
	return limit
}

// extraTimeForKeys is the further time for the final reads of a third-party store's keys, if there
// are many.
func (r *runState) extraTimeForKeys() time.Duration {
	if n := r.keyCount.Load(); r.opts.Recovery == Observed && n >= readAheadKeys {
		return time.Duration(n) * finalTimeoutPerOp
	}
	return 0
}

// readUntilConverged reads every key on every replica, and rereads keys until they have converged
// or the deadline has passed. It returns a [harness.Flaw] if keys were still converging at the
// deadline. It returns only journal errors.
func (r *finalPhase) readUntilConverged(ctx context.Context, reader harness.ReplicaReader) ([]harness.Flaw, error) {
	ctx, cancel := context.WithTimeout(ctx, r.finalReadsTimeLimit())
	defer cancel()

	f := &finalReader{
		finalPhase: r, reader: reader, rand: Stream(r.opts.Seed, "final reads"),
		workers: make(map[harness.NodeID]*worker), answersNeeded: make(map[harness.NodeID]int),
	}
	defer func() {
		for _, w := range f.workers {
			w.closeClient()
		}
		r.closeCopyReaders()
	}()

	deadline := r.now() + r.opts.EqualLimit
	if r.opts.Recovery == Observed {
		deadline = r.loadEnd + r.opts.ConvergeLimit
	}

	f.awaitPossiblyHungNodes(ctx, "", func(n harness.NodeID) int { return r.lastReadTimedOut[n] })
	copiesLeft, copiesProgressing, err := f.awaitCopiesConverged(ctx, deadline)
	if err != nil {
		return nil, err
	}

	left, progressing, err := f.awaitValuesConverged(ctx, deadline)
	if err == nil && left+f.lostKeys == 0 && r.now() < deadline && f.mayRegress() {
		r.progress.addUndroppableNote(func(p *Progress) {
			p.Note = "all keys have converged; reading them again when --settle has passed"
			p.Waits = deadline - r.now()
		})
		if r.sleepUntil(ctx, deadline, nil) {
			left, progressing, err = f.awaitValuesConverged(ctx, deadline)
		}
	}

	if copiesProgressing {
		left, progressing = max(left, copiesLeft), true
	}
	if err == nil && !progressing && r.hadScans {
		left, progressing, err = f.listUntilConverged(ctx, deadline)
	}
	if !progressing || r.opts.Recovery == Reported {
		return nil, err
	}

	kind, what := doubt.StillConverging, fmt.Sprintf("keys were still converging after %v, with %d left: "+
		"raise --settle to wait longer", (r.now()-r.loadEnd).Round(time.Second), left)
	if r.recoveries.givenUp.Load() {
		kind, what = doubt.NotServing, "the run did not wait for keys to converge, because a node does not run"
	} else if r.hasUnresponsiveNode() {
		kind, what = doubt.NotServing, "keys could not converge, because a node does not answer"
	}

	r.recordProblem(kind, "%s", what)
	return []harness.Flaw{{Kind: harness.Unfinished, Count: 1, What: what}}, err
}

// mayRegress reports whether converged keys may still change. An eventually consistent store may
// deliver writes late after a fault, and without [harness.Quiescer] we cannot tell when it has
// finished. The result is false for write-once keys in a [Series], because later runs read a sample
// of these keys again anyway.
func (f *finalReader) mayRegress() bool {
	_, asked := f.opts.Target.(harness.Quiescer)
	return !asked && f.opts.Recovery == Observed && f.opts.Workload.Unsettled != nil &&
		len(f.recording.Plan.Schedule) > 0 && (!f.opts.Workload.WriteOnce || f.opts.Series == nil)
}

// awaitValuesConverged is [finalReader.rereadUntilConverged] for the values of all keys.
func (f *finalReader) awaitValuesConverged(
	ctx context.Context, deadline time.Duration,
) (left int, progressing bool, err error) {
	keys, progressing, err := f.rereadUntilConverged(ctx, deadline, f.keys, convergenceCheck{
		readRound: f.readRound, repeat: f.repeatAndCheckReads, stillWait: f.withoutHopelessKeys,
	})
	if err == nil && !progressing && f.opts.Recovery == Observed {
		_, err = f.collectAllAnswers(ctx, keys)
	}
	return len(keys), progressing, err
}

func (f *finalReader) recordUnreadKeys(count int) {
	f.recordProblem(doubt.NotServing,
		"%d keys were not read on their replicas within %v", count, f.finalReadsTimeLimit())
}

// readRound reads keys on all their replicas, and returns those that have not converged.
func (f *finalReader) readRound(ctx context.Context, keys []string) (left []string, err error) {
	if f.unconverged > 0 && f.opts.Recovery == Observed {
		if err := f.triggerReadRepair(ctx, keys); err != nil {
			return nil, err
		}
	}

	f.roundFirstLine, f.answers = f.journal.Len(), newRoundAnswers()
	f.errorsByNode = make(map[harness.NodeID][]string)
	f.prefetched = nil
	f.rounds++
	switch {
	case f.rounds > 1 && f.opts.Workload.LocalReads:
		f.readCopies(ctx, keys)
	case f.rounds == 2 && f.copyRounds > 0 && len(keys) < len(f.keys): // to explain what is wrong
		f.readCopies(ctx, keys[:min(len(keys), diagnosticCopyKeysMax)])
	}

	for i, key := range keys {
		if ctx.Err() != nil {
			f.recordUnreadKeys(len(keys) - i)
			return slices.Clone(keys), nil
		}
		if i%readAheadKeys == 0 && len(keys) >= readAheadKeys {
			f.readAhead(ctx, keys[i:min(i+readAheadKeys, len(keys))])
		}
		replicasAgree, err := f.readAndCompareReplicas(ctx, key)
		if err != nil {
			return nil, err
		}
		if !replicasAgree {
			left = append(left, key)
		}
	}

	if f.opts.Workload.Unsettled != nil {
		return f.unconvergedKeys(ctx, keys)
	}
	return left, nil
}

// withoutHopelessKeys removes the keys whose reads hang, and those whose violation is certain, see
// [property.CertainlyLostKeys]. No key counts as lost until the number of unconverged keys has
// stopped changing, so that a late write is not reported as a lost one.
func (f *finalReader) withoutHopelessKeys(ctx context.Context, keys []string) ([]string, error) {
	keys = withoutKeys(keys, f.stuckKeys)
	if len(keys) != f.unconverged {
		f.unconverged, f.unconvergedSince = len(keys), f.now()
	}

	w := f.opts.Workload
	checksRecency := w.Rereads && w.Terms.Promise.HasQuorum()
	if !checksRecency || len(keys) == 0 || f.now() < f.unconvergedSince+convergenceTrendWaitMin ||
		f.isPastSettleTime() {
		return keys, nil
	}

	h, err := f.historyOfKeys(keys)
	if err != nil {
		return nil, err
	}

	lacksWrite := property.CertainlyLostKeys(ctx, w.Terms, h)
	lost := selectKeys(keys, func(key string) bool { return lacksWrite[key] })
	unsteady, err := f.collectAllAnswers(ctx, lost)
	if err != nil {
		return nil, err
	}

	lost = withoutKeys(lost, unsteady)
	if len(lost) > 0 && f.lostKeys == 0 {
		for _, kind := range []harness.Kind{harness.Invoke, harness.OK} {
			f.appendNemesisLine(harness.Op{
				Process: harness.FinalProcess,
				Kind:    kind,
				F:       property.StopWaitingOp,
				Phase:   harness.Final,
				// Name a node, so that these lines are not paired with the invocation of EndOp,
				// which has no node and is still open.
				Node: f.nodes[0],
			})
		}
	}

	f.lostKeys += len(lost)
	return withoutKeys(keys, lost), h.Err()
}

// readAndCompareReplicas reads a key on all its replicas. It reports whether no reread is needed:
// the replicas are equal, or the store has reported quiescence.
func (f *finalReader) readAndCompareReplicas(ctx context.Context, key string) (replicasAgree bool, err error) {
	distinctAnswers, failed := 0, false
	for _, n := range f.sortDamagedLast(f.replicasOf(ctx, key)) {
		op, err := f.readReplica(ctx, n, key)
		if err != nil {
			return false, err
		}
		if op.Kind != harness.OK && f.isDamaged(n) {
			continue
		}
		if op.Kind != harness.OK {
			failed = true
		} else if f.answers.add(key, op.CopyState()) {
			distinctAnswers++
		}
	}

	if distinctAnswers == 0 {
		f.answers.failedKeys[key] = true
	}
	return !failed && (distinctAnswers <= 1 || f.quiescent), nil
}

// replicasOf returns the nodes through which a key is read. If they are not known, it records that
// as a problem of the run.
func (f *finalReader) replicasOf(ctx context.Context, key string) (nodes []harness.NodeID) {
	if err := catchPanic(func() (err error) {
		attempt, cancel := context.WithTimeout(ctx, f.opts.OpTimeout)
		defer cancel()
		nodes, err = f.reader.Replicas(attempt, f.opts.Cluster, key)
		if err == nil && len(nodes) == 0 {
			err = errors.New("no node holds it")
		}
		return err
	}); err != nil {
		f.recordProblem(doubt.Other, "replicas of key %q are not known: %v", key, err)
		return nil
	}
	return nodes
}

// newFinalRead returns the invocation of a final read, and the workload's own operation for it, if
// the workload has one.
func (f *finalReader) newFinalRead(n harness.NodeID, key string) (op, custom harness.Op, err error) {
	op = harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.ReplicaRead,
		Key: key, Node: n, Phase: harness.Final,
	}

	if read := f.opts.Workload.FinalRead; read != nil {
		if err := catchPanic(func() error { custom = read(key); return nil }); err != nil {
			return op, custom, fmt.Errorf("workload %s: %w", f.opts.Workload.Name, err)
		}
		op.Action, op.Keys, op.Args = custom.F, custom.Keys, custom.Args
	}
	return op, custom, nil
}

// sendFinalRead takes the results of [finalReader.newFinalRead], and returns the completion.
func (f *finalReader) sendFinalRead(ctx context.Context, op, custom harness.Op) harness.Op {
	if f.opts.Workload.FinalRead != nil {
		done := f.invoke(ctx, op.Node, custom)
		op.Kind, op.Error = done.Kind, done.Error
		op.Siblings, op.Result = done.Siblings, done.Result
		return op
	}

	got, ok := f.prefetched[keyOnNode{op.Key, op.Node}]
	if !ok {
		got = f.readThroughNode(ctx, f.reader, op.Node, op.Key)
	}
	op.Siblings, op.Token, op.State, op.Meta = got.Siblings, got.Token, got.State, got.Meta
	return harness.Complete(op, got.err)
}

func (f *finalReader) readReplica(ctx context.Context, n harness.NodeID, key string) (harness.Op, error) {
	op, custom, err := f.newFinalRead(n, key)
	if err != nil {
		return op, err
	}

	if _, err := f.record(op); err != nil {
		return op, err
	}
	if err := f.skipReason(n, key, f.errorsByNode[n]); err != nil && f.opts.Recovery == Observed {
		return f.record(harness.Complete(op, err))
	}

	sent := f.now()
	op = f.sendFinalRead(ctx, op, custom)
	if op.Kind == harness.OK {
		delete(f.errorsByNode, n)
	} else {
		f.errorsByNode[n] = append(f.errorsByNode[n], op.Error)
	}

	timedOut := f.countAnswerOrTimeout(op, f.now()-sent)
	op, err = f.record(op)
	if timedOut && (len(f.errorsByNode[n]) == 1 || f.hasStuckKey(n)) {
		f.diagnoseReadTimeout(ctx, n, key)
		if f.hasStuckKey(n) { // the failure is the key's, and is no reason to skip the node
			delete(f.errorsByNode, n)
		}
	}
	return op, err
}

// skipReason returns the error of a final read that is not worth sending, given the node's latest
// errors in a row. Otherwise it returns nil.
func (f *finalReader) skipReason(n harness.NodeID, key string, errs []string) error {
	const format = nodestate.NotSentPrefix + " %d failures: %s"
	switch {
	case f.isUnresponsive(n):
		return fmt.Errorf(format, consecutiveFailuresMax, f.unresponsiveNodes[n].Error)
	case f.hasStuckKey(n) && slices.Contains(f.stuckKeys, key):
		return fmt.Errorf(format, consecutiveFailuresMax, f.nodesWithStuckKey[n].Error)
	case f.timeoutsSinceSettle(n) > consecutiveFailuresMax:
		return fmt.Errorf(format, f.timeoutsSinceSettle(n), nodestate.FrequentTimeoutsSuffix)
	case len(errs) >= consecutiveFailuresMax:
		return fmt.Errorf(format, len(errs), errs[len(errs)-1])
	}
	return nil
}

// invoke does an operation of the workload through a node, and returns its completion.
func (f *finalReader) invoke(ctx context.Context, n harness.NodeID, op harness.Op) harness.Op {
	w := f.workers[n]
	if w == nil {
		w = &worker{run: f.runState, ctx: ctx, node: n}
		f.workers[n] = w
	}

	op.Node = n
	out := w.execute(op)
	if out.problem != "" {
		f.recordProblem(doubt.Other, "%s", out.problem)
	}
	if out.op.Kind != harness.OK {
		w.closeClient()
	}
	return out.op
}

// record writes a line of a final read.
func (f *finalReader) record(op harness.Op) (harness.Op, error) {
	if f.isDamaged(op.Node) {
		return f.recordIfSucceeded(op)
	}
	return f.journal.Append(op)
}
