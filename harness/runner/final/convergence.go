package final

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/ctxtime"
)

// A store may answer each read from other replicas, so the nodes can agree once by chance. A key
// has therefore converged only if repeated reads keep agreeing. These constants count the reads of
// a key through all nodes together.
const (
	// agreeingReadsAtFirst is enough for a key whose reads have never disagreed. A single stale key
	// passes these reads with a chance of 9% if its stale replica answers a third of the reads, and
	// of 53% if it answers a tenth. The reads of [keyReader.watchUntilDeadline] lower these chances
	// to at most 1% and 28%.
	agreeingReadsAtFirst = 6
	// Any other key needs between agreeingReadsMin and agreeingReadsMax. Such keys are tested as a
	// group, which needs agreeingReadsPerGroup: if one key disagrees, the count begins again for
	// the others. So many keys need few reads each, and a rarely wrong key does not pass by luck.
	agreeingReadsMin, agreeingReadsMax = 12, 96
	agreeingReadsPerGroup              = 200
)

const (
	// usualAgreementTime is how long the reads of a group must agree, see [keyReader.agreementTime].
	usualAgreementTime = 4 * time.Second
	// While the reader waits, it reads sampledKeys keys every sampleInterval, because a store may ask
	// its stale replica only from time to time.
	sampledKeys    = 8
	sampleInterval = 400 * time.Millisecond
)

// A keyFilter returns some of the keys in a new list.
type keyFilter func(ctx context.Context, keys []string) ([]string, error)

// A convergenceCheck reads something that must converge: values, local copies or listings. Only
// readRound is required. Without repeat, one agreeing round is enough.
type convergenceCheck struct {
	readRound keyFilter // begins a round, and returns the keys with wrong or failed answers
	repeat    keyFilter // reads the keys once more in the same round, and returns the wrong ones
	stillWait keyFilter // returns those of the unconverged keys that are worth another round

	isOfPrefixes  bool // the keys are the prefixes of listings
	haveDisagreed bool // the keys have disagreed before this round
	// trustsFirstRound skips repeat until then, because no replica can give another answer.
	trustsFirstRound bool
}

// rereadUntilConverged reads the keys, and then those that have not converged, until none is left or
// [wait.decide] says to stop. It returns the keys that are left. mayConverge says that they prove
// nothing.
func (f *keyReader) rereadUntilConverged(
	ctx context.Context, deadline time.Duration, keys []string, check convergenceCheck,
) (left []string, mayConverge bool, err error) {
	if !f.opts.Observed {
		left, err = f.rereadUntilEqual(ctx, deadline, keys, check.readRound)
		return left, false, err
	}

	w := wait{deadline: deadline}
	for {
		wrong, err := check.readRound(ctx, keys)
		now := f.Now()
		f.wrongKeys = len(wrong)
		if err == nil && check.repeat != nil && (check.haveDisagreed || !check.trustsFirstRound) {
			wrong, err = f.addUnsteadyKeys(ctx, check.repeat, keys, wrong, check.haveDisagreed)
		}
		if w.rounds = append(w.rounds, round{now, len(keys) - len(wrong)}); len(w.rounds) == 1 {
			w.deadline = f.deadlineAfterFirstRound(w.deadline)
		}

		if keys = wrong; err == nil && check.stillWait != nil {
			keys, err = check.stillWait(ctx, keys)
		}
		if err != nil || len(keys) == 0 {
			return keys, false, err
		}

		if w.repairAgainAt, err = f.secondRepairTime(keys, check.isOfPrefixes); err != nil {
			return keys, false, err
		}
		w.isInterrupted = ctx.Err() != nil
		w.lacksNode = f.hasUnresponsiveNode() || f.HasNodeExitedForGood(ctx)
		w.failsPermanently = f.AllNodesFailPermanently(ctx, w.rounds[0].end)
		check.haveDisagreed = true

		switch next := w.decide(); next {
		case stopFinal, stopOpen:
			return keys, next == stopOpen, nil
		case repairAgain:
			f.runRepairCommand(ctx, harness.Final)
			f.awaitQuiescence(ctx)
			f.repairAgainAt, f.disagreements, w.rounds = 0, disagreements{}, nil
		case readAgain:
			f.showWait(keys)
			f.awaitNextRound(ctx, w.rounds[0].end, now, max(w.deadline, now+rereadPause))
		}
	}
}

// rereadUntilEqual is for a store that has reported its recovery. Each of its final reads reaches the
// same replica, and its checkers see by themselves whether copies were still changing.
func (f *keyReader) rereadUntilEqual(
	ctx context.Context, deadline time.Duration, keys []string, readRound keyFilter,
) ([]string, error) {
	keys, err := readRound(ctx, keys)
	deadline = f.deadlineAfterFirstRound(deadline)
	for err == nil && len(keys) > 0 && f.Now() < deadline && ctx.Err() == nil && !f.HasNodeExitedForGood(ctx) {
		f.showWait(keys)
		ctxtime.Sleep(ctx, rereadPause)
		keys, err = readRound(ctx, keys)
	}
	return keys, err
}

// showWait shows that the reader pauses before it reads unconverged keys again.
func (f *keyReader) showWait(keys []string) {
	f.wrongKeys = len(keys)
	f.SetActivity("waiting for " + story.Count(len(keys), "key", "keys") + " to converge")
}

// showReads shows how far a pass over some keys has got.
func (f *keyReader) showReads(verb string, done int, keys []string) {
	text := fmt.Sprintf("%s %d of %s", verb, done, story.Count(len(keys), "key", "keys"))
	if f.wrongKeys > 0 {
		text += "; " + story.Count(f.wrongKeys, "key has", "keys have") + " not converged"
	}
	f.SetActivity(text)
}

// deadlineAfterFirstRound leaves time for further rounds, also if the first has used up the deadline.
func (f *keyReader) deadlineAfterFirstRound(deadline time.Duration) time.Duration {
	return max(deadline, f.Now()+min(f.opts.EqualLimit, cmp.Or(f.opts.ConvergeLimit, f.opts.EqualLimit))/2)
}

// awaitNextRound pauses between two rounds. It takes the times of the first and the last round.
// Growing pauses keep the history of a long wait short.
func (f *keyReader) awaitNextRound(ctx context.Context, first, last, deadline time.Duration) {
	pause := max(rereadPause, min((last-first)/4, f.opts.ConvergeLimit/12))
	if f.sleepUntil(ctx, min(last+pause, deadline)) {
		f.awaitSkippedNodes(ctx, deadline)
	}
}

// addUnsteadyKeys repeats the reads of those keys of a round that are not wrong. It returns the
// wrong keys, together with those whose agreement did not last.
func (f *keyReader) addUnsteadyKeys(
	ctx context.Context, repeat keyFilter, keys, wrong []string, disagreedBefore bool,
) ([]string, error) {
	agreeing := withoutKeys(keys, wrong)
	f.agreeingSince = f.Now()
	for passes := 1; len(agreeing) > 0; passes++ {
		needed, pause := f.passesFor(agreeingReadsAtFirst), time.Duration(0)
		if disagreedBefore {
			needed = f.passesFor(agreeingReadsFor(agreeing))
			pause = f.agreementTime() / time.Duration(needed-1)
		}
		if passes >= needed {
			break
		}

		unsteady, err := f.sampleUntil(ctx, f.Now()+pause, repeat, agreeing)
		if err == nil && len(unsteady) == 0 {
			unsteady, err = repeat(ctx, agreeing)
		}
		if err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			f.recordUnreadKeys(len(agreeing))
			break
		}

		wrong, agreeing = append(wrong, unsteady...), withoutKeys(agreeing, unsteady)
		if len(unsteady) > 0 && disagreedBefore {
			f.noteBrokenAgreement()
			passes = 0
		}
	}
	return wrong, nil
}

// sampleUntil keeps passing a few of the keys to a filter, until a time. Once the filter returns any,
// sampleUntil passes it the other keys too, and returns all its results.
func (f *keyReader) sampleUntil(
	ctx context.Context, end time.Duration, filter keyFilter, keys []string,
) ([]string, error) {
	for {
		f.SetActivity("watching " + story.Count(len(keys), "key", "keys") + " for late changes")
		if !f.sleepUntil(ctx, min(f.Now()+sampleInterval, end)) || f.Now() >= end {
			return nil, nil
		}

		found, err := filter(ctx, sampleKeys(f.rand, keys, sampledKeys))
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			more, err := filter(ctx, withoutKeys(keys, found))
			return append(found, more...), err
		}
	}
}

// noteBrokenAgreement records that reads have just disagreed again.
func (f *keyReader) noteBrokenAgreement() {
	f.longestBrokenAgreement = max(f.longestBrokenAgreement, f.Now()-f.agreeingSince)
	f.agreeingSince = f.Now()
}

// agreementTime returns how long the reads of keys that have disagreed must agree. If an agreement
// has not lasted, the next one must last much longer.
func (f *keyReader) agreementTime() time.Duration {
	usual := min(f.opts.ConvergeLimit/8, usualAgreementTime)
	return max(usual, min(3*f.longestBrokenAgreement, f.opts.ConvergeLimit/2))
}

// agreeingReadsFor returns how many reads each key of a group needs. The group must not be empty.
func agreeingReadsFor(group []string) int {
	return min(max(agreeingReadsPerGroup/len(group), agreeingReadsMin), agreeingReadsMax)
}

// passesFor returns how often a key must be read through each node to get a number of reads. That
// is at least twice.
func (f *keyReader) passesFor(reads int) int {
	nodes := max(1, len(f.Members()))
	return max(2, (reads+nodes-1)/nodes)
}

// awaitSkippedNodes waits until the nodes that the last round of final reads skipped serve again,
// or until the deadline. No key can converge without those nodes, so further rounds would only fill
// the history with reads of every key.
func (f *keyReader) awaitSkippedNodes(ctx context.Context, deadline time.Duration) {
	began := f.Now()
	ctx, cancel := context.WithTimeout(ctx, deadline-began)
	defer cancel()
	for _, n := range f.opts.Nodes {
		for len(f.node(n).errors) >= consecutiveFailuresMax && !f.isDamaged(n) && !f.isReady(ctx, n) {
			if f.HasNodeExitedForGood(ctx) || f.AllNodesFailPermanently(ctx, began) ||
				!ctxtime.Sleep(ctx, rereadPause) {
				return
			}
		}
	}
}
