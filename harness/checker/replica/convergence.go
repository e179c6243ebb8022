package replica

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// Convergence checks that all replicas of a key are equal in the last round of final reads, after
// all faults are healed and the cluster is quiescent (section 4.7 of the paper). If the cluster
// was not quiescent and the replicas still changed between rounds, a difference may only be a
// delay, and the verdict is unknown. The figures report how long keys took to converge.
func Convergence() harness.Checker { return index.NewKeyChecker("convergence", checkConvergence) }

func checkConvergence(ctx context.Context, x *index.Index) harness.Finding {
	found := x.Collect(finalstate.StaleReplicaKind, finalstate.DivergentKind, finalstate.MissingReplicaKind)
	check := finalstate.NewConvergenceCheck[index.CopyRead, int](found, x.Terms.ThroughNodes)
	check.PendingWork, check.NeverRepairs = x.PendingWork, x.Terms.NeverRepairs

	var took []time.Duration
	slowest := make(map[string]time.Duration)
	halfWritten := 0
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}

		state := classify(k, x)
		switch {
		case state.AllAnswered() && !state.Differ:
			took = append(took, timeToConverge(k, x))
			finding.KeepGreatest(slowest, k.Name, took[len(took)-1])
		case !state.Differ:
		case mayStillChange(k, x):
			state.Class = finalstate.Changing
		case x.Terms.NoAntiEntropy && x.AttemptedFaults.MayHaveInterruptedWrites() &&
			k.DifferByUnfinished(x, state.Reads):
			state.Class, halfWritten = finalstate.Converged, halfWritten+1
		case !x.Terms.ThroughNodes: // the copies of a quiescent store have no excuse for differing
			state.Class = finalstate.Divergent
		}

		kind := check.Add(state)
		if kind != "" && !x.Terms.ThroughNodes && slices.ContainsFunc(state.ReadsByAnswer()[:2], isEmpty) {
			kind = finalstate.MissingReplicaKind
		}
		if kind != "" {
			found.Add(kind, len(state.Reads), func() harness.Anomaly { return explainDivergent(k, x, state) })
		}
	}

	f := check.Finding(func() time.Duration { return endOfLoad(x) })
	if halfWritten > 0 {
		f.Summary += "; exempt: " + story.Count(halfWritten, "key", "keys") +
			" with a write on only some replicas, whose coordinator may have failed"
		f.Figures["half_written"] = float64(halfWritten)
	}
	if !x.Terms.ThroughNodes {
		for _, key := range finding.Greatest(slowest) {
			f.Figures["agreed_within_seconds/"+key] = slowest[key].Seconds()
		}
		finding.Percentiles(f.Figures, "agreed_within_seconds", took, time.Duration.Seconds)
	}
	return f
}

// isEmpty reports whether replicas with equal copies have no data for the key.
func isEmpty(equal []index.CopyRead) bool { return len(equal[0].Siblings) == 0 }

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

func endOfLoad(x *index.Index) (end time.Duration) {
	for part := range x.Batches() {
		end = max(end, finalstate.EndOfLoad(part.Lines))
	}
	return end
}

func explainDivergent(k *index.Key, x *index.Index, state finalState) harness.Anomaly {
	groups := state.ReadsByAnswer()
	a := harness.Anomaly{
		Key:   k.Name,
		Story: []string{fmt.Sprintf(wordingFor(x).differ, len(state.Reads), k.Name, len(groups))},
	}

	for _, r := range state.Reads {
		a.Ops = append(a.Ops, k.Lines[r.Inv].Index, k.Lines[r.Done].Index)
	}

	// The faults during these writes are the ones that can have caused the difference.
	for _, equal := range groups {
		for _, s := range k.ObservedWrites(&k.Answers[equal[0].Answer]) {
			lacks := func(r index.CopyRead) bool { return !k.Answers[r.Answer].Holds(&k.Writes[s]) }
			if s >= 0 && slices.ContainsFunc(state.Reads, lacks) {
				a.Ops = append(a.Ops, k.Lines[k.Writes[s].Inv].Index)
			}
		}
	}

	if x.Terms.ThroughNodes {
		a.Story = append(a.Story, state.ExplainUnsteadyNodes()...)
	}
	if len(state.Failed) > 0 {
		a.Story = append(a.Story, story.Nodes(state.Nodes(state.Failed))+" could not be read at the end.")
	}
	if x.PendingWork != "" {
		a.Story = append(a.Story, "The cluster reported that it was not quiescent: "+x.PendingWork+".")
	}
	return a
}
