package property

import (
	"context"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// onIntactDisks returns the acknowledged writes that cannot have been on a disk that was lost by a
// time.
func (a *ackedWrites) onIntactDisks(losses timeline.Spans, by time.Duration) *ackedWrites {
	if len(losses) == 0 {
		return a
	}
	intact := *a.keyHistory
	intact.acked = slices.DeleteFunc(slices.Clone(a.acked), func(w *operation) bool {
		return losses.Overlap(w.inv.Time, by)
	})
	return intact.indexAckedWrites(a.anyWinner)
}

// WithDiskLossExemption wraps a checker of stale reads. Once a disk that may have held a key is
// lost, the later reads of that key are hidden from the checker, because quorums need no longer
// overlap. Keys that are first written after the loss are checked in full.
func WithDiskLossExemption(c harness.Checker) harness.Checker {
	return diskLossExemptingChecker{Checker: c}
}

type diskLossExemptingChecker struct {
	harness.Checker
	// overwrites says that each write replaces the whole value. A key is then checked again once it
	// has been rewritten.
	overwrites bool
}

func (c diskLossExemptingChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c diskLossExemptingChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	losses := timeline.Attempts(h.Shared()).DiskLosses()
	if len(losses) == 0 {
		return batch.Check(ctx, c.Checker, h)
	}

	reads := claim.CaseCounter{Name: string(NoStaleReads), Singular: "read", Plural: "reads"}
	for lines := range h.Batches() {
		c.hideReadsAfterDiskLoss(lines, losses, &reads)
	}
	skipped := reads.Result("").Exempt[string(exemption.LostDisk)]

	h = h.Map(func(lines []harness.Op) []harness.Op {
		return c.hideReadsAfterDiskLoss(lines, losses, new(claim.CaseCounter))
	})
	f := batch.Check(ctx, c.Checker, h)
	if skipped == 0 {
		return f
	}
	f.Summary += "; skipped " + story.Count(skipped, "read", "reads") + " " + exemption.LostDisk.Reason()
	if f.Verdict == harness.Valid {
		f.Claims = []harness.ClaimResult{reads.Result("leave out the faults that lose data, or raise --gap-time")}
	}
	return f
}

// hideReadsAfterDiskLoss returns a copy of a history in which the reads that a lost disk may
// explain have failed. It counts these reads as exempt, and the other reads that must show a write
// as checked.
func (c diskLossExemptingChecker) hideReadsAfterDiskLoss(
	h []harness.Op, losses timeline.Spans, reads *claim.CaseCounter,
) []harness.Op {
	h = slices.Clone(h)
	writes := make(map[string][]operation)
	for _, call := range calls.FromHistory(h) {
		o := operationOf(call)
		earlier := writes[o.inv.Key]
		switch {
		case o.inv.Changes():
			writes[o.inv.Key] = append(earlier, o)
		case len(earlier) == 0 || o.outcome != harness.OK:
		case o.inv.F != harness.Get && o.inv.F != harness.ReplicaRead:
		case losses.Overlap(c.oldestRequiredWriteTime(earlier, o), o.end):
			o.done.Kind = harness.Fail
			reads.Exempt(exemption.LostDisk)
		case slices.ContainsFunc(earlier, func(w operation) bool { return w.mustShowIn(o) }):
			reads.Pass()
		}
	}
	return h
}

// mustShowIn reports whether a read is stale unless it shows this write or a later one.
func (o *operation) mustShowIn(read operation) bool {
	return o.end < read.inv.Time && o.inv.Action != otherZoneAction
}

// oldestRequiredWriteTime returns the start time of the oldest write that a read may have to show.
func (c diskLossExemptingChecker) oldestRequiredWriteTime(writes []operation, read operation) time.Duration {
	for i := len(writes) - 1; i > 0 && c.overwrites; i-- {
		if writes[i].mustShowIn(read) {
			return writes[i].inv.Time
		}
	}
	return writes[0].inv.Time
}
