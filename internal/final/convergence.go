package final

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartwheel/harness/checker/story"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/panics"
)

// A store may answer each read from other replicas, so the nodes can agree once by chance. A key
// has therefore converged only if repeated reads keep agreeing. These constants count the reads of
// a key through all nodes together.
const (
	// agreeingReadsAtFirst is enough for a key whose reads have never disagreed.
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
	// convergenceTrendWaitMin is the shortest wait that can show that keys are still converging.
	convergenceTrendWaitMin = 5 * time.Second
	// Keys may converge in the first readRepairRounds rounds only because the reads have repaired
	// them. That does not show that the store is working on the other keys.
	readRepairRounds = 4
)

// A keyFilter returns some of the keys in a new list.
type keyFilter func(ctx context.Context, keys []string) ([]string, error)

// A convergenceCheck reads something that must converge: values, local copies or listings. Only
// readRound is required. Without repeat, one agreeing round is enough.
type convergenceCheck struct {
	readRound keyFilter // begins a round, and returns the keys with wrong or failed answers
	repeat    keyFilter // reads the keys once more in the same round, and returns the wrong ones
	stillWait keyFilter // returns those of the unconverged keys that are worth another round

	haveDisagreed bool // the keys are known to have disagreed before the first round
}

// A convergenceTrend has the times of a wait for keys to converge.
type convergenceTrend struct {
	firstRound   time.Duration
	lastProgress time.Duration // the last round after the first in which a key converged
	// isBeyondReadRepair is set if that round came too late to be explained by the reads themselves.
	isBeyondReadRepair bool
}

// isFalling reports whether a key has converged in the last third of the wait.
func (t convergenceTrend) isFalling(now time.Duration) bool {
	lastThird := now - (now-t.firstRound)/3
	return t.lastProgress > lastThird
}

// isEstablished reports whether the wait is long enough to show that the store repairs keys.
func (t convergenceTrend) isEstablished(now time.Duration) bool {
	return t.isBeyondReadRepair && now-t.firstRound >= convergenceTrendWaitMin
}

// rereadUntilConverged reads the keys, and then those that have not converged, until none is left
// or the deadline has passed. If their number fell too early to show a trend, the wait goes on until
// the number falls again, or has not fallen for a third of the wait.
//
// It returns the keys that are left. mayConverge says that they prove nothing: their number was
// still falling, or a node that they need has stopped answering.
func (f *keyReader) rereadUntilConverged(
	ctx context.Context, deadline time.Duration, keys []string, check convergenceCheck,
) (left []string, mayConverge bool, err error) {
	var trend convergenceTrend
	for round := 1; ; round++ {
		wrong, err := check.readRound(ctx, keys)
		now := f.Now()
		if err == nil {
			wrong, err = f.addUnsteadyKeys(ctx, check.repeat, keys, wrong, round > 1 || check.haveDisagreed)
		}

		if round == 1 { // the first round may have used up the deadline
			trend.firstRound = now
			least := min(f.opts.EqualLimit, cmp.Or(f.opts.ConvergeLimit, f.opts.EqualLimit)) / 2
			deadline = max(deadline, f.Now()+least)
		} else if len(wrong) < len(keys) {
			trend.lastProgress, trend.isBeyondReadRepair = now, round > readRepairRounds
		}

		if keys = wrong; err == nil && check.stillWait != nil {
			keys, err = check.stillWait(ctx, keys)
		}
		switch {
		case err != nil || len(keys) == 0:
			return keys, false, err
		case ctx.Err() != nil:
			return keys, trend.isFalling(now), nil
		case f.hasUnresponsiveNode() || f.HasNodeExitedForGood(ctx):
			return keys, true, nil
		case f.AllNodesFailPermanently(ctx, trend.firstRound):
			return keys, false, nil
		}

		if now >= deadline {
			if !trend.isFalling(now) || !f.opts.Observed || trend.isEstablished(now) {
				return keys, trend.isFalling(now), nil
			}
			deadline = now + rereadPause
		}

		if len(keys) > consecutiveFailuresMax && f.opts.Observed {
			// Rotate the keys, so that a few unreadable ones do not make every round skip the node.
			keys = slices.Concat(keys[consecutiveFailuresMax:], keys[:consecutiveFailuresMax])
		}

		f.Note(story.Count(len(keys), "key", "keys") + " not converged yet")
		f.awaitNextRound(ctx, trend.firstRound, now, deadline)
	}
}

// awaitNextRound pauses between two rounds. It takes the times of the first and the last round.
func (f *keyReader) awaitNextRound(ctx context.Context, first, last, deadline time.Duration) {
	if !f.opts.Observed {
		ctxtime.Sleep(ctx, rereadPause)
		return
	}

	// Growing pauses keep the history of a long wait short.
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
	if repeat == nil || !f.opts.Observed { // such reads always reach the same replica
		return wrong, nil
	}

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
	for f.sleepUntil(ctx, min(f.Now()+sampleInterval, end)) && f.Now() < end {
		found, err := filter(ctx, sampleKeys(f.rand, keys, sampledKeys))
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			more, err := filter(ctx, withoutKeys(keys, found))
			return append(found, more...), err
		}
	}
	return nil, nil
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
	for _, n := range f.opts.Plan.Nodes {
		for len(f.node(n).errors) >= consecutiveFailuresMax && !f.isDamaged(n) &&
			panics.Catch(func() error { return f.opts.Target.Ready(ctx, f.opts.Cluster, n) }) != nil {
			if f.HasNodeExitedForGood(ctx) || f.AllNodesFailPermanently(ctx, began) ||
				!ctxtime.Sleep(ctx, rereadPause) {
				return
			}
		}
	}
}
