package replica

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// Kinds of anomalies that [Convergence] finds.
const (
	Divergent      = "divergent"       // copies of a key differ
	MissingReplica = "missing-replica" // a replica lacks a key that others hold
	// StaleReplica is a key for which some nodes return all acknowledged writes, and others do
	// not.
	StaleReplica = "stale-replica"
)

// Convergence checks that all replicas of a key are equal in the last round of final reads, after
// all faults are healed and the cluster is quiescent (section 4.7 of the paper). If the cluster
// was not quiescent and the replicas still changed between rounds, a difference may only be a
// delay, and the verdict is unknown. The figures report how long keys took to converge.
func Convergence() harness.Checker { return index.NewKeyChecker("convergence", checkConvergence) }

func checkConvergence(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(Divergent, MissingReplica, StaleReplica)
	copies, compared, unread, partial, moving, half, late := 0, 0, 0, 0, 0, 0, 0
	var agreed []time.Duration // how long each key took to converge
	slowest := make(map[string]time.Duration)
	keys := 0
	for k := range x.AllKeys() {
		keys++
		if ctx.Err() != nil {
			break
		}

		last := k.FinalReads()
		if len(last) == 0 {
			unread++
			continue
		}

		read := successfulReads(last)
		if len(read) < len(last) {
			partial++
		}

		copies += len(read)
		if len(read) > 1 || x.Terms.ThroughNodes && len(read) == len(last) {
			compared++
		}

		odd := firstDifferent(read)
		switch {
		case odd == index.None && len(read) == len(last):
			took := timeToConverge(k, x)
			agreed = append(agreed, took)
			finding.KeepGreatest(slowest, k.Name, took)
		case odd == index.None:
		case x.Unrest != "" && !k.Stuck():
			moving++
		case x.Terms.Uncompared && x.NodesFailed() && k.DifferByUnfinished(x, read):
			half++
		default:
			kind := divergenceKind(k, x, read, odd)
			if kind == Divergent && x.Terms.ThroughNodes && changedByLateWrites(k) {
				late++
			} else if kind != "" {
				c.Add(kind, len(read), func() harness.Anomaly { return explainDivergent(k, x, read) })
			}
		}
	}

	var doubts []string
	doubt := func(n int, why string) {
		if n > 0 {
			doubts = append(doubts, story.Count(n, "key", "keys")+" "+why)
		}
	}

	words := wordingFor(x)
	doubt(unread, "not read at the end")
	doubt(partial, "not read "+words.onEvery+" at the end")
	doubt(late, "changed between the last final reads, perhaps by an indeterminate write")
	doubt(moving, "still changing when the run ended: "+x.Unrest)
	if compared == 0 {
		doubts = append(doubts, "no key was read "+words.onSeveral+" at the end")
	}

	figures := convergenceFigures(agreed, slowest, copies, keys)
	checked := fmt.Sprintf("%s of %s", story.Count(copies, words.final, words.finals), story.Count(keys, "key", "keys"))
	if x.Terms.ThroughNodes && len(agreed) == keys {
		checked += story.Converged(countLateConvergingKeys(x))
	}
	if half > 0 {
		checked += fmt.Sprintf(", %s with a write on only some replicas, whose coordinator may have failed",
			story.Count(half, "key", "keys"))
		figures["half_written"] = float64(half)
	}

	f := c.Among(compared).Finding(checked, doubts, figures)
	return f
}

// divergenceKind returns the kind of anomaly of a key whose copy odd differs from the first, or ""
// if [LostWrites] reports the key.
func divergenceKind(k *index.Key, x *index.Index, read []index.CopyRead, odd int) string {
	if !x.Terms.ThroughNodes {
		if isEmpty(read[odd]) || isEmpty(read[0]) {
			return MissingReplica
		}
		return Divergent
	}

	behind := make(map[int32]bool) // by the line of the read
	for _, l := range findLosses(k, x, new(lossCounts)) {
		if !l.isStillOnSomeNode(k) {
			return ""
		}
		for _, r := range l.Absent {
			behind[r.Inv] = true
		}
	}

	if len(behind) > 0 && len(behind) < len(read) {
		return StaleReplica
	}
	return Divergent
}

// changedByLateWrites reports whether the last two rounds of final reads differ only as the reads
// of a single copy would, if indeterminate writes took effect between them. Nodes that really
// differ show that in a second round, where the answers go back to an earlier one.
func changedByLateWrites(k *index.Key) bool {
	reads := successfulReads(slices.Concat(k.Rounds[max(0, len(k.Rounds)-2):]...))
	for i := 1; i < len(reads); i++ {
		if firstDifferent(reads[i-1:i+1]) != index.None &&
			!hasLateWriteBetween(k, &k.Answers[reads[i-1].Answer], &k.Answers[reads[i].Answer]) {
			return false
		}
	}
	return true
}

// hasLateWriteBetween reports whether an indeterminate write may have turned one answer into
// another. It does not count if a response had shown it before the first answer was asked for.
func hasLateWriteBetween(k *index.Key, before, after *index.Answer) (late bool) {
	for i := range k.Writes {
		w := &k.Writes[i]
		shownEarlier := func(a index.Answer) bool { return a.Done < before.Inv && a.Holds(w) }
		switch {
		case before.Holds(w) == after.Holds(w):
		case before.Holds(w) && !k.Deleted(w, false):
			return false
		case before.Holds(w): // a delete has removed it, and left no tombstone
			late = true
		case !w.Acked() && !slices.ContainsFunc(k.Answers, shownEarlier):
			late = true
		}
	}
	return late
}

func successfulReads(reads []index.CopyRead) []index.CopyRead {
	return slices.DeleteFunc(slices.Clone(reads), func(r index.CopyRead) bool {
		return r.Answer == index.None
	})
}

// timeToConverge returns the time from the last heal, or from the key's last write if that is
// later, to the final read that found the replicas equal. It is an upper bound, because replicas
// are first read when the cluster is quiescent.
func timeToConverge(k *index.Key, x *index.Index) time.Duration {
	var since time.Duration
	for _, w := range x.Faults {
		if w.To < timeline.Forever {
			since = max(since, w.To)
		}
	}
	for i := range k.Writes {
		since = max(since, k.Times[max(k.Writes[i].Inv, k.Writes[i].Done)])
	}
	last := k.FinalReads()
	return max(0, k.Times[last[len(last)-1].Done]-since)
}

// countLateConvergingKeys counts the keys whose first final reads did not return their final state.
// It also returns the time from the end of the load until the last of them did.
func countLateConvergingKeys(x *index.Index) (late int, until time.Duration) {
	var loadEnd, at time.Duration
	same := func(a, b index.CopyRead) bool { return a.Answer != index.None && a.State == b.State }
	for part := range x.Batches() {
		for i := range part.Lines {
			if op := &part.Lines[i]; op.Process != harness.FinalProcess {
				loadEnd = max(loadEnd, op.Time)
			}
		}

		for _, k := range part.Keys {
			first := len(k.Rounds) - 1
			for first > 0 && slices.EqualFunc(k.Rounds[first-1], k.FinalReads(), same) {
				first--
			}
			if first > 0 {
				round := k.Rounds[first]
				late, at = late+1, max(at, k.Times[round[len(round)-1].Done])
			}
		}
	}
	return late, at - loadEnd
}

// convergenceFigures returns percentiles of the time to converge, and the times of the slowest
// keys.
func convergenceFigures(agreed []time.Duration, slowest map[string]time.Duration, copies, keys int) map[string]float64 {
	figures := map[string]float64{"copies": float64(copies), "keys": float64(keys)}
	for _, key := range finding.Greatest(slowest) {
		figures["agreed_within_seconds/"+key] = slowest[key].Seconds()
	}
	finding.Percentiles(figures, "agreed_within_seconds", agreed, time.Duration.Seconds)
	return figures
}

// firstDifferent returns the position of the first copy that differs from read[0], or index.None.
func firstDifferent(read []index.CopyRead) int {
	for i := range read {
		if read[i].State != read[0].State || siblingSet(read[i]) != siblingSet(read[0]) {
			return i
		}
	}
	return index.None
}

func siblingSet(r index.CopyRead) string { return harness.SiblingSet(r.Siblings) }

// isEmpty reports whether a replica has no data for the key.
func isEmpty(r index.CopyRead) bool { return len(r.Siblings) == 0 }

func explainDivergent(k *index.Key, x *index.Index, read []index.CopyRead) harness.Anomaly {
	a := harness.Anomaly{Key: k.Name}
	byState := make(map[string][]harness.NodeID)
	var examples []index.CopyRead // one for each state
	stateOf := func(r index.CopyRead) string { return r.State + "\n" + siblingSet(r) }
	for _, r := range read {
		s := stateOf(r)
		if byState[s] == nil {
			examples = append(examples, r)
		}
		byState[s] = slices.Compact(append(byState[s], r.Node))
		a.Ops = append(a.Ops, k.Lines[r.Inv].Index, k.Lines[r.Done].Index)
	}

	a.Story = append(a.Story, fmt.Sprintf(wordingFor(x).differ, len(read), k.Name, len(examples)))
	for _, r := range examples {
		done := k.Lines[r.Done]
		a.Story = append(a.Story, fmt.Sprintf("%s: %s (op %d%s).", story.Nodes(byState[stateOf(r)]),
			story.Siblings(done.Siblings), k.Lines[r.Inv].Index, story.With(", state ", done.State)))
	}

	for _, r := range k.FinalReads() {
		if r.Answer == index.None {
			a.Story = append(a.Story, describeFailedFinalRead(k, r))
		}
	}

	if n := len(k.Rounds); n > 1 {
		a.Story = append(a.Story, fmt.Sprintf("The key was read in %d rounds, over %.1f s.",
			n, (k.Lines[read[len(read)-1].Done].Time-k.Lines[k.Rounds[0][0].Inv].Time).Seconds()))
	}
	if x.Unrest != "" {
		a.Story = append(a.Story, "The cluster reported that it was not quiescent: "+x.Unrest+".")
	}
	return a
}
