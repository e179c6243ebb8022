package availability

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// From the first intervention on, any node may be refilling or fenced, and strict quorums may fail.
// Sloppy requests must still succeed while enough nodes run that are writable and serve.

const (
	// restartDetectionTime is the time to detect that nodes have stopped or started. Unlike a
	// blocked link, a stopped node refuses calls at once.
	restartDetectionTime = 2 * time.Second
	// replicationTime is the time in which a write reaches all nodes that are to have it.
	replicationTime = time.Second

	defaultReplicas = 3 // the store's N, if the plan does not set it
)

func isIntervention(w timeline.Window) bool { return w.Fault.Intervention != nil }

// followsIntervention reports whether an intervention had begun by the end of a request.
func (m *availabilityModel) followsIntervention(r calls.Call) bool {
	return slices.ContainsFunc(m.timeline.Windows, func(w timeline.Window) bool {
		return isIntervention(w) && w.Begun <= r.Done.Time
	})
}

// hasUncheckedInterventions reports whether clients sent sloppy requests during interventions, but
// none had to succeed. That is to be expected only if further faults leave no steady period.
func (m *availabilityModel) hasUncheckedInterventions() bool {
	isOther := func(w timeline.Window) bool { return !isIntervention(w) }
	return m.sloppyAfterInterventions > 0 && m.requiredInInterventions == 0 &&
		!slices.ContainsFunc(m.timeline.Windows, isOther)
}

// indexKeys indexes a batch, if the run has interventions.
func (m *availabilityModel) indexKeys(ctx context.Context, lines []harness.Op) error {
	if !slices.ContainsFunc(m.timeline.Windows, isIntervention) {
		return nil
	}

	x, err := index.Build(ctx, lines)
	if err != nil {
		return err
	}

	m.keys = map[string]*index.Key{}
	for _, k := range x.Keys {
		m.keys[k.Name] = k
	}
	return nil
}

// steadyIntervention returns the intervention that was active throughout an interval, if the nodes
// had had time to detect it. alone is false if another fault was active, too.
func (m *availabilityModel) steadyIntervention(from, to time.Duration) (in timeline.Window, alone, ok bool) {
	alone = true
	for _, w := range m.timeline.Windows {
		switch {
		case !isIntervention(w):
			alone = alone && !w.Overlaps(from-faultRecoveryTime, to)
		case w.From+restartDetectionTime <= from && to <= w.Healing:
			in, ok = w, true
		}
	}
	return in, alone, ok && (alone || m.timeline.Stable(from, to))
}

// checkDuringIntervention reports a sloppy request that had to succeed and did not, and a read that
// had to return a write and did not.
func (m *availabilityModel) checkDuringIntervention(r calls.Call, c *finding.Collector) {
	need, strict := m.requiredQuorum(*r.Inv)
	if need == 0 || strict || m.keys[r.Inv.Key] == nil || r.Inv.Options(m.plan).MayBeFull {
		return
	}
	m.sloppyAfterInterventions++

	end := r.Done.Time
	if !r.Inv.IsWrite() && len(r.Inv.Context) > 0 { // it tries for seconds, although one round is enough
		end = min(end, r.Inv.Time+healthyLatencyMax)
	}

	in, alone, ok := m.steadyIntervention(r.Inv.Time, end)
	at := m.timeline.During(r.Inv.Time, end)
	if !ok || at.Uncertain || m.plan.Store.Routed || !at.MustServe(r.Inv.Node, need, r.Inv.IsWrite()) ||
		!m.mustHaveWhatItNeeds(r, in, alone) {
		return
	}

	m.required++
	m.requiredInInterventions++
	switch {
	case r.Done.Kind == harness.OK && r.Inv.F == harness.Get && alone:
		if w := m.hiddenWrite(r, in); w != nil {
			c.Add(HiddenWrite, r.Inv.Index, func() harness.Anomaly { return explainHiddenWrite(r, *w, in) })
		}
	case r.Done.Kind == harness.OK, m.mayStillBeLearningMembers(r, in):
	case r.Inv.IsWrite() && m.revealedFullDisks[in.Fault.ID] < len(in.Fault.Intervention.Full):
		m.revealedFullDisks[in.Fault.ID]++ // a node learns of its full disk only from a write
	default:
		m.unserved++
		c.Add(Unavailable, r.Inv.Index, func() harness.Anomaly { return m.explainUnserved(r, at) })
	}
}

// mayStillBeLearningMembers reports whether a node that did not serve when it last ran may not have
// heard of the members yet. It asks one random seed in each round of gossip.
func (m *availabilityModel) mayStillBeLearningMembers(r calls.Call, in timeline.Window) bool {
	var learning []harness.NodeID
	for _, w := range m.timeline.Windows {
		if isIntervention(w) && w.From < in.From {
			hasRun := func(n harness.NodeID) bool { return !slices.Contains(w.Fault.Intervention.Down, n) }
			learning = append(slices.DeleteFunc(learning, hasRun), w.NodesIn(harness.NotServing)...)
		}
	}
	return len(learning) > 0 && r.Inv.Time < in.From+faultRecoveryTime
}

// mustHaveWhatItNeeds reports whether the nodes that serve during an intervention must be able to
// answer a request.
func (m *availabilityModel) mustHaveWhatItNeeds(r calls.Call, in timeline.Window, alone bool) bool {
	_, isIssued := m.issuedContexts[keyContext{r.Inv.Key, string(r.Inv.Context)}]
	down, fenced := in.Fault.Intervention.Down, in.NodesIn(harness.Fenced, harness.NotServing)
	switch {
	case len(r.Inv.Context) > 0 && !isIssued:
		return false
	case r.Inv.IsWrite():
		return true
	case len(r.Inv.Context) == 0:
		// If no owner is intact, a fenced one may have the only copy. The read must then fail.
		return len(fenced) == 0 || alone && len(in.Impaired)+len(down) < m.replicas()
	}

	// Only all nodes together are sure to have what a session has seen.
	k := m.keys[r.Inv.Key]
	return alone && len(fenced)+len(down) == 0 && len(k.Deletes) == 0 && !k.HasGoneWrites() &&
		m.hadIntactOwnerUntil(in)
}

func (m *availabilityModel) replicas() int { return cmp.Or(m.plan.Store.Replicas, defaultReplicas) }

// hadIntactOwnerUntil reports whether each key had an intact owner throughout the interventions up to
// this one. Only such a node is sure to have the pruned entries that an old floor needs: a node that
// is being refilled may have a record without them.
func (m *availabilityModel) hadIntactOwnerUntil(last timeline.Window) bool {
	impaired := map[harness.NodeID]bool{}
	for _, w := range m.timeline.Windows {
		in := w.Fault.Intervention
		if in == nil || w.From > last.From {
			continue
		}

		for _, n := range in.Wipe {
			impaired[n] = true
		}
		for _, r := range in.Restore {
			impaired[r.Node] = true
		}
		if len(impaired) >= m.replicas() {
			return false
		}

		if len(in.Down) == 0 { // or else a new disk may look intact, because no peer has told it
			clear(impaired)
		}
		for n := range w.Impaired {
			impaired[n] = true
		}
	}
	return true
}

// hiddenWrite returns a put that a read lacks, although the same nodes had acknowledged it well
// before. Sloppy quorums allow stale reads only when the nodes that serve a key change.
func (m *availabilityModel) hiddenWrite(r calls.Call, in timeline.Window) *harness.Op {
	k := m.keys[r.Inv.Key]
	i := slices.IndexFunc(k.Answers, func(a index.Answer) bool { return k.Lines[a.Done].Index == r.Done.Index })
	if i < 0 || k.Answers[i].Incomplete {
		return nil
	}

	for j := range k.Writes {
		w := &k.Writes[j]
		if w.Acked() && !w.Tombstone && !k.Answers[i].Holds(w) && !k.Deleted(w, false) && k.Lines[w.Inv].TTL == 0 &&
			in.From+restartDetectionTime <= k.Times[w.Inv] && k.Times[w.Done]+replicationTime <= r.Inv.Time {
			return &k.Lines[w.Done]
		}
	}
	return nil
}

func explainHiddenWrite(r calls.Call, write harness.Op, in timeline.Window) harness.Anomaly {
	a := anomalyOf(r,
		fmt.Sprintf("%s of key %s, called at %s, lacks %s, which was acknowledged at %s.",
			story.Subject(*r.Inv), r.Inv.Key, story.Time(r.Inv.Time), story.Op(write), story.Time(write.Time)),
		fmt.Sprintf("The same nodes served both, during %s.", in),
		"The store reported of the write: "+story.Replies(write.Meta)+".",
		"The store reported of the read: "+story.Replies(r.Done.Meta)+".",
	)
	a.Ops = append([]int{write.Index}, a.Ops...)
	return a
}
