package property

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"sort"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// Quorum checks [NoStaleReads] for every read, including the final ones. A register is then
// regular (Lamport, "On interprocess communication", 1986) in the weakest sense for several
// writers: reads need not agree on the order of concurrent writes. Values may repeat.
type Quorum struct {
	Type Type
	// AnyWinner is for last-write-wins, where a wrong clock may let an earlier write beat a later
	// one. A read is then stale only if it shows nothing that was written, or if another read
	// proves that the write which the first read misses is the winner.
	AnyWinner bool
	// MayApplyTwice is set if the store may apply an indeterminate write twice.
	MayApplyTwice bool
}

// StaleReadsChecker returns the checker of stale reads.
func (q Quorum) StaleReadsChecker() harness.Checker {
	return diskLossExemptingChecker{newPerKeyChecker("recency", q.Type, q.check), q.Type == Register}
}

// RegularityChecker checks [NoPhantoms] and [NoStaleReads].
func (q Quorum) RegularityChecker() harness.Checker {
	return WithDiskLossExemption(newPerKeyChecker("quorum", q.Type,
		func(ctx context.Context, keys iter.Seq[*keyHistory], h *batch.History) harness.Finding {
			phantoms := newPhantomCheck(q.Type, false).check(ctx, keys, h)
			if phantoms.Verdict == harness.Valid {
				return q.check(ctx, keys, h)
			}
			return withViolations(phantoms, q.check(ctx, keys, h))
		}))
}

// ackedWrites holds the acknowledged writes of a key, to find those that a read misses.
type ackedWrites struct {
	*keyHistory
	anyWinner, mayApplyTwice bool
	writes                   []*operation // in the order of their acknowledgements
	// One of writes[:i+1] has replaced every write that ended before replaced[i].
	replacedBefore []time.Duration
	sums           []int                     // counter: the sum of writes[:i+1]
	lastRead       map[*operation]*operation // with anyWinner: the last read that showed each write
}

func (k *keyHistory) indexAckedWrites(anyWinner bool) *ackedWrites {
	a := &ackedWrites{keyHistory: k, anyWinner: anyWinner, writes: slices.Clone(k.acked)}
	slices.SortFunc(a.writes, func(v, w *operation) int { return cmp.Compare(v.end, w.end) })
	if anyWinner {
		a.lastRead = make(map[*operation]*operation)
		for r := range k.successfulReads() {
			if w, _ := k.newestShownWrite(r); w != nil {
				a.lastRead[w] = r
			}
		}
	}

	a.replacedBefore, a.sums = make([]time.Duration, len(a.writes)), make([]int, len(a.writes))
	replaced, sum := -timeline.Forever, 0
	for i, w := range a.writes {
		if !anyWinner {
			replaced = max(replaced, w.inv.Time)
		} else if r := a.lastRead[w]; r != nil { // r shows that w won against all earlier writes
			replaced = max(replaced, min(w.inv.Time, r.inv.Time))
		}
		sum += w.number
		a.replacedBefore[i], a.sums[i] = replaced, sum
	}
	return a
}

// ackedBefore returns the writes that were acknowledged before a time.
func (a *ackedWrites) ackedBefore(t time.Duration) []*operation {
	return a.writes[:sort.Search(len(a.writes), func(i int) bool { return a.writes[i].end >= t })]
}

// firstReplacingWrite returns the first write that replaced w and was acknowledged before a time,
// or nil. A nil w stands for the initial state.
func (a *ackedWrites) firstReplacingWrite(w *operation, t time.Duration) *operation {
	if w != nil && w.inv.Action == InitialPutAction {
		return firstWriteWhere(a.ackedBefore(t), func(i int) bool { return a.writes[i] != w })
	}
	return firstWriteWhere(a.ackedBefore(t), func(i int) bool { return w == nil || a.replacedBefore[i] > w.end })
}

// firstWriteWhere returns the first write whose index satisfies holds, or nil. It uses binary
// search, so holds must also be true for all later indices.
func firstWriteWhere(writes []*operation, holds func(i int) bool) *operation {
	if i := sort.Search(len(writes), holds); i < len(writes) {
		return writes[i]
	}
	return nil
}

// writeMissedBy returns the write whose acknowledgement made a read's answer stale, or nil.
func (a *ackedWrites) writeMissedBy(r *operation) *operation {
	switch {
	case a.decremented:
		if before := a.ackedBefore(r.inv.Time); len(before) > 0 && a.lacksAdds(r, a.mayApplyTwice) {
			return before[len(before)-1]
		}
	case a.typ == Counter && a.anyWinner && r.number > 0:
		// A count does not show which write has won, so the read proves nothing.
	case a.typ == Counter:
		return firstWriteWhere(a.ackedBefore(r.inv.Time), func(i int) bool { return a.sums[i] > r.number })
	case a.typ == Register || a.anyWinner:
		if w, known := a.newestShownWrite(r); known {
			return a.firstReplacingWrite(w, r.inv.Time)
		}
	default:
		shown := r.shown
		if a.typ == List {
			shown = slices.Sorted(slices.Values(shown))
		}
		for _, w := range a.ackedBefore(r.inv.Time) {
			if _, found := slices.BinarySearch(shown, w.value); !found {
				return w
			}
		}
	}
	return nil
}

func (q Quorum) check(ctx context.Context, keys iter.Seq[*keyHistory], h *batch.History) harness.Finding {
	found, faults := finding.Collect(finding.Terms{}, causality.Stale), timeline.Windows(h.Shared())
	var ages []time.Duration
	var reads, afterWrite, finalKeys, staleKeys int
	for k := range keys {
		if ctx.Err() != nil {
			break
		}

		acked := k.indexAckedWrites(q.AnyWinner)
		acked.mayApplyTwice = q.MayApplyTwice
		report := func(r *operation) (missed *operation) {
			if missed = acked.writeMissedBy(r); missed != nil {
				found.AddAt(causality.Stale, r.inv.Index-missed.inv.Index, r.done.Index,
					func() harness.Anomaly { return acked.explain(r, missed, faults) })
			}
			return missed
		}

		var finals []*operation
		for r := range k.successfulReads() {
			if r.inv.F == harness.ReplicaRead {
				finals = append(finals, r)
				continue
			}
			reads++
			if len(acked.ackedBefore(r.inv.Time)) > 0 {
				afterWrite++
			}
			if w := report(r); w != nil {
				ages = append(ages, r.inv.Time-w.end)
			}
		}

		// The runner repeats the final reads while a key is wrong, so all final reads of a key
		// count as one.
		if len(finals) > 0 && len(acked.writes) > 0 {
			finalKeys++
		}
		if slices.ContainsFunc(finals, func(r *operation) bool { return report(r) != nil }) {
			staleKeys++
		}
	}

	figures := map[string]float64{"reads": float64(reads), "stale": float64(len(ages))}
	finding.Percentiles(figures, "stale_seconds", ages, time.Duration.Seconds)
	checked := fmt.Sprintf("%s, %d of them after an acknowledged write",
		story.Count(reads, "read", "reads"), afterWrite)
	if finalKeys > 0 {
		checked += ", and the final reads of " + story.Count(finalKeys, "key", "keys")
		figures["stale_final_keys"] = float64(staleKeys)
	}

	f := found.WithCases(afterWrite+finalKeys).Finding(checked, nil, figures)
	if f.Verdict == harness.Invalid {
		f.Summary = staleSummary(figures)
	}
	return f
}

func staleSummary(figures map[string]float64) string {
	var parts []string
	if figures["stale"] > 0 {
		parts = append(parts, fmt.Sprintf("%.0f of %.0f reads were stale, by up to %.3f s, with a median of %.3f s",
			figures["stale"], figures["reads"], figures["stale_seconds_max"], figures["stale_seconds_p50"]))
	}
	if keys := int(figures["stale_final_keys"]); keys > 0 {
		parts = append(parts, "the final reads of "+story.Count(keys, "key", "keys")+" were stale")
	}
	return strings.Join(parts, "; ")
}

// explain describes how read r misses write w.
func (a *ackedWrites) explain(r, w *operation, faults []timeline.Window) harness.Anomaly {
	out := harness.Anomaly{
		Key:     a.name,
		Element: w.value,
		Ops:     lineIndices(w, r),
		Story: []string{
			fmt.Sprintf("%s%s was acknowledged at %s, but the later %s still showed %s.", story.Subject(*w.inv),
				story.With(" of key ", a.name), story.Time(w.end), story.Op(*r.inv), a.describeRead(r)),
		},
	}
	if a.typ == Counter {
		out.Story = append(out.Story,
			fmt.Sprintf("The adds acknowledged by then sum to %d.", sumAdds(a.ackedBefore(r.inv.Time))))
	}

	if old, _ := a.newestShownWrite(r); old != nil && old.inv.Action == InitialPutAction {
		out.Ops = append(out.Ops, lineIndices(old)...)
		out.Story = append(out.Story, "That is the initial value.")
	} else if old != nil && (a.typ == Register || a.anyWinner) {
		out.Ops = append(out.Ops, lineIndices(old)...)
		if proof := a.lastRead[w]; proof != nil {
			out.Ops = append(out.Ops, lineIndices(proof)...)
			out.Story = append(out.Story,
				fmt.Sprintf("Timestamps do not explain it: %s showed %s.", story.Op(*proof.inv), a.describeRead(proof)))
		} else if skew := explainBySkew(old, w, faults); skew != "" {
			cause.AttributeToSkew(&out, skew)
		}
	}

	replicas := cause.ReplicasOf(a.history, a.name, w.inv.Node, r.inv.Node)
	addFaultsBetween(&out, replicas.RelevantFaults(faults), w.inv.Time, r.end)
	return out
}

// addFaultsBetween adds the first faults of a period to an anomaly.
func addFaultsBetween(a *harness.Anomaly, faults []timeline.Window, from, to time.Duration) {
	for _, v := range faults {
		if v.Begun <= to && from <= v.To && len(a.Faults) < shownFaultsMax {
			a.Faults = append(a.Faults, v.Fault.ID)
		}
	}
}

// WithStalenessSummary adapts the summary of a checker of stale reads for a store that allows stale
// reads. The summary says how stale the reads were, and names the model that would forbid them.
func WithStalenessSummary(recency harness.Checker, forbiddenBy harness.ConsistencyModel) harness.Checker {
	return batch.NewChecker(recency.Name(), func(ctx context.Context, h *batch.History) harness.Finding {
		f := batch.Check(ctx, recency, h)
		if f.Verdict == harness.Invalid {
			f.Summary = staleSummary(f.Figures)
		}
		f.Summary += "; if R + W > N, use --promises " + string(forbiddenBy)
		return f
	})
}
