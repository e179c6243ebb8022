package final

import (
	"context"
	"hash/maphash"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/optional"
)

// roundAnswers has what the reads of one round have returned. Repeated reads go into the history
// only if their answer is new, so they do not lengthen the history of a store that has converged.
type roundAnswers struct {
	seed       maphash.Seed
	hashes     map[uint64]struct{} // of each key with one of its answers
	failedKeys map[string]bool     // no node has answered, so their reads are not repeated
	// isPerNode also records each node's own answers, to tell a stale node from one whose answers vary.
	isPerNode bool
}

// forgetAnswers begins a round.
func (f *keyReader) forgetAnswers() {
	f.answers = &roundAnswers{
		seed: maphash.MakeSeed(), hashes: make(map[uint64]struct{}), failedKeys: make(map[string]bool),
	}
	for _, record := range f.allNodes {
		record.repeatFailures = 0
	}
}

// add notes an answer about a key, and reports whether it is new.
func (a *roundAnswers) add(key, answer string) (isNew bool) {
	before := len(a.hashes)
	a.hashes[maphash.Comparable(a.seed, [2]string{key, answer})] = struct{}{}
	return len(a.hashes) > before
}

// countOutcome notes the completion of a repeated read, and reports whether it has succeeded.
func (f *keyReader) countOutcome(done harness.Op, took time.Duration) (succeeded bool) {
	switch {
	case done.Kind == harness.OK:
		f.node(done.Node).repeatFailures = 0
	case nodestate.TimedOut(done, took): // further timeouts would use up the time of the final reads
		f.node(done.Node).repeatFailures = nodestate.PersistentErrorsMin
	default:
		f.node(done.Node).repeatFailures++
	}
	return done.Kind == harness.OK
}

// takesRepeatedReads is false for the rest of a round once a node has failed persistently.
func (f *keyReader) takesRepeatedReads(n harness.NodeID) bool {
	return f.node(n).repeatFailures < nodestate.PersistentErrorsMin && !f.isDamaged(n) && !f.isUnresponsive(n)
}

// repeatAndCheckReads reads keys once more, and returns those that turn out not to have converged.
func (f *keyReader) repeatAndCheckReads(ctx context.Context, keys []string) (wrong []string, err error) {
	changed, err := f.repeatReads(ctx, keys)
	if err != nil || len(changed) == 0 || f.opts.Workload.UnconvergedKeys == nil {
		return changed, err
	}
	return f.unconvergedKeys(ctx, changed)
}

// repeatReads reads keys once more through every node, and returns those with a new answer.
func (f *keyReader) repeatReads(ctx context.Context, keys []string) (changed []string, err error) {
	// A load balancer may tie each connection to one replica.
	if target, able := f.reader.(optional.ConnectionRenewer); able {
		target.RenewConnections()
	}

	done := 0
	for chunk := range slices.Chunk(keys, readAheadKeys) {
		// In a fixed order, a round-robin gateway could send each key to the same replica again.
		chunk = selectKeys(chunk, func(key string) bool { return !f.answers.failedKeys[key] })
		f.rand.Shuffle(len(chunk), func(i, j int) { chunk[i], chunk[j] = chunk[j], chunk[i] })

		f.prefetched = nil
		prefetchedUntil := 0
		for i, key := range chunk {
			f.showReads("reread", done, keys)
			done++
			if i == prefetchedUntil && len(keys) >= readAheadKeysMin {
				prefetchedUntil += f.readAhead(ctx, chunk[i:])
			}

			f.CountStep()
			f.readDueKeys(ctx)
			hasNewAnswer, err := f.repeatReadsOfKey(ctx, key)
			if hasNewAnswer {
				changed = append(changed, key)
			}
			if err != nil || ctx.Err() != nil {
				return changed, err
			}
		}
	}
	return changed, nil
}

func (f *keyReader) repeatReadsOfKey(ctx context.Context, key string) (hasNewAnswer bool, err error) {
	nodes := f.replicasOf(ctx, key)
	for _, n := range nodes {
		if !f.takesRepeatedReads(n) {
			continue
		}
		op, custom, err := f.newFinalRead(n, key)
		if err != nil {
			return false, err
		}

		op.Element = harness.RepeatedRead
		sent := f.Now()
		done := f.sendFinalRead(ctx, op, custom)
		succeeded := f.countOutcome(done, f.Now()-sent)
		f.slowDownIfThrottled(ctx, done)
		if !succeeded {
			f.recordSideRequest(done) // the key has already been read
			continue
		}

		f.equal.compare(done)
		isNew := f.answers.add(key, done.CopyState())
		hasNewAnswer = hasNewAnswer || isNew

		// With a single gateway, only a second read gives the checkers something to compare.
		isSecondRead := len(nodes) == 1 && f.answers.add(key, harness.RepeatedRead)
		isNewForNode := f.answers.isPerNode && f.answers.add(key, string(n)+"\n"+done.CopyState())
		if isNew || isSecondRead || isNewForNode {
			if err := f.appendLines(op, done); err != nil {
				return false, err
			}
		}
	}
	return hasNewAnswer, nil
}

// appendLines records reads that have ended. No clients are running, so writing an invocation late
// does not reorder any operations.
func (f *keyReader) appendLines(lines ...harness.Op) error {
	for _, line := range lines {
		if _, err := f.Append(line); err != nil {
			return err
		}
	}
	return nil
}

// triggerReadRepair reads the last few unconverged keys many times, because a store may repair a
// key in only a small share of its reads.
func (f *keyReader) triggerReadRepair(ctx context.Context, keys []string) error {
	reads := min(agreeingReadsPerGroup/len(keys), agreeingReadsMax)
	for range reads / max(1, len(f.Members())) {
		if _, err := f.repeatReads(ctx, keys); err != nil {
			return err
		}
	}
	return nil
}

// collectAllAnswers repeats the reads of unconverged keys until they bring no new answer. A write
// is then reported as lost only if no read shows it, and not because all reads of the round
// happened to reach a stale replica. It returns the keys that had a new answer.
//
// Some stores bring new answers for ever. In a store that must converge, these only add detail to a
// violation, so they prolong the reads by at most half of the time to settle.
func (f *keyReader) collectAllAnswers(ctx context.Context, keys []string) (changed []string, err error) {
	// A checker of the whole history, such as a user's, may look only at each node's last answer.
	if len(keys) == 0 || !f.opts.Workload.UnconvergedPerKey {
		return nil, nil
	}

	f.answers.isPerNode = true
	defer func() { f.answers.isPerNode = false }()

	if f.longestBrokenAgreement > 0 { // the store may change its replicas only from time to time
		if changed, err = f.sampleUntil(ctx, f.Now()+f.agreementTime(), f.repeatReads, keys); err != nil {
			return nil, err
		}
	}

	reads := agreeingReadsFor(keys)
	end, deadline := f.passesFor(reads), f.Now()+f.opts.ConvergeLimit/2
	for pass := 1; pass < min(end, f.passesFor(agreeingReadsMax)); pass++ {
		if pass >= f.passesFor(reads) && f.Now() > deadline && !f.opts.neverRepairs() {
			break
		}

		more, err := f.repeatReads(ctx, keys)
		if err != nil {
			return nil, err
		}
		if len(more) > 0 {
			changed, end = append(changed, more...), pass+f.passesFor(2*reads)
		}
	}
	return changed, nil
}
