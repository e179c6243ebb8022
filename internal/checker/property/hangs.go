package property

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/calls"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/checker/uptime"
)

// A hang is a node whose reads or writes have timed out from some time until the run gave up.
type hang struct {
	node harness.NodeID
	nodestate.State
	writes   bool
	timeouts []calls.Call  // the last of the load
	since    time.Duration // when the first of them began, or else the end of the load
}

// requests names those that time out, as in "reads of key k1".
func (g hang) requests() string { return g.TimesOut + story.With(" of key ", g.Key) }

// hangs returns the nodes that must serve, and that the runner has found to time out.
func (e *ending) hangs() (all []hang) {
	for _, n := range slices.Sorted(maps.Keys(e.nodes)) {
		g := hang{node: n, State: e.nodes[n], since: endOfLoad(e.h)}
		if g.TimesOut == "" || e.nodes.MayBeDown(n) {
			continue
		}
		g.writes = g.TimesOut == nodestate.Writes
		for _, r := range e.requests {
			switch {
			case r.Inv.Node != n || r.Inv.Changes() != g.writes:
			case g.Key != "" && r.Inv.Key != g.Key:
			case nodestate.TimedOut(*r.Done, r.Latency()):
				g.timeouts = append(g.timeouts, r)
			default:
				g.timeouts = nil
			}
		}
		if len(g.timeouts) > 0 {
			g.since = g.timeouts[0].Inv.Time
		}
		if !g.writes || !e.wasPrimary(g) {
			all = append(all, g)
		}
	}
	return all
}

// wasPrimary reports whether a node at first took all writes, and another has taken them over. The
// clients of some stores retry a write until their timeout on all but the primary.
func (e *ending) wasPrimary(g hang) bool {
	early := g.since
	if len(e.faults) > 0 {
		early = min(early, e.faults[0].Begun)
	}
	writers := make(map[harness.NodeID]bool)
	takenOver := false
	for _, r := range e.requests {
		wrote := r.Inv.Changes() && r.Served()
		if wrote && r.Done.Time <= early {
			writers[r.Inv.Node] = true
		}
		takenOver = takenOver || wrote && r.Inv.Time > g.since
	}
	return len(writers) == 1 && takenOver
}

// doubtOf returns what else may have made a node time out, or "".
func (e *ending) doubtOf(g hang) string {
	worked := slices.ContainsFunc(e.requests, func(r calls.Call) bool {
		return r.Inv.Node == g.node && r.Served()
	})
	skewed := slices.ContainsFunc(e.faults, func(f fault) bool {
		return f.Fault.Does(harness.SkewsClocks) && f.Begun <= g.since
	})
	othersDown := slices.ContainsFunc(e.failing(), func(n harness.NodeID) bool {
		return e.nodes[n].TimesOut == "" && (!e.reads[n] || e.nodes.Lost(n))
	})
	switch {
	case !g.Running:
		return "its process was not seen to run"
	case !worked:
		return "it has never served a client"
	case g.Overloaded || uptime.Starved(e.h, g.since):
		return "the machine was overloaded"
	case e.lacksNodes() || othersDown:
		return "it may be waiting for a node that is down"
	case !allUndone(e.h):
		return "a fault may not have been healed"
	case skewed:
		return "it may be waiting for a clock that was skewed"
	case g.writes && len(g.timeouts) < 2:
		return "only one write of the load did"
	}
	return ""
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

// checkHangs records the nodes that hang, and returns them. One that a fault has left without any
// service has failed to recover instead.
func (e *ending) checkHangs() (hung []hang) {
	for _, g := range e.hangs() {
		active := e.faultsAround(g.since)
		if !g.writes && len(active) > 0 && e.unrecovered(g.node) {
			continue
		}
		if why := e.doubtOf(g); why != "" {
			e.doubts = append(e.doubts, fmt.Sprintf("the %s of %s time out since %s, but %s",
				g.TimesOut, g.node, story.Time(g.since), why))
			continue
		}
		hung = append(hung, g)
		e.found.Add(Hang, int(g.since), func() harness.Anomaly { return e.explainHang(g, active) })
	}
	return hung
}

func (e *ending) explainHang(g hang, active []string) harness.Anomaly {
	a := harness.Anomaly{Ops: []int{g.Line}, Story: []string{
		fmt.Sprintf("All %s through %s have timed out since %s, although its process runs.",
			g.requests(), g.node, story.Time(g.since)),
		fmt.Sprintf("%s after the load and all faults had ended, one still failed with %q.",
			seconds(e.h[len(e.h)-1].Time-endOfLoad(e.h)), g.Error),
	}}
	if len(g.timeouts) > 0 {
		first := g.timeouts[0].Done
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
	a.Story = append(a.Story, threadsOf(g.State)...)
	a.Story = append(a.Story, "Note: if the store may stall for that long, raise --settle.")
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
	text := fmt.Sprintf("%s hung, and no fault explains it: all %s through %s have timed out since %s",
		story.Nodes(nodes), first.requests(), first.node, story.Time(first.since))
	if first.Threads != "" {
		text += ", see " + first.Threads
	}
	return text
}
