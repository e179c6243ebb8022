package final

import (
	"context"
	"slices"
	"time"
)

// Slow reads can stretch a round far beyond the time to settle. A key that has disagreed in such a
// round, and agrees in the next one, need not have converged in time. So the reader interrupts its
// rounds to look at each such key when its time is over.

// A disagreement is a key whose final reads were wrong.
type disagreement struct {
	key     string
	due     time.Duration // by when the key must converge
	answers []string      // the distinct ones of its last read through all nodes
}

// disagreements has the keys that have not converged yet.
type disagreements struct {
	byKey   map[string]*disagreement
	pending []*disagreement // not yet looked at, in the order in which they are due
	overdue string          // a key that was still wrong when it was due, or ""
}

// noteDisagreement gives a key the time to settle, but at least some time after the read that may
// have started its repair.
func (f *keyReader) noteDisagreement(key string, answers []string) {
	d := f.disagreements.byKey[key]
	if d == nil {
		if f.disagreements.byKey == nil {
			f.disagreements.byKey = make(map[string]*disagreement)
		}
		d = &disagreement{key: key, due: f.deadlineAfterFirstRound(f.settleDeadline())}
		f.disagreements.byKey[key], f.disagreements.pending = d, append(f.disagreements.pending, d)
	}
	d.answers = answers
}

// noteRound takes the distinct answers for the keys of a round that all nodes have answered, and the
// keys that have not converged.
func (f *keyReader) noteRound(answers map[string][]string, unconverged []string) {
	for _, key := range unconverged {
		if distinct, isAnswered := answers[key]; isAnswered {
			f.noteDisagreement(key, distinct)
			delete(answers, key)
		}
	}

	for key, distinct := range answers {
		// If the key has converged with these answers, they were not what was wrong with it.
		d := f.disagreements.byKey[key]
		if d != nil && key == f.disagreements.overdue && (len(distinct) > 1 || slices.Equal(distinct, d.answers)) {
			f.disagreements.overdue = ""
		}
		delete(f.disagreements.byKey, key)
	}
}

// readDueKeys reads the keys whose time to converge is over, until one is overdue: its nodes still
// differ, or still all give the answer that was wrong.
func (f *keyReader) readDueKeys(ctx context.Context) {
	all := &f.disagreements
	for all.overdue == "" && len(all.pending) > 0 && all.pending[0].due <= f.Now() && ctx.Err() == nil {
		d := all.pending[0]
		all.pending = all.pending[1:]
		if all.byKey[d.key] != d {
			continue
		}

		var distinct []string
		for _, n := range f.replicasOf(ctx, d.key) {
			op, custom, err := f.newFinalRead(n, d.key)
			if err != nil || !f.takesRepeatedReads(n) { // the round reports the error
				continue
			}

			delete(f.prefetched, keyOnNode{d.key, n})
			sent := f.Now()
			done := f.recordSideRequest(f.sendFinalRead(ctx, op, custom))
			if f.countOutcome(done, f.Now()-sent) && !slices.Contains(distinct, done.CopyState()) {
				distinct = append(distinct, done.CopyState())
			}
		}
		if len(distinct) > 1 || len(distinct) == 1 && slices.Equal(distinct, d.answers) {
			all.overdue = d.key
		}
	}
}
