package property

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/checker/uptime"
	"cartwheel/internal/text/storeerror"
)

// A hang is a node whose reads or writes have timed out from some time until the run gave up.
type hang struct {
	node harness.NodeID
	nodestate.State
	writes       bool
	firstFailure *batch.Request // of the unbroken series at the end of the load, or nil
	since        time.Duration  // when the first timed-out request began, or else the end of the load
}

// requests names the requests that time out, as in "reads of key k1".
func (g hang) requests() string { return g.TimesOut + story.With(" of key ", g.Key) }

// hangs returns the nodes that must serve, and that the runner has found to time out.
func (e *ending) hangs() (all []hang) {
	for _, n := range slices.Sorted(maps.Keys(e.nodes)) {
		g := hang{node: n, State: e.nodes[n], since: endOfLoad(e.h)}
		if g.TimesOut == "" || e.nodes.MayBeDown(n) {
			continue
		}
		g.writes = g.TimesOut == nodestate.Writes
		for r := range e.requests.ByCompletion() {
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
		if !g.writes || g.Key != "" || e.mustWrite(n, g.since) {
			all = append(all, g)
		}
	}
	return all
}

// doubtOf returns a reason why the node's failing requests may not be a bug of the store, or "".
func (e *ending) doubtOf(g hang) string {
	worked := e.requests.Contains(func(r batch.Request) bool {
		return r.Inv.Node == g.node && r.Served()
	})
	othersDown := slices.ContainsFunc(e.failing(), func(n harness.NodeID) bool {
		return e.nodes[n].TimesOut == "" && (!e.reads[n] || e.nodes.Lost(n))
	})
	switch {
	case !g.Running:
		return "its process was not seen to run"
	case !worked:
		return "it has never served a client"
	case (g.Overloaded || uptime.Starved(e.h, g.since)) && e.mayBeSlowness(g):
		return "the machine was overloaded"
	case e.lacksNodes() || othersDown:
		return "it may be waiting for a node that is down"
	case !allUndone(e.h):
		return "a fault may not have been healed"
	case e.hadFault(harness.SkewsClocks, g.since):
		return "it may be waiting for a clock that was skewed"
	}
	return ""
}

// doubtOfKeys is like [ending.doubtOf], for keys that fail with an error since the given time, while
// all nodes serve other keys.
func (e *ending) doubtOfKeys(failure string, since time.Duration) string {
	switch {
	case !allUndone(e.h):
		return "a fault may not have been healed"
	case strings.Contains(failure, storeerror.NoClient):
		return "the last request was never sent"
	case storeerror.Permanent(failure) != "" || storeerror.ReadOnly(failure):
		return "" // the store does not say that it is waiting for anything
	case uptime.Starved(e.h, since):
		return "the machine was overloaded"
	case e.hadFault(harness.SkewsClocks, since):
		return "the store may be waiting for a clock that was skewed"
	}
	return ""
}

// mayBeSlowness reports whether a slow machine can explain a node's failures. Slowness explains
// neither an error that is unrelated to load, nor the timeouts of one key while all other requests
// succeed.
func (e *ending) mayBeSlowness(g hang) bool {
	if g.RefusesWrites {
		return storeerror.Permanent(g.Error) == "" && !e.readOnlyAlone(g)
	}
	const answersMin = 20
	answers := 0
	for op := range e.history.Lines() {
		if op.Node != g.node || op.Key == "" || op.Key == g.Key ||
			op.Time < max(g.since, e.healed) {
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

// hadFault reports whether a fault with one of the effects had begun by a time.
func (e *ending) hadFault(effects harness.Effect, by time.Duration) bool {
	return slices.ContainsFunc(e.faults, func(f fault) bool {
		return f.Fault.Does(effects) && f.Begun <= by
	})
}

// faultsAround returns the IDs of the faults that were active at a time, or shortly before it.
func (e *ending) faultsAround(at time.Duration) []string {
	ids := []string{}
	for _, f := range e.faults {
		if f.Begun <= at && at-e.recovery <= f.Healed {
			ids = append(ids, f.Fault.ID)
		}
	}
	return ids
}

// checkHangs records the nodes that hang, and returns them. It omits a node that has served
// nothing since a fault, which [ending.checkRecovery] reports as a failure to recover.
func (e *ending) checkHangs() (hung []hang) {
	for _, g := range e.hangs() {
		active := e.faultsAround(g.since)
		if !g.writes && len(active) > 0 && e.unrecovered(g.node) {
			continue
		}
		what := fmt.Sprintf("the %s through %s time out since %s", g.requests(), g.node,
			story.Time(g.since))
		// An excuse reduces hanging writes to a warning. That does not apply if the writes of all
		// keys already hung during the load, because the run has then tested too little.
		tested := g.Key != "" || g.firstFailure == nil
		if why := e.excuseForWrites(g); g.writes && tested && why != "" {
			e.warnings = append(e.warnings, what+", but "+why)
			continue
		}
		if why := e.doubtOf(g); why != "" {
			e.doubts = append(e.doubts, what+", but "+why)
			continue
		}
		hung = append(hung, g)
		e.found.Add(Hang, int(g.since), func() harness.Anomaly { return e.explainHang(g) })
	}
	return hung
}

func (e *ending) explainHang(g hang) harness.Anomaly {
	a := e.explainFailures(g, fmt.Sprintf(
		"All %s through %s have timed out since %s, although its process runs.", g.requests(), g.node,
		story.Time(g.since)))
	a.Story = append(a.Story, threadsOf(g.State)...)
	a.Story = append(a.Story, "Note: if the store may stall for that long, raise --settle.")
	return a
}

// explainFailures describes requests that fail for good, and relates the first failure to the
// faults.
func (e *ending) explainFailures(g hang, opening string) harness.Anomaly {
	active := e.faultsAround(g.since)
	a := harness.Anomaly{Key: g.Key, Ops: []int{g.Line}, Story: []string{
		opening,
		fmt.Sprintf("%s after the load and all faults had ended, one still failed with %q.",
			seconds(e.h[len(e.h)-1].Time-endOfLoad(e.h)), g.Error),
	}}
	if g.firstFailure != nil {
		first := g.firstFailure.Done
		a.Ops = append(a.Ops, first.Index)
		for _, f := range e.faults {
			if f.Begun > first.Time {
				a.Later = append(a.Later, f.Fault.ID)
			}
		}
	}
	if len(e.faults) > 0 {
		a.Faults = active
	}
	if len(active) > 0 {
		a.Story = append(a.Story, "That began during or just after "+strings.Join(active, ", ")+".")
	}
	return a
}

// threadsOf returns the sentence that points to the dump of a node's threads, if there is one.
func threadsOf(s nodestate.State) []string {
	if s.Threads == "" {
		return nil
	}
	return []string{"A dump of its threads is in " + s.Threads + "."}
}

// hangSummary is the headline for nodes that hang.
func hangSummary(hung []hang) string {
	var nodes []harness.NodeID
	first := hung[0]
	for _, g := range hung {
		nodes = append(nodes, g.node)
		if g.since < first.since {
			first = g
		}
	}
	subject := story.Nodes(nodes) + " hung"
	if !slices.ContainsFunc(hung, func(g hang) bool { return g.Key == "" || g.Key != first.Key }) {
		subject = "key " + first.Key + " hung on " + story.Nodes(nodes)
	}
	text := fmt.Sprintf("%s, and no fault explains it: all %s through %s have timed out since %s",
		subject, first.requests(), first.node, story.Time(first.since))
	if first.Threads != "" {
		text += ", see " + first.Threads
	}
	return text
}
