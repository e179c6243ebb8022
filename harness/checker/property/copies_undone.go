package property

import (
	"slices"
	"time"

	"cartwheel/harness/history/timeline"
)

// The checks of W and of durable replicas infer the past from a later read of a copy, which assumes
// that copies only advance. This file finds the evidence against that assumption. The overwrite or
// rollback is then reported only as an overwrite or rollback, and not also as a missing copy or a
// loss in a crash.

// trustedReadDelayMax is how soon after an acknowledgement a read of a copy must end to be trusted
// in a store that undoes writes.
const trustedReadDelayMax = 100 * time.Millisecond

// markIfLostAtEnd records whether the final reads of a key lack an acknowledged write.
func (s *copySamples) markIfLostAtEnd(k *sampledKey) {
	k.lost = slices.ContainsFunc(k.acked, func(w *operation) bool { return s.isLostAtEnd(k, w) })
	s.undoesWrites = s.undoesWrites || k.lost
}

// mayHaveUndone reports whether a copy that lacks a write may have had the write when it was
// acknowledged, and have overwritten it or rolled it back since.
func (s *copySamples) mayHaveUndone(k *sampledKey, read, w *operation) bool {
	return k.firstRollbackAt < timeline.Forever || k.lost && k.showsCompetingPut(read, w) ||
		s.undoesWrites && read.end > w.end+trustedReadDelayMax
}

// showsCompetingPut reports whether a copy shows a put that may have arrived after w, and
// overwritten it.
func (k *sampledKey) showsCompetingPut(read, w *operation) bool {
	return k.typ == Register && slices.ContainsFunc(read.shown, func(value string) bool {
		rival := k.byValue[value]
		return rival != nil && rival.end >= w.inv.Time
	})
}

// mayLossHaveOtherCause reports whether something other than the crash may have taken a write from
// a copy.
func (s *copySamples) mayLossHaveOtherCause(l copyLoss) bool {
	k := l.key
	rival := k.showsCompetingPut(l.now, l.write)
	if k.firstRollbackAt < timeline.Forever {
		// A store that claims nothing about replication may have a primary. If the primary loses a
		// write in a crash, the other nodes copy that loss. In such a store, a rollback after the
		// crash is therefore no sign of another cause.
		return rival || s.claimsReplication() || k.firstRollbackAt < l.restarts[0].From
	}

	disturbed := 0
	for _, n := range s.nodes {
		if !s.isUndisturbed(n, l.write.inv.Time, timeline.Forever) {
			disturbed++
		}
	}

	// Crashes of fewer than W nodes cannot remove all W copies of a write.
	return s.isLostAtEnd(k, l.write) && (rival || disturbed < s.terms.Replication.W)
}
