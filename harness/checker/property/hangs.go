package property

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/storeerror"
)

// A hangingNode is a node whose reads or writes have timed out from some time until the run gave
// up.
type hangingNode struct {
	node harness.NodeID
	nodestate.State
	writes       bool
	firstFailure *batch.Request // of the unbroken series at the end of the load, or nil
	since        time.Duration  // when the first timed-out request began, or else the end of the load
}

// describeRequests names the requests that time out, as in "reads of key k1".
func (g hangingNode) describeRequests() string { return g.TimesOut + story.With(" of key ", g.Key) }

// hangingNodes returns the nodes that must serve, and that probes have found to time out.
func (rc *recoveryCheck) hangingNodes() (all []hangingNode) {
	for _, n := range slices.Sorted(maps.Keys(rc.nodes)) {
		g := hangingNode{node: n, State: rc.nodes[n], since: finalstate.EndOfLoad(rc.outline)}
		if g.TimesOut == "" || rc.nodes.MayBeDownFromDamage(n) {
			continue
		}

		g.writes = g.TimesOut == nodestate.Writes
		for r := range rc.requests.ByCompletion() {
			switch {
			case r.Inv.Node != n || r.Inv.Changes != g.writes:
			case g.Key != "" && r.Inv.Key != g.Key:
			case !nodestate.RequestTimedOut(r):
				g.firstFailure = nil
			case g.firstFailure == nil:
				g.firstFailure = new(r)
			}
		}

		if g.firstFailure != nil {
			g.since = g.firstFailure.Inv.Time
		}
		if !g.writes || g.Key != "" || rc.mustAcceptWrites(n, g.since) {
			all = append(all, g)
		}
	}
	return all
}

// doubtAboutNode returns a reason why the node's failing requests may not be a bug of the store, or
// "".
func (rc *recoveryCheck) doubtAboutNode(g hangingNode) string {
	worked := rc.requests.Contains(func(r batch.Request) bool { return r.Inv.Node == g.node && r.Served() })
	othersDown := slices.ContainsFunc(rc.nodesFailingFinalReads(), func(n harness.NodeID) bool {
		return rc.nodes[n].TimesOut == "" && (!rc.answeredFinalRead[n] || rc.nodes.HasExitedForGood(n))
	})
	switch {
	case !g.Running:
		return "its process was not seen to run"
	case !worked:
		return "it has never served a client"
	case (g.Overloaded || uptime.WasOverloadedSince(rc.outline, g.since)) && rc.mayBeSlowness(g):
		return "the machine was overloaded"
	case rc.hasTooManyDamagedDown() || othersDown:
		return "it may be waiting for a node that is down"
	case !timeline.Attempts(rc.outline).AreGone():
		return "a fault may not have been healed"
	case rc.faults.Clocks().WereSkewedBy(g.since):
		return "it may be waiting for a clock that was skewed"
	}
	return ""
}

// doubtAboutKeys is like [recoveryCheck.doubtAboutNode], for keys that fail with an error since the
// given time, while all nodes serve other keys.
func (rc *recoveryCheck) doubtAboutKeys(
	failure string, kind harness.ErrorKind, since time.Duration,
) string {
	switch {
	case !timeline.Attempts(rc.outline).AreGone():
		return "a fault may not have been healed"
	case kind == errorkind.NoClient:
		return "the last request was never sent"
	case storeerror.CommonPermanentError(failure) != "" || storeerror.IsReadOnly(failure):
		return "" // the store does not say that it is waiting for anything
	case uptime.WasOverloadedSince(rc.outline, since):
		return "the machine was overloaded"
	case rc.faults.Clocks().WereSkewedBy(since):
		return "the store may be waiting for a clock that was skewed"
	}
	return ""
}

// mayBeSlowness reports whether a slow machine can explain a node's failures. Slowness explains
// neither an error that is unrelated to load, nor the timeouts of one key while all other requests
// succeed.
func (rc *recoveryCheck) mayBeSlowness(g hangingNode) bool {
	if g.RefusesWrites {
		return storeerror.CommonPermanentError(g.Error) == "" && !rc.isReadOnlyWhileOthersWrite(g)
	}

	const answersMin = 20
	answers := 0
	for op := range rc.history.Lines() {
		if op.Node != g.node || op.Key == "" || op.Key == g.Key || op.Time < max(g.since, rc.lastHeal) {
			continue
		}
		if op.Error != "" {
			return true
		}
		if op.Kind == harness.OK {
			answers++
		}
	}
	return g.Key == "" || answers < answersMin
}

// checkHangs records the nodes that hang, and returns them. It omits a node that has served
// nothing since a fault, which [recoveryCheck.checkRecovery] reports as a failure to recover.
func (rc *recoveryCheck) checkHangs() (hung []hangingNode) {
	for _, g := range rc.hangingNodes() {
		if !g.writes && len(rc.faults.Around(g.since, g.since, rc.recovery)) > 0 && rc.isUnrecovered(g.node) {
			continue
		}
		what := fmt.Sprintf("the %s through %s time out since %s", g.describeRequests(), g.node, story.Time(g.since))

		// An excuse reduces hanging writes to a warning. That does not apply if the writes of all
		// keys already hung during the load, because the run has then tested too little.
		tested := g.Key != "" || g.firstFailure == nil
		if why := rc.excuseForRefusedWrites(g); g.writes && tested && why != "" {
			rc.warnings = append(rc.warnings, what+", but "+why)
			continue
		}
		if why := rc.doubtAboutNode(g); why != "" {
			rc.doubts = append(rc.doubts, what+", but "+why)
			continue
		}

		hung = append(hung, g)
		rc.found.Add(Hang, int(g.since), func() harness.Anomaly { return rc.explainHang(g) })
	}
	return hung
}

func (rc *recoveryCheck) explainHang(g hangingNode) harness.Anomaly {
	a := rc.explainFailures(g, fmt.Sprintf("All %s through %s have timed out since %s, although its process runs.",
		g.describeRequests(), g.node, story.Time(g.since)))
	a.Story = append(a.Story, threadDumpNote(g.State)...)
	a.Story = append(a.Story, "Note: if the store may stall for that long, raise --settle.")
	return a
}

// explainFailures describes requests that fail for good, and relates the first failure to the
// faults.
func (rc *recoveryCheck) explainFailures(g hangingNode, opening string) harness.Anomaly {
	a := harness.Anomaly{
		Key: g.Key,
		Ops: slices.Clone(g.Proof),
		Story: []string{
			opening,
			fmt.Sprintf("%s after the load and all faults had ended, one still failed with %q.",
				formatSeconds(rc.outline[len(rc.outline)-1].Time-finalstate.EndOfLoad(rc.outline)), g.Error),
		},
	}
	if g.firstFailure != nil {
		first := g.firstFailure.Done
		a.Ops = append(a.Ops, first.Index)
		for _, f := range rc.faults {
			if f.Begun > first.Time {
				a.Later = append(a.Later, f.Fault.ID)
			}
		}
	}

	if len(rc.faults) > 0 {
		a.Faults = rc.faults.Around(g.since, g.since, rc.recovery).IDs()
	}
	return a
}

// threadDumpNote returns the sentence that points to the dump of a node's threads, if there is one.
func threadDumpNote(s nodestate.State) []string {
	if s.Threads == "" {
		return nil
	}
	return []string{"A dump of its threads is in " + s.Threads + "."}
}

// hangSummary is the headline for nodes that hang.
func hangSummary(hung []hangingNode) string {
	var nodes []harness.NodeID
	first := hung[0]
	for _, g := range hung {
		nodes = append(nodes, g.node)
		if g.since < first.since {
			first = g
		}
	}

	subject := story.Nodes(nodes) + " hung"
	if !slices.ContainsFunc(hung, func(g hangingNode) bool { return g.Key == "" || g.Key != first.Key }) {
		subject = "key " + first.Key + " hung on " + story.Nodes(nodes)
	}

	text := fmt.Sprintf("%s, and no fault explains it: all %s through %s have timed out since %s",
		subject, first.describeRequests(), first.node, story.Time(first.since))
	if first.Threads != "" {
		text += ", see " + first.Threads
	}
	return text
}
