package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/ctxtime"
)

const (
	// rereadPause is the shortest pause between two rounds of final reads.
	rereadPause = 500 * time.Millisecond
	// consecutiveFailuresMax is how many consecutive final reads a third-party node may fail before
	// it is skipped for the rest of the round. Each failure may take a whole timeout.
	consecutiveFailuresMax = 3
	// convergenceTrendWaitMin is the shortest wait that can show that keys are still converging.
	convergenceTrendWaitMin = 5 * time.Second
)

// finalReader reads keys on their replicas, in rounds.
type finalReader struct {
	*finalPhase
	reader         harness.ReplicaReader
	roundFirstLine int                         // the index of the first line of the current round
	errorsByNode   map[harness.NodeID][]string // each node's consecutive errors in this round
	answersNeeded  map[harness.NodeID]int      // answers needed to cancel a node's late timeouts
	rounds         int                         // so far
	copyRounds     int                         // calls of [finalReader.readCopies]
	// clients for the workload's own final reads
	workers map[harness.NodeID]*worker

	stuckKeys        []string      // whose reads hang, see [finalReader.diagnoseReadTimeout]
	lostKeys         int           // how many keys are no longer read, see [finalReader.withoutLostKeys]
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
	limit := 2*r.opts.FinalLimit + r.opts.ConvergeLimit + r.opts.EqualLimit + r.extraTimeForKeys() +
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
		finalPhase: r, reader: reader,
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

	left, progressing, err := f.rereadUntilConverged(ctx, deadline, f.readRound)
	if err == nil && left+f.lostKeys == 0 && r.now() < deadline && f.mayRegress() {
		r.progress.addUndroppableNote(func(p *Progress) {
			p.Note = "all keys have converged; reading them again when --settle has passed"
			p.Waits = deadline - r.now()
		})
		if r.sleepUntil(ctx, deadline, nil) {
			left, progressing, err = f.rereadUntilConverged(ctx, deadline, f.readRound)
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

	what := fmt.Sprintf("keys were still converging after %v, with %d left: "+
		"raise --settle to wait longer", (r.now() - r.loadEnd).Round(time.Second), left)
	if r.recoveries.givenUp.Load() {
		what = "the run did not wait for keys to converge, because a node does not run"
	} else if r.hasUnresponsiveNode() {
		what = "keys could not converge, because a node does not answer"
	}

	r.recordProblem("%s", what)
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

// rereadUntilConverged reads all keys, and then those that have not converged, until none is left
// or the deadline has passed. It returns how many are left, and whether that number still fell in
// the last third of the wait. read must not change its argument.
func (f *finalReader) rereadUntilConverged(
	ctx context.Context,
	deadline time.Duration,
	read func(ctx context.Context, keys []string) (left []string, err error),
) (left int, progressing bool, err error) {
	keys := f.keys

	// first is when the first round ended. progress is the end of the last round in which a key
	// converged.
	var first, progress time.Duration
	for round := 1; ; round++ {
		before := len(keys) + f.abandonedKeyCount()
		if keys, err = read(ctx, keys); err != nil || len(keys) == 0 || ctx.Err() != nil {
			return len(keys), false, err
		}

		now := f.now()
		if round == 1 { // the first round may have used up the deadline
			first = now
			least := min(f.opts.EqualLimit, cmp.Or(f.opts.ConvergeLimit, f.opts.EqualLimit)) / 2
			deadline = max(deadline, now+least)
		} else if len(keys)+f.abandonedKeyCount() < before {
			progress = now
		}

		if f.hasUnresponsiveNode() || f.hasNodeExitedForGood(ctx) {
			return len(keys), true, nil
		}
		if f.allNodesFailPermanently(ctx, first) {
			return len(keys), false, nil
		}

		if now >= deadline {
			progressing = progress > now-(now-first)/3
			if !progressing || f.opts.Recovery == Reported || now-first >= convergenceTrendWaitMin {
				return len(keys), progressing, nil
			}
			deadline = now + rereadPause
		}

		if len(keys) > consecutiveFailuresMax && f.opts.Recovery == Observed {
			// Rotate the keys, so that a few unreadable ones do not make every round skip the node.
			keys = slices.Concat(keys[consecutiveFailuresMax:], keys[:consecutiveFailuresMax])
		}

		f.progress.addNote(story.Count(len(keys), "key", "keys") + " not converged yet")
		pause := rereadPause
		if f.opts.Recovery == Observed { // growing pauses keep the history of a long wait short
			pause = min(max(pause, min((now-first)/4, f.opts.ConvergeLimit/12)), deadline-now)
		}
		if ctxtime.Sleep(ctx, pause) && f.opts.Recovery == Observed {
			f.awaitSkippedNodes(ctx, deadline)
		}
	}
}

// abandonedKeyCount returns how many keys are no longer read, although they have not converged.
func (f *finalReader) abandonedKeyCount() int { return f.lostKeys + len(f.stuckKeys) }

// readRound reads keys on all their replicas, and returns those that have not converged.
func (f *finalReader) readRound(ctx context.Context, keys []string) (left []string, err error) {
	f.roundFirstLine = f.journal.Len()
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
			f.recordProblem("%d keys were not read on their replicas within %v", len(keys)-i, f.finalReadsTimeLimit())
			return keys[i:], nil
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
		if left, err = f.unconvergedKeys(ctx, keys); err != nil {
			return nil, err
		}
	}

	return f.withoutLostKeys(ctx, slices.DeleteFunc(left, func(key string) bool {
		return slices.Contains(f.stuckKeys, key)
	}))
}

// withoutLostKeys removes the keys whose violation is certain, see [property.CertainlyLostKeys]. It
// removes no key until the number of unconverged keys has stopped changing, so that a late write is
// not reported as a lost one.
func (f *finalReader) withoutLostKeys(ctx context.Context, keys []string) ([]string, error) {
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

	lost := property.CertainlyLostKeys(ctx, w.Terms, h)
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
	return slices.DeleteFunc(keys, func(key string) bool { return lost[key] }), h.Err()
}

// historyOfKeys returns the shared lines and the lines about the keys, without the final reads of
// earlier rounds.
func (f *finalReader) historyOfKeys(keys []string) (*batch.History, error) {
	h, isAboutKeys, err := f.narrowHistory(keys, true)
	if err != nil {
		return nil, err
	}
	return h.Select(isAboutKeys), nil
}

// narrowHistory returns a history with at least the lines about the keys, and a predicate for those
// lines. Without perKey, it allows for operations on several keys.
func (f *finalReader) narrowHistory(keys []string, perKey bool) (*batch.History, func(*harness.Op) bool, error) {
	h, err := f.readHistory()
	if err != nil {
		return nil, nil, err
	}

	hasEmptyKey := slices.Contains(keys, "")
	isWanted := func(key string) bool { return key != "" || hasEmptyKey }
	if len(keys) < len(f.keys) {
		wanted := make(map[string]bool, len(keys))
		for _, key := range keys {
			wanted[key] = true
		}
		isWanted = func(key string) bool { return wanted[key] }
		if perKey {
			h = h.OfKeys(wanted)
		}
	}

	return h, func(op *harness.Op) bool {
		if op.F == harness.ReplicaRead {
			return op.Index >= f.roundFirstLine
		}
		about := isWanted(op.Key) || slices.ContainsFunc(op.Keys, isWanted)
		return about && (op.Process >= 0 || op.Phase == harness.Final && op.Key != "")
	}, nil
}

// unconvergedKeys returns the keys that have not converged according to the workload.
func (f *finalReader) unconvergedKeys(ctx context.Context, keys []string) ([]string, error) {
	w := f.opts.Workload
	h, isAboutKeys, err := f.narrowHistory(keys, w.UnsettledPerKey)
	if err != nil {
		return nil, err
	}

	needsFaults := w.Terms.Has(harness.PutTTL)
	keep := func(op *harness.Op) bool {
		return isAboutKeys(op) || needsFaults && op.Process == harness.NemesisProcess
	}
	selected := h.Map(func(lines []harness.Op) []harness.Op { return harness.Select(lines, keep) })
	switch {
	case h.InMemory():
	case !w.UnsettledPerKey:
		lines, err := h.Select(keep).All()
		if err != nil {
			return nil, err
		}
		selected = batch.Of(slices.DeleteFunc(lines, func(op harness.Op) bool { return !keep(&op) }))
	case w.LocalReads && slices.ContainsFunc(h.Outline(), isFinalCopy):
		ctx = property.WithGetLocalSupport(ctx)
	}

	unsettled := make(map[string]bool)
	for lines := range selected.Batches() {
		if err := catchPanic(func() error {
			for _, key := range w.Unsettled(ctx, lines) {
				unsettled[strings.Clone(key)] = true
			}
			return nil
		}); err != nil {
			f.recordProblem("workload %s: %v", w.Name, err)
		}
	}
	return selectKeys(keys, func(key string) bool { return unsettled[key] }), h.Err()
}

// isFinalCopy reports whether a line shows a node's own copy after the load.
func isFinalCopy(op harness.Op) bool {
	return op.F == harness.GetLocal && op.Phase == harness.Final && op.Kind == harness.OK
}

// readAndCompareReplicas reads a key on all its replicas. It reports whether no reread is needed:
// the replicas are equal, or the store has reported quiescence.
func (f *finalReader) readAndCompareReplicas(ctx context.Context, key string) (replicasAgree bool, err error) {
	var nodes []harness.NodeID
	if err := catchPanic(func() (err error) {
		attempt, cancel := context.WithTimeout(ctx, f.opts.OpTimeout)
		defer cancel()
		nodes, err = f.reader.Replicas(attempt, f.opts.Cluster, key)
		if err == nil && len(nodes) == 0 {
			err = errors.New("no node holds it")
		}
		return err
	}); err != nil {
		f.recordProblem("replicas of key %q are not known: %v", key, err)
		return true, nil // there is nothing to read again
	}

	replicasAgree = true
	var digests []string
	for _, n := range f.sortDamagedLast(nodes) {
		op, err := f.readReplica(ctx, n, key)
		if err != nil {
			return false, err
		}
		if op.Kind != harness.OK && f.isDamaged(n) {
			continue
		}
		digests = append(digests, op.CopyState())
		replicasAgree = replicasAgree && op.Kind == harness.OK && (digests[len(digests)-1] == digests[0] || f.quiescent)
	}
	return replicasAgree, nil
}

func (f *finalReader) readReplica(ctx context.Context, n harness.NodeID, key string) (harness.Op, error) {
	op := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.ReplicaRead,
		Key: key, Node: n, Phase: harness.Final,
	}

	var custom harness.Op
	if read := f.opts.Workload.FinalRead; read != nil {
		if err := catchPanic(func() error { custom = read(key); return nil }); err != nil {
			return op, fmt.Errorf("workload %s: %w", f.opts.Workload.Name, err)
		}
		op.Action, op.Keys, op.Args = custom.F, custom.Keys, custom.Args
	}

	if _, err := f.record(op); err != nil {
		return op, err
	}
	if err := f.skipReason(n, key, f.errorsByNode[n]); err != nil && f.opts.Recovery == Observed {
		return f.record(harness.Complete(op, err))
	}

	sent := f.now()
	if f.opts.Workload.FinalRead != nil {
		done := f.invoke(ctx, n, custom)
		op.Kind, op.Error = done.Kind, done.Error
		op.Siblings, op.Result = done.Siblings, done.Result
	} else {
		got, ok := f.prefetched[keyOnNode{key, n}]
		if !ok {
			got = f.readThroughNode(ctx, f.reader, n, key)
		}
		op.Siblings, op.Token, op.State, op.Meta = got.Siblings, got.Token, got.State, got.Meta
		op = harness.Complete(op, got.err)
	}

	if op.Kind == harness.OK {
		delete(f.errorsByNode, n)
	} else {
		f.errorsByNode[n] = append(f.errorsByNode[n], op.Error)
	}

	timedOut := f.countAnswerOrTimeout(op, f.now()-sent)
	op, err := f.record(op)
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
		f.recordProblem("%s", out.problem)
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
