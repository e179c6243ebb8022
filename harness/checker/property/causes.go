package property

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// shownFaultsMax is how many faults an anomaly names.
const shownFaultsMax = 3

// addLossTimeline extends the evidence of the missing write w by the last read that showed w, the
// first read that missed w, and the faults before that miss. If only some nodes lack w at the end,
// only the reads through those nodes count.
func (f FinalState) addLossTimeline(a *harness.Anomaly, k *keyHistory, w *operation, faults []timeline.Window) {
	if k.typ == Counter {
		k.addLowCountTimeline(a, faults, f.MayApplyTwice)
		return
	}

	s := f.classify(k)
	var seen, missed *operation
	for _, r := range k.ops {
		elsewhere := len(s.Lagging) < len(s.Reads) && !slices.Contains(nodesOf(s.Lagging), r.inv.Node)
		switch {
		case r.isWrite() || r.inv.Time < w.end || elsewhere:
		case slices.Contains(r.shown, w.value), w.isDelete() && len(r.shown) == 0:
			seen, missed = r, nil
		case missed == nil && (k.typ != Register || k.readPredatesWrite(r, w)):
			missed = r
		}
	}

	if missed == nil {
		return
	}

	loss := cause.LostWriteTimes{Sent: w.inv.Time, Acked: w.end, MissedAt: missed.end, Coordinator: w.inv.Node}
	loss.Replicas = cause.ReplicasOf(k.history, k.name, w.inv.Node, missed.inv.Node)
	if seen != nil {
		loss.LastSeenAt, a.Ops = seen.inv.Time, append(a.Ops, lineIndices(seen)...)
	}
	a.Ops = append(a.Ops, lineIndices(missed)...)
	loss.AttributeToFaults(a, faults)
}

// PrependMissedWriteExplanation puts a simpler account at the start of the explanation of a
// non-linearizable register. It does so only if the anomaly's evidence is a read that lacks an
// acknowledged put.
func PrependMissedWriteExplanation(a *harness.Anomaly, h []harness.Op) {
	if a.Kind != notLinearizable {
		return
	}

	var own []harness.Op
	for _, op := range h {
		if op.Key == a.Key && op.Process != harness.NemesisProcess {
			own = append(own, op)
		}
	}

	other := func(op harness.Op) bool { return op.Changes() && op.F != harness.Put }
	keys, err := groupByKey(Register, own)
	if err != nil || len(keys) != 1 || slices.ContainsFunc(own, other) {
		return
	}

	k, f, faults := keys[0], FinalState{Type: Register}, timeline.Windows(h)
	k.history = h
	named := func(o *operation) bool { return slices.Contains(a.Ops, o.inv.Index) }
	var plain harness.Anomaly
	if fr := f.classify(k); fr.Class == finalstate.Lost && named(fr.Missing[0].Write) {
		plain = k.explainLostWrite(fr.Missing[0].Write, fr)
		f.addLossTimeline(&plain, k, fr.Missing[0].Write, faults)
	}

	for _, r := range k.ops {
		if plain.Story != nil || r.isWrite() || !named(r) {
			continue
		}
		i := slices.IndexFunc(k.acked, func(w *operation) bool {
			return named(w) && w.end < r.inv.Time && k.readPredatesWrite(r, w)
		})
		if i >= 0 {
			w := k.acked[i]
			plain.Story = []string{fmt.Sprintf("%s of key %s was acknowledged at %s, but %s showed %s.",
				story.Subject(*w.inv), k.name, story.Time(w.end), describeReadTime(r), k.describeRead(r))}
			loss := cause.LostWriteTimes{Sent: w.inv.Time, Acked: w.end, MissedAt: r.end, Coordinator: w.inv.Node}
			loss.Replicas = cause.ReplicasOf(h, k.name, w.inv.Node, r.inv.Node)
			loss.AttributeToFaults(&plain, faults)
		}
	}
	a.Story, a.Faults = append(plain.Story, a.Story...), plain.Faults
}

func describeReadTime(r *operation) string { return story.Op(*r.inv) + " at " + story.Time(r.end) }

// addLowCountTimeline is addLossTimeline for a counter, whose reads do not show which add is
// missing.
func (k *keyHistory) addLowCountTimeline(a *harness.Anomaly, faults []timeline.Window, doubles bool) {
	var short *operation
	for _, r := range slices.Backward(k.ops) {
		if r.isWrite() {
			continue
		}
		if k.lacksAdds(r, doubles) {
			short = r
		} else if r.inv.Process >= 0 {
			break
		}
	}

	if short == nil {
		return
	}

	text := "The count was too low from " + describeReadTime(short) + " on."
	if k.decremented {
		text = "The count lacked an increment or a decrement from " + describeReadTime(short) + " on."
	}

	for _, w := range slices.Backward(faults) {
		a.Faults = []string{}
		if w.From <= short.end && w.To >= k.acked[0].inv.Time {
			a.Faults = []string{w.Fault.ID}
			break
		}
	}
	a.Ops, a.Story = append(a.Ops, lineIndices(short)...), slices.Insert(a.Story, 1, text)
}

// A clockOffsetBound is a bound on how far a node's clock was ahead during an operation.
type clockOffsetBound struct {
	offset time.Duration // negative: behind
	node   harness.NodeID
	fault  string
	exact  bool // the offset was constant during the operation
}

// clockOffsetBounds returns the least and the greatest error of a node's clock during an operation.
func clockOffsetBounds(o *operation, n harness.NodeID, faults []timeline.Window) (low, high clockOffsetBound) {
	var all []clockOffsetBound
	steady := false // skewed during all of the operation
	for _, v := range faults {
		skew := v.Fault.Skew
		overlaps := v.Begun <= o.end && o.inv.Time <= v.To
		if skew == nil || !overlaps || !slices.Contains(v.Fault.Nodes, n) {
			continue
		}
		steady = steady || skew.Strobe == 0 && v.From <= o.inv.Time && o.end <= v.LastConfirmedActive
		on := harness.Skew{Offset: skew.Offset, Drift: skew.Drift}
		all = append(all, clockOffsetBound{on.At(max(0, o.inv.Time-v.From)), n, v.Fault.ID, false},
			clockOffsetBound{on.At(min(o.end, v.To) - v.Begun), n, v.Fault.ID, false})
	}

	if !steady {
		all = append(all, clockOffsetBound{})
	}

	slices.SortFunc(all, func(a, b clockOffsetBound) int { return int(a.offset - b.offset) })
	low, high = all[0], all[len(all)-1]
	low.exact = low.offset == high.offset
	high.exact = low.exact
	return low, high
}

// explainBySkew returns an explanation if clock skew may have given an earlier write a later
// timestamp than the lost one, and otherwise "". Timestamps usually come from the node that
// receives the request. Other nodes' clocks are considered only if no other kind of fault was
// active after the lost write began.
func explainBySkew(earlier, lost *operation, faults []timeline.Window) string {
	if earlier == nil || earlier.end >= lost.inv.Time {
		return ""
	}

	pairs := [][2]harness.NodeID{{earlier.inv.Node, lost.inv.Node}}
	if !slices.ContainsFunc(faults, func(v timeline.Window) bool {
		return v.Fault.Skew == nil && v.To >= lost.inv.Time
	}) {
		for _, v := range faults {
			for _, n := range v.Fault.Nodes {
				pairs = append(pairs, [2]harness.NodeID{n, n}, [2]harness.NodeID{n, lost.inv.Node},
					[2]harness.NodeID{earlier.inv.Node, n})
			}
		}
	}

	gap := lost.inv.Time - earlier.end
	for _, p := range pairs {
		_, first := clockOffsetBounds(earlier, p[0], faults)
		second, _ := clockOffsetBounds(lost, p[1], faults)
		if first.offset-second.offset >= gap {
			errs := slices.Concat(first.describe("first"), second.describe("second"))
			return fmt.Sprintf("%s ended %.3f s before %s began, "+
				"but %s. A last-write-wins store then keeps the earlier write.",
				story.Subject(*earlier.inv), gap.Seconds(), story.Op(*lost.inv), strings.Join(errs, ", and "))
		}
	}
	return ""
}

func (e clockOffsetBound) describe(which string) []string {
	if e.offset == 0 {
		return nil
	}
	way := "ahead"
	if e.offset < 0 {
		way = "behind"
	}
	was := "was"
	if !e.exact {
		was = "may have been as much as"
	}
	return []string{fmt.Sprintf("during the %s the clock of %s %s %s %s (%s)",
		which, e.node, was, formatSeconds(e.offset.Abs()), way, e.fault)}
}
