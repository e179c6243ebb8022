package checker

import (
	"context"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
)

var _ optional.Wrapper = diskLossChecker{}

// ExceptAfterDiskLoss wraps a checker so that its anomalies are only measured if more disks were
// lost than a write can survive. Use it when responses do not name the nodes that stored a write.
// With W = 2, a write survives the loss of one disk.
func ExceptAfterDiskLoss(c harness.Checker) harness.Checker { return diskLossChecker{c} }

type diskLossChecker struct{ harness.Checker }

func (c diskLossChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c diskLossChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	if final, _ := c.Checker.(finalReadsChecker); hasDiskRollback(h.Shared()) && !final.onlyFinalReads {
		return batch.Check(ctx, Measured(onOldDisks, c.Checker), h)
	}
	if index.DisksLost(h.Shared()) > 1 {
		return batch.Check(ctx, Measured("survival of several lost disks", c.Checker), h)
	}
	return batch.Check(ctx, c.Checker, h)
}

const onOldDisks = "recency on a disk that was rolled back"

// hasDiskRollback reports whether a node was restarted on an old copy of its disk. Such a node has
// lost acknowledged writes without noticing, and still counts towards quorums.
func hasDiskRollback(h []harness.Op) bool {
	return slices.ContainsFunc(h, func(op harness.Op) bool {
		return op.Fault != nil && op.Fault.RewindsDisk()
	})
}

// clockSkewExemptChecker wraps a checker that relies on accurate clocks. If a fault skewed a clock,
// its anomalies are only measured.
type clockSkewExemptChecker struct{ harness.Checker }

func (c clockSkewExemptChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c clockSkewExemptChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	if slices.ContainsFunc(h.Shared(), func(op harness.Op) bool { return op.Fault != nil && op.Fault.Skew != nil }) {
		return batch.Check(ctx, Measured("expiry under clock skew", c.Checker), h)
	}
	return batch.Check(ctx, c.Checker, h)
}

func (c diskLossChecker) Rewrap(change func(harness.Checker) harness.Checker) harness.Checker {
	c.Checker = change(c.Checker)
	return c
}
