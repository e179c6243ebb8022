package final

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding/doubt"
)

const (
	// rereadPause is the shortest pause between two rounds of final reads.
	rereadPause = 500 * time.Millisecond
	// consecutiveFailuresMax is how many consecutive final reads a third-party node may fail. Unless
	// it then answers for another key, it is skipped for the rest of the round.
	consecutiveFailuresMax = 3
)

// keyReader reads keys on their replicas, in rounds.
type keyReader struct {
	*phase
	reader         harness.ReplicaReader
	timeLimit      time.Duration // of all its reads
	roundFirstLine int           // the index of the first line of the current round
	answers        *roundAnswers // of this round
	rand           *rand.Rand    // orders repeated reads
	rounds         int           // so far
	copyRounds     int           // calls of [keyReader.readCopies]
	// clients for the workload's own final reads
	clients map[harness.NodeID]Client

	stuckKeys        []string      // whose reads hang, see [keyReader.diagnoseReadTimeout]
	lostKeys         int           // how many keys are no longer read, see [keyReader.withoutHopelessKeys]
	wrongKeys        int           // of the last round, also before its repeated reads; only for the progress
	unconverged      int           // keys that had not converged after the last round
	unconvergedSince time.Duration // when that number last changed

	equal             equalCopies
	disagreements     disagreements
	indeterminateKeys *[]string // see [keyReader.keysWithIndeterminateWrites]

	agreeingSince          time.Duration // the start of the last round, or the last disagreement in it
	longestBrokenAgreement time.Duration // see [keyReader.agreementTime]

	prefetched map[keyOnNode]finalReadResult // see [keyReader.readAhead]

	heldInvocation harness.Op // held back until a damaged node's read succeeds
}

// readUntilConverged reads every key on every replica, and rereads keys until they have converged
// or the deadline has passed. It returns a [harness.Flaw] if keys were still converging at the
// deadline. It returns only journal errors.
func (r *phase) readUntilConverged(ctx context.Context, reader harness.ReplicaReader) ([]harness.Flaw, error) {
	limit := r.opts.finalReadsLimit(len(r.load.Keys))
	if r.HasGivenUp() && r.opts.Observed { // the run cannot be valid, and many keys may lack a quorum
		limit = min(limit, r.opts.ConvergeLimit+r.opts.EqualLimit)
	}

	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	f := &keyReader{
		phase: r, timeLimit: limit, reader: reader, rand: r.opts.Stream("final reads"),
		clients: make(map[harness.NodeID]Client),
	}
	defer func() {
		for _, w := range f.clients {
			w.Close()
		}
	}()

	deadline := r.Now() + r.opts.EqualLimit
	if r.opts.Observed {
		deadline = r.settleDeadline()
	}

	f.awaitPossiblyHungNodes(ctx, "", func(n harness.NodeID) int { return r.load.LastReadTimedOut[n] })
	copiesLeft, copiesProgressing, err := f.awaitCopiesConverged(ctx, deadline)
	if err != nil {
		return nil, err
	}

	left, mayConverge, err := f.awaitValuesConverged(ctx, deadline, nil)
	if err == nil && left+f.lostKeys == 0 && r.Now() < deadline && f.mayRegress() {
		left, mayConverge, err = f.watchUntilDeadline(ctx, deadline)
	}

	if copiesProgressing {
		left, mayConverge = max(left, copiesLeft), true
	}
	if err == nil && !mayConverge && r.load.HadScans {
		left, mayConverge, err = f.awaitListingsConverged(ctx, deadline, left+f.lostKeys == 0)
	}
	if key := f.disagreements.overdue; key != "" && f.disagreements.byKey[key] == nil && left+f.lostKeys == 0 {
		r.AddProblem(doubt.StillConverging, "key %s converged only after the time to settle had passed: "+
			"raise --settle if the store may take longer", key)
	}
	if !mayConverge || !r.opts.Observed {
		return nil, err
	}

	kind, what := doubt.StillConverging, fmt.Sprintf("keys were still converging after %v, with %d left: "+
		"raise --settle to wait longer", (r.Now()-r.loadEnd).Round(time.Second), left)
	if r.HasGivenUp() {
		kind, what = doubt.NotServing, "the run did not wait for keys to converge, because a node does not run"
	} else if r.hasUnresponsiveNode() {
		kind, what = doubt.NotServing, "keys could not converge, because a node does not answer"
	}

	r.AddProblem(kind, "%s", what)
	return []harness.Flaw{{Kind: harness.Unfinished, Count: 1, What: what}}, err
}

// mayRegress reports whether converged keys may still change. An eventually consistent store may
// deliver writes late after a fault, and without [harness.Quiescer] we cannot tell when it has
// finished. A series saves the wait in two cases. Later runs read a sample of its write-once keys
// again anyway. And its episodes leave late changes to the other runs, unless the store collects
// tombstones within the time to settle, so that deleted keys may return.
func (f *keyReader) mayRegress() bool {
	tombstones := f.opts.Workload.Terms.TimeLimits.Tombstones
	outlastsTombstones := 0 < tombstones && tombstones < f.opts.ConvergeLimit
	savesWait := f.opts.Earlier != nil && (f.opts.Workload.WriteOnce || f.opts.Plan.Episode != "" && !outlastsTombstones)

	_, asked := f.opts.Target.(harness.Quiescer)
	return !asked && f.opts.Observed && f.opts.Workload.UnconvergedKeys != nil &&
		len(f.opts.Plan.Schedule) > 0 && !savesWait
}

// watchUntilDeadline samples the converged keys until the deadline, and then reads them all again.
func (f *keyReader) watchUntilDeadline(
	ctx context.Context, deadline time.Duration,
) (left int, mayConverge bool, err error) {
	what := "all keys have converged"
	if f.opts.neverRepairs() {
		what = "all keys have been read"
	}
	f.NoteWait(what + "; reading them again when --settle has passed")

	for {
		unsteady, err := f.sampleUntil(ctx, deadline, f.repeatAndCheckReads, f.load.Keys)
		if err != nil || ctx.Err() != nil {
			return 0, false, err
		}
		if len(unsteady) > 0 {
			f.noteBrokenAgreement()
			f.equal.forget(unsteady)
		} else {
			f.forgetChangedCopies(ctx)
		}

		left, mayConverge, err = f.awaitValuesConverged(ctx, deadline, unsteady)
		if err != nil || left+f.lostKeys > 0 || len(unsteady) == 0 {
			return left, mayConverge, err
		}
	}
}

// awaitValuesConverged is [keyReader.rereadUntilConverged] for the values of some keys that have
// just disagreed. If there are none, it reads all keys.
func (f *keyReader) awaitValuesConverged(
	ctx context.Context, deadline time.Duration, unsteady []string,
) (left int, mayConverge bool, err error) {
	keys := unsteady
	if len(keys) == 0 {
		keys = f.load.Keys
	}

	keys, mayConverge, err = f.rereadUntilConverged(ctx, deadline, keys, convergenceCheck{
		readRound: f.readRound, repeat: f.repeatReadsInDoubt, stillWait: f.withoutHopelessKeys,
		haveDisagreed: len(unsteady) > 0,
	})
	if err == nil && !mayConverge && f.opts.Observed {
		_, err = f.collectAllAnswers(ctx, keys)
	}
	return len(keys), mayConverge, err
}

func (f *keyReader) recordUnreadKeys(count int) {
	f.AddProblem(doubt.NotServing, "%d keys were not read on their replicas within %v", count, f.timeLimit)
}

// readRound reads keys on all their replicas, and returns those that have not converged.
func (f *keyReader) readRound(ctx context.Context, keys []string) (left []string, err error) {
	if f.unconverged > 0 && f.opts.Observed {
		if err := f.triggerReadRepair(ctx, keys); err != nil {
			return nil, err
		}
	}

	f.roundFirstLine, f.prefetched = f.Len(), nil
	f.forgetAnswers()
	for _, record := range f.allNodes {
		record.errors, record.futileRetries = nil, 0
	}

	f.rounds++
	switch {
	case f.rounds > 1 && f.opts.Workload.LocalReads:
		f.readCopies(ctx, keys, false)
	case f.rounds == 2 && f.copyRounds > 0 && len(keys) < len(f.load.Keys): // to explain what is wrong
		f.readCopies(ctx, keys[:min(len(keys), diagnosticCopyKeysMax)], false)
	}

	answers := make(map[string][]string) // of the keys that all nodes have answered
	prefetchedUntil := 0
	for i, key := range keys {
		if ctx.Err() != nil {
			f.recordUnreadKeys(len(keys) - i)
			return slices.Clone(keys), nil
		}
		f.showReads("read", i, keys)
		if i == prefetchedUntil && len(keys) >= readAheadKeysMin {
			prefetchedUntil += f.readAhead(ctx, keys[i:])
		}
		distinct, allAnswered, err := f.readOnReplicas(ctx, key)
		if err != nil {
			return nil, err
		}
		if !allAnswered || len(distinct) > 1 && !f.quiescent {
			left = append(left, key)
		}

		if allAnswered && f.opts.Observed && f.opts.Workload.UnconvergedKeys != nil {
			answers[key] = distinct
			if len(distinct) > 1 {
				f.noteDisagreement(key, distinct)
			}
		}
		f.readDueKeys(ctx)
	}

	if f.opts.Workload.UnconvergedKeys == nil {
		return left, nil
	}
	defer func() {
		f.noteRound(answers, left)
		f.equal.forget(left)
	}()

	left, err = f.unconvergedKeys(ctx, keys)
	if err != nil || len(left) == 0 || !f.opts.neverRepairs() {
		return left, err
	}

	// It is enough that some read shows a write, and that must not count as progress of the store.
	if _, err := f.collectAllAnswers(ctx, left); err != nil {
		return nil, err
	}
	return f.unconvergedKeys(ctx, left)
}

// withoutHopelessKeys removes the keys whose reads hang, and those whose violation is certain, see
// [property.CertainlyLostKeys]. No key counts as lost until the number of unconverged keys has
// stopped changing, so that a late write is not reported as a lost one.
func (f *keyReader) withoutHopelessKeys(ctx context.Context, keys []string) ([]string, error) {
	keys = withoutKeys(keys, f.stuckKeys)
	if len(keys) != f.unconverged {
		f.unconverged, f.unconvergedSince = len(keys), f.Now()
	}

	w := f.opts.Workload
	checksRecency := w.Rereads && w.Terms.Model.HasQuorum()
	if !checksRecency || len(keys) == 0 || f.Now() < f.unconvergedSince+convergenceTrendWaitMin ||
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
			f.appendLine(harness.Op{
				Process: harness.FinalProcess,
				Kind:    kind,
				F:       property.StopWaitingOp,
				Phase:   harness.Final,
				// Name a node, so that these lines are not paired with the invocation of EndOp,
				// which has no node and is still open.
				Node: f.opts.Plan.Nodes[0],
			})
		}
	}

	f.lostKeys += len(lost)
	return withoutKeys(keys, lost), h.Err()
}
