package checker

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
)

var (
	_ optional.IndexSharer = lostDiskExemptChecker{}
	_ optional.Wrapper     = lostDiskExemptChecker{}
)

// ExceptKeysOnLostDisks wraps a checker of responses so that it skips keys for which all replicas
// of an acknowledged write were lost with their disks. Reads cannot return such a write, and no
// store guarantees to survive that.
func ExceptKeysOnLostDisks(c harness.Checker) harness.Checker {
	if f, ok := c.(filteredChecker); ok { // decide by the wrapped checker's keys whether any read remains
		f.Checker = lostDiskExemptChecker{f.Checker}
		return f
	}
	return lostDiskExemptChecker{c}
}

type lostDiskExemptChecker struct{ harness.Checker }

func (o lostDiskExemptChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return o.CheckBatches(ctx, batch.Of(h))
}

func (o lostDiskExemptChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	if index.DisksLost(h.Shared()) == 0 {
		return batch.Check(ctx, o.Checker, h)
	}
	if hasDiskRollback(h.Shared()) {
		return batch.Check(ctx, Measured(onOldDisks, o.Checker), h)
	}

	gone, err := keysGoneWithDisks(ctx, h)
	if err != nil {
		return batch.Check(ctx, o.Checker, h)
	}

	left := h.Select(func(op *harness.Op) bool { return !gone[op.Key] })
	read := func(op harness.Op) bool { return op.F == harness.Get && op.Kind == harness.OK }
	if len(gone) > 0 && !slices.ContainsFunc(left.Outline(), read) {
		return batch.Check(ctx, Measured("survival of all copies", o.Checker), h)
	}
	return batch.Check(ctx, withOwnIndex(o.Checker), left)
}

// keysGoneWithDisks returns the keys with an acknowledged write whose replicas were all lost.
func keysGoneWithDisks(ctx context.Context, h *batch.History) (map[string]bool, error) {
	gone := map[string]bool{}
	for lines := range h.Batches() {
		x, err := index.Build(ctx, lines)
		if err != nil {
			return nil, err
		}

		for _, k := range x.Keys {
			for i := range k.Writes {
				if k.Writes[i].Acked() && k.IsLostWithDisks(&k.Writes[i]) {
					gone[strings.Clone(k.Name)] = true
				}
			}
		}
	}
	return gone, nil
}

// WithOwnIndex returns a copy of the checker that builds its own index; see [index.Share].
func (o lostDiskExemptChecker) WithOwnIndex() harness.Checker {
	return lostDiskExemptChecker{withOwnIndex(o.Checker)}
}

func (o lostDiskExemptChecker) Rewrap(change func(harness.Checker) harness.Checker) harness.Checker {
	o.Checker = change(o.Checker)
	return o
}
