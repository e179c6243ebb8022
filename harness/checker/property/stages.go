package property

import (
	"context"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/history/batch"
)

// FirstViolationPerKey runs checkers in order. For each key, it reports only the violations of the
// first checker that finds any, because later checkers would describe the same violation less
// exactly. The later checkers still run on the remaining keys, so that a violation on one key does
// not hide a violation on another. The combined checker has the first checker's name, and returns
// that checker's finding if all findings are valid.
func FirstViolationPerKey(stages ...harness.Checker) harness.Checker {
	return batch.NewChecker(stages[0].Name(), func(ctx context.Context, h *batch.History) (worst harness.Finding) {
		for i, stage := range stages {
			f := batch.Check(ctx, stage, h)
			if i == 0 || worst.Verdict == harness.Valid && f.Verdict != harness.Valid {
				worst = f
			} else {
				worst = withViolations(worst, f)
			}
			if f.Verdict == harness.Invalid && i < len(stages)-1 {
				h = h.Map(func(lines []harness.Op) []harness.Op { return withoutViolatedKeys(ctx, stage, lines) })
			}
			n := f.Counts
			if n[replica.LostWrite]+n[replica.Resurrected]+n[replica.BuriedWrite] > 0 {
				h = h.Map(withoutOverwrittenLosses)
			}
		}
		return worst
	})
}

// withViolations adds the violations of the finding more, if it has any, to f. If only more is
// invalid, the result is more.
func withViolations(f, more harness.Finding) harness.Finding {
	if more.Verdict != harness.Invalid {
		return f
	}
	if f.Verdict != harness.Invalid {
		return more
	}

	f.Summary += "; " + more.Summary
	f.Anomalies = slices.Concat(f.Anomalies, more.Anomalies)
	counts := map[string]int{}
	maps.Copy(counts, f.Counts)
	for kind, n := range more.Counts {
		counts[kind] += n
	}

	f.Counts = counts
	return f
}

// withoutViolatedKeys removes the keys on which a checker finds a violation. A finding lists only a
// few anomalies, so it may not name all such keys. Each key is therefore checked alone, together
// with the lines that have no key.
func withoutViolatedKeys(ctx context.Context, c harness.Checker, h []harness.Op) []harness.Op {
	if c.Check(ctx, h).Verdict == harness.Valid { // as most batches are
		return h
	}

	byKey := map[string][]harness.Op{}
	for _, op := range h {
		byKey[op.Key] = append(byKey[op.Key], op)
	}
	violated := map[string]bool{}
	for key, ops := range byKey {
		if ctx.Err() != nil {
			return nil
		}
		if key != "" {
			ops = append(ops, byKey[""]...)
			slices.SortStableFunc(ops, func(a, b harness.Op) int { return a.Index - b.Index })
		}
		violated[key] = c.Check(ctx, ops).Verdict == harness.Invalid
	}
	return withoutKeys(h, violated)
}

// withoutOverwrittenLosses removes the registers that lost a write which a later write then
// overwrote, so that the final state does not show the loss. It is called once the final state has
// shown a loss on another key. Later checkers would report these keys under another name, although
// the violation is the same.
func withoutOverwrittenLosses(h []harness.Op) []harness.Op {
	keys, _ := groupByKey(Register, h) // no error: any response is a valid register value
	lost := map[string]bool{}
	for _, k := range keys {
		acked, missed := k.indexAckedWrites(false), map[*operation]bool{}
		for r := range k.successfulReads() {
			if w := acked.writeMissedBy(r); w != nil {
				missed[w] = true
			} else if w, _ := k.newestShownWrite(r); w != nil {
				delete(missed, w) // the earlier read was only stale
			}
		}
		lost[k.name] = len(missed) > 0
	}
	return withoutKeys(h, lost)
}

func withoutKeys(h []harness.Op, keys map[string]bool) []harness.Op {
	return slices.DeleteFunc(slices.Clone(h), func(op harness.Op) bool {
		return keys[op.Key] && (op.Key != "" || op.Process >= 0)
	})
}
