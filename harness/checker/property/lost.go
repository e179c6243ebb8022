package property

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// LostWritesChecker checks [NoLostWrites] or [NoLostKeys]. A put is lost only if no final read
// shows it. A deleted value is resurrected if any final read shows it.
func (f FinalState) LostWritesChecker() harness.Checker {
	name := map[Type]string{Register: "lasting", Set: "set", List: "list-append", Counter: "tally"}
	return newPerKeyChecker(name[f.Type], f.Type, f.checkLost)
}

// lossCollector collects what the keys of a history have lost.
type lossCollector struct {
	FinalState
	*finding.Collector
	kind   string // the anomaly kind of an ordinary loss
	faults []timeline.Window
	skewed int // losses that clock skew explains

	readers         map[harness.NodeID]bool // the nodes that have answered final reads of keys with losses
	hasFailedReader bool                    // some node has not
}

// add counts the loss of w. The earlier write is the one that a register shows instead, or nil.
func (l *lossCollector) add(kind string, k *keyHistory, w, earlier *operation, explain func() harness.Anomaly) {
	rank, skew := len(k.ops), explainBySkew(earlier, w, l.faults)
	if skew != "" {
		l.skewed, rank = l.skewed+1, 0
	}
	l.NoteKey(kind, k.name, nil)
	l.Add(kind, rank, func() harness.Anomaly {
		a := explain()
		if skew != "" {
			a.Ops = append(a.Ops, lineIndices(earlier)...)
			cause.AttributeToSkew(&a, skew)
		}
		l.addLossTimeline(&a, k, w, l.faults)
		return a
	})
}

func (l *lossCollector) addKey(k *keyHistory, r finalState) {
	for _, m := range r.Losses(!l.NeverRepairs) {
		l.hasFailedReader = l.hasFailedReader || len(r.Failed) > 0
		for _, n := range r.Nodes(r.Reads) {
			l.readers[n] = true
		}

		if put, del := k.findResurrectedPut(m.From); put != nil {
			l.add(replica.Resurrected, k, del, put, func() harness.Anomaly {
				return l.explainResurrected(k, r, put, del, l.faults)
			})
			continue
		}

		w := m.Write
		if del := k.deleteBuryingPut(w, r, l.faults); del != nil {
			l.add(replica.BuriedWrite, k, w, del, func() harness.Anomaly {
				return k.explainHiddenPut(w, del, r)
			})
			continue
		}

		var earlier *operation
		if shown := r.Reads[0].shown; k.typ == Register && len(shown) > 0 {
			earlier = k.byValue[shown[0]]
		}

		l.add(l.kind, k, w, earlier, func() harness.Anomaly {
			return k.explainLostWrite(w, r)
		})
	}
}

func (f FinalState) checkLost(ctx context.Context, keys iter.Seq[*keyHistory], h *batch.History) harness.Finding {
	kinds := map[Type]string{
		Register: replica.LostWrite, Set: datatype.LostElement, List: datatype.LostElement,
		Counter: datatype.LostCount,
	}
	l := lossCollector{
		FinalState: f, faults: timeline.Windows(h.Shared()), kind: kinds[f.Type],
		readers: make(map[harness.NodeID]bool),
	}
	l.Collector = finding.Collect(finding.Terms{}, replica.Resurrected, replica.BuriedWrite, l.kind)
	var written, acked, unread, losable int
	deletes := deleteCounts{tombstoneLifetime: f.TombstoneLifetime}
	for k := range keys {
		if len(k.acked) == 0 {
			continue
		}
		written, acked = written+1, acked+len(k.acked)
		r := f.classify(k)
		if len(r.Reads) == 0 {
			unread++
		}
		if !f.AnyWinner || !k.mayBeDeleted() {
			losable++
		}
		l.addKey(k, r)
		deletes.add(k)
	}

	var doubts []string
	if written == 0 {
		doubts = append(doubts, "no write was acknowledged")
	}
	if unread > 0 {
		doubts = append(doubts, story.Count(unread, "key", "keys")+" could not be read at the end")
	}

	all, writes := story.Count(written, "key", "keys"), story.Count(acked, "acknowledged write", "acknowledged writes")
	// Final reads go through nodes, and do not tell what each node holds.
	where := ", as read through every node"
	if len(l.readers) == 1 || l.hasFailedReader {
		where = ", as read through " + story.Nodes(slices.Sorted(maps.Keys(l.readers)))
	}

	loss := "of " + writes + " were lost" + where
	switch {
	case f.AnyWinner:
		loss = "of " + all + " lost all their acknowledged writes" + where
	case f.Type == Register:
		loss = "of " + all + " lost their last acknowledged write" + where
	case f.Type == Counter:
		loss = "of " + all + " lost acknowledged adds" + where
	}

	l.WithCases(losable)
	result := buildFinding(l.Collector, writes+" of "+all+deletes.summary(), doubts, map[string]float64{
		"keys": float64(written), "acknowledged": float64(acked), "lost": float64(l.Total()),
	}, summaryClause{replica.Resurrected, "of " + all + " had a deleted value resurrected"},
		summaryClause{replica.BuriedWrite, "of " + all + " had a write buried by an older delete"},
		summaryClause{l.kind, loss})
	if written == 0 {
		result = doubt.IfUnknown(result, doubt.RequestsFailed)
	}
	if l.skewed > 0 {
		result.Figures["lost_to_clock_skew"] = float64(l.skewed)
		result.Summary += fmt.Sprintf("; clock skew is the probable cause of %d", l.skewed)
	}

	if f.AnyWinner && result.Verdict == harness.Valid {
		f.AnyWinner = false
		if strict := f.checkLost(ctx, keys, h); strict.Verdict == harness.Invalid {
			result.Summary += "; allowed by the consistency model: " + strict.Summary
			result.Figures["measured/lost"] = strict.Figures["lost"]
		}
	}
	return result
}

// explainLostWrite explains a write that no final read shows.
func (k *keyHistory) explainLostWrite(w *operation, r finalState) harness.Anomaly {
	a := k.explainMissingWrite(w, r, r.DescribeLacking(r.Reads))
	i := slices.IndexFunc(k.ops, func(o *operation) bool {
		return o.isDelete() && o.outcome == harness.Fail && o.done.Time > w.inv.Time
	})
	if i >= 0 && len(r.Reads[0].shown) == 0 {
		a.Ops = append(a.Ops, lineIndices(k.ops[i])...)
		a.Story = slices.Insert(a.Story, 1, fmt.Sprintf(
			"Possible cause: the store has applied the later %s, although it had refused it.", story.Op(*k.ops[i].inv)))
	}
	return a
}
