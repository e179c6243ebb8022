package property

import (
	"context"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
	"cartwheel/harness/history"
)

// diskLosses are the periods in which faults destroyed, damaged or rolled back a disk.
// Its node then counts towards read quorums without the writes that it has acknowledged, so quorums
// no longer overlap until a repair, whose time is unknown.
type diskLosses []span

// diskLossesOf includes faults that failed, since they may have done the damage.
func diskLossesOf(h []harness.Op) (losses diskLosses) {
	for _, w := range timeline.Attempts(h) {
		switch {
		case w.Fault.DiskLoss() == harness.NoDiskLoss:
		case w.HealFailed:
			losses = append(losses, span{w.Begun, timeline.Forever})
		default:
			losses = append(losses, span{w.Begun, w.Healed})
		}
	}
	return losses
}

// between reports whether a disk may have been lost between a write's call and a read's answer.
func (d diskLosses) between(written, read time.Duration) bool {
	for _, s := range d {
		if written <= s.to && s.from <= read {
			return true
		}
	}
	return false
}

// OnIntactDisks hides from a checker of stale reads what happens to a key after a disk that may
// have held it was lost. Keys that are first written later are checked in full.
func OnIntactDisks(c harness.Checker) harness.Checker { return intactDisks{c} }

type intactDisks struct{ harness.Checker }

func (c intactDisks) Check(ctx context.Context, h []harness.Op) harness.Finding {
	losses := diskLossesOf(h)
	if len(losses) == 0 {
		return c.Checker.Check(ctx, h)
	}
	h = slices.Clone(h)
	written, skipped := make(map[string]time.Duration), 0
	for _, p := range history.Pairs(h) {
		inv := &h[p.Invoke]
		first, known := written[inv.Key]
		switch {
		case !known && inv.Changes():
			written[inv.Key] = inv.Time
		case !known || p.Completion < 0 || inv.F != harness.Get && inv.F != harness.ReplicaRead:
		case h[p.Completion].Kind == harness.OK && losses.between(first, h[p.Completion].Time):
			h[p.Completion].Kind = harness.Fail
			skipped++
		}
	}
	f := c.Checker.Check(ctx, h)
	if skipped > 0 {
		f.Summary += "; skipped " + story.Count(skipped, "read", "reads") + " after the loss of a disk"
	}
	return f
}
