package checker

import (
	"context"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
)

// Outliving wraps a checker of responses so that it skips keys for which all replicas of an
// acknowledged write were lost with their disks. Reads cannot return such a write, and no store
// guarantees to survive that.
func Outliving(c harness.Checker) harness.Checker {
	if f, ok := c.(filteredChecker); ok { // decide by the wrapped checker's keys whether any read remains
		f.Checker = lostDiskExemptChecker{f.Checker}
		return f
	}
	return lostDiskExemptChecker{c}
}

type lostDiskExemptChecker struct{ harness.Checker }

func (o lostDiskExemptChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	if index.DisksLost(h) == 0 {
		return o.Checker.Check(ctx, h)
	}
	if hasDiskRollback(h) {
		return Measured(onOldDisks, o.Checker).Check(ctx, h)
	}

	x, err := index.Build(ctx, h)
	if err != nil {
		return o.Checker.Check(ctx, h)
	}

	gone := map[string]bool{}
	for _, k := range x.Keys {
		for i := range k.Writes {
			if k.Writes[i].Acked() && k.GoneWithDisks(&k.Writes[i]) {
				gone[k.Name] = true
			}
		}
	}

	left := slices.DeleteFunc(slices.Clone(h), func(op harness.Op) bool { return gone[op.Key] })
	read := func(op harness.Op) bool { return op.F == harness.Get && op.Kind == harness.OK }
	if len(gone) > 0 && !slices.ContainsFunc(left, read) {
		return Measured("survival of all copies", o.Checker).Check(ctx, h)
	}
	return withOwnIndex(o.Checker).Check(ctx, left)
}

// Alone returns a copy of the checker that builds its own index; see [ShareIndex].
func (o lostDiskExemptChecker) Alone() harness.Checker {
	return lostDiskExemptChecker{withOwnIndex(o.Checker)}
}
