package checker

import (
	"context"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/optional"
)

var (
	_ optional.IndexSharer = keyExemptingChecker{}
	_ optional.Wrapper     = keyExemptingChecker{}
)

// ExceptKeysOnLostDisks wraps a checker of responses. It exempts the keys for which all replicas of
// an acknowledged write were lost with their disks, and those that were on a disk which was rolled
// back. Such a node has lost writes without noticing, and still counts towards quorums.
func ExceptKeysOnLostDisks(c harness.Checker) harness.Checker {
	return exceptKeys(c, exemption.LostDisk, func(ctx context.Context, h *batch.History) map[string]bool {
		losses := timeline.Attempts(h.Shared()).Losing(timeline.LosesDisk)
		if len(losses) == 0 {
			return nil
		}

		keys := keysGoneWithDisks(ctx, h)
		maps.Copy(keys, keysWrittenBefore(losses.Where(isRollback), h))
		return keys
	})
}

// ExceptAfterDiskLoss is [ExceptKeysOnLostDisks] for responses that do not name the nodes which stored
// a write. With W = 2, a write survives the loss of one disk, and the final reads survive a rollback.
func ExceptAfterDiskLoss(c harness.Checker) harness.Checker {
	final, _ := c.(finalReadsChecker)
	return exceptKeys(c, exemption.LostDisk, func(_ context.Context, h *batch.History) map[string]bool {
		losses := timeline.Attempts(h.Shared()).Losing(timeline.LosesDisk)
		if len(losses.Nodes()) < 2 {
			losses = losses.Where(func(w timeline.Window) bool { return isRollback(w) && !final.onlyFinalReads })
		}
		return keysWrittenBefore(losses, h)
	})
}

// exceptAfterClockSkew exempts the keys that were in use after a fault had set a clock.
func exceptAfterClockSkew(c harness.Checker) harness.Checker {
	return exceptKeys(c, exemption.WrongClock, func(_ context.Context, h *batch.History) map[string]bool {
		clocks := timeline.Attempts(h.Shared()).Clocks()
		if !clocks.WereSkewedBy(timeline.Forever) {
			return nil
		}
		return keysWhere(h, func(op *harness.Op) bool { return clocks.WereSkewedBy(op.Time) })
	})
}

func isRollback(w timeline.Window) bool { return w.Fault.RewindsDisk() }

// keysWrittenBefore returns the keys with a write that may have been on one of some lost disks.
func keysWrittenBefore(losses timeline.Faults, h *batch.History) map[string]bool {
	if len(losses) == 0 {
		return nil
	}
	end := timeline.Attempts(h.Shared()).LastLossEnd(losses)
	return keysWhere(h, func(op *harness.Op) bool { return op.Time <= end && op.Process >= 0 && op.F != harness.Get })
}

func keysWhere(h *batch.History, match func(*harness.Op) bool) map[string]bool {
	keys := make(map[string]bool)
	for op := range h.Lines() {
		if op.Key != "" && !keys[op.Key] && match(op) {
			keys[strings.Clone(op.Key)] = true
		}
	}
	return keys
}

// keysGoneWithDisks returns the keys with an acknowledged write whose replicas were all lost.
func keysGoneWithDisks(ctx context.Context, h *batch.History) map[string]bool {
	gone := make(map[string]bool)
	for lines := range h.Batches() {
		x, err := index.Build(ctx, lines)
		if err != nil { // the wrapped checker reports that
			continue
		}

		for _, k := range x.Keys {
			if slices.ContainsFunc(k.Writes, func(w index.Write) bool { return w.Acked() && k.IsLostWithDisks(&w) }) {
				gone[strings.Clone(k.Name)] = true
			}
		}
	}
	return gone
}

// A keyExemptingChecker hides some keys from a checker, and counts them as exempt cases of its claim.
type keyExemptingChecker struct {
	harness.Checker
	exemption  exemption.ID
	exemptKeys func(context.Context, *batch.History) map[string]bool
}

func exceptKeys(
	c harness.Checker, id exemption.ID, keys func(context.Context, *batch.History) map[string]bool,
) harness.Checker {
	if f, ok := c.(filteredChecker); ok { // only the wrapped checker's keys are cases
		f.Checker = keyExemptingChecker{f.Checker, id, keys}
		return f
	}
	return keyExemptingChecker{c, id, keys}
}

func (c keyExemptingChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c keyExemptingChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	exempt := c.exemptKeys(ctx, h)
	if len(exempt) == 0 {
		return batch.Check(ctx, c.Checker, h)
	}

	h = h.Select(func(op *harness.Op) bool { return !exempt[op.Key] })
	read := keysWhere(h, func(op *harness.Op) bool { return op.F == harness.Get && op.Kind == harness.OK })
	f := harness.Finding{Checker: c.Name(), Verdict: harness.Valid, Summary: "checked nothing"}
	if len(read) > 0 {
		f = batch.Check(ctx, withOwnIndex(c.Checker), h)
	}

	f.Summary += "; skipped " + story.Count(len(exempt), "key", "keys") + " " + c.exemption.Reason()
	if f.Exempt = claim.SumOfExemptions(f.Exempt, map[string]int{string(c.exemption): len(exempt)}); !f.Unchecked {
		f.Checked = len(read)
	}
	f.Unchecked = f.Verdict == harness.Valid && (f.Unchecked || !claim.HasEnoughCases(f.Checked, f.Exempt))
	return f
}

// WithOwnIndex returns a copy of the checker that builds its own index; see [index.Share].
func (c keyExemptingChecker) WithOwnIndex() harness.Checker { return c.Rewrap(withOwnIndex) }

func (c keyExemptingChecker) Rewrap(change func(harness.Checker) harness.Checker) harness.Checker {
	c.Checker = change(c.Checker)
	return c
}
