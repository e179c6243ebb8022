package runner

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/doubt"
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

	agreeingSince          time.Duration          // the start of the last round, or the last disagreement in it
	longestBrokenAgreement time.Duration          // see [finalReader.agreementTime]
	futileRetries          map[harness.NodeID]int // see [finalReader.sendWithRetries]

	prefetched map[keyOnNode]finalReadResult // see [finalReader.readAhead]

	heldInvocation harness.Op       // held back until a damaged node's read succeeds
	excusedNodes   []harness.NodeID // damaged nodes that have refused a read
}

// finalReadsTimeLimit is how long all final reads may take.
func (r *runState) finalReadsTimeLimit() time.Duration {
	if r.opts.Recovery == Reported {
		return r.opts.FinalLimit
	}
	limit := 4*r.opts.FinalLimit + 3*r.opts.ConvergeLimit + r.opts.EqualLimit + 2*r.extraTimeForKeys() +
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
		futileRetries: make(map[harness.NodeID]int),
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

	left, progressing, err := f.awaitValuesConverged(ctx, deadline, nil)
	if err == nil && left+f.lostKeys == 0 && r.now() < deadline && f.mayRegress() {
		left, progressing, err = f.watchUntilDeadline(ctx, deadline)
	}

	if copiesProgressing {
		left, progressing = max(left, copiesLeft), true
	}
	if err == nil && !progressing && r.hadScans {
		left, progressing, err = f.awaitListingsConverged(ctx, deadline, left+f.lostKeys == 0)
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

// watchUntilDeadline samples the converged keys until the deadline, and then reads them all again.
func (f *finalReader) watchUntilDeadline(
	ctx context.Context, deadline time.Duration,
) (left int, progressing bool, err error) {
	f.progress.addUndroppableNote(func(p *Progress) {
		p.Note = "all keys have converged; reading them again when --settle has passed"
		p.Waits = deadline - f.now()
	})

	for {
		unsteady, err := f.sampleUntil(ctx, deadline, f.repeatAndCheckReads, f.keys)
		if err != nil || ctx.Err() != nil {
			return 0, false, err
		}
		if len(unsteady) > 0 {
			f.noteBrokenAgreement()
		}

		left, progressing, err = f.awaitValuesConverged(ctx, deadline, unsteady)
		if err != nil || left+f.lostKeys > 0 || len(unsteady) == 0 {
			return left, progressing, err
		}
	}
}

// awaitValuesConverged is [finalReader.rereadUntilConverged] for the values of some keys that have
// just disagreed. If there are none, it reads all keys.
func (f *finalReader) awaitValuesConverged(
	ctx context.Context, deadline time.Duration, unsteady []string,
) (left int, progressing bool, err error) {
	keys := unsteady
	if len(keys) == 0 {
		keys = f.keys
	}

	keys, progressing, err = f.rereadUntilConverged(ctx, deadline, keys, convergenceCheck{
		readRound: f.readRound, repeat: f.repeatAndCheckReads, stillWait: f.withoutHopelessKeys,
		haveDisagreed: len(unsteady) > 0,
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
