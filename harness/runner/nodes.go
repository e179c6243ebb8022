package runner

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/panics"
)

// A faultLog has the history lines of the faults so far, so that a run can tell at any time which
// nodes may be down.
type faultLog struct {
	mu     sync.Mutex
	lines  []harness.Op     // only appended to
	states nodestate.States // replaced, never changed
}

func (l *faultLog) add(op harness.Op) {
	if op.Fault == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, op)
	if op.Fault.LeavesDamage() {
		l.states = nodestate.FromHistory(l.lines)
	}
}

func (l *faultLog) all() []harness.Op {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.lines)
}

func (r *runState) nodeStates() nodestate.States {
	r.faultLines.mu.Lock()
	defer r.faultLines.mu.Unlock()
	return r.faultLines.states
}

// isDamaged reports whether a node may be down. The run then continues without it, and checks any
// responses that it does give.
func (r *runState) isDamaged(n harness.NodeID) bool { return r.nodeStates().MayBeDownFromDamage(n) }

// findNonServingMembers returns a report for each member that does not serve after the final reads.
func (r *finalPhase) findNonServingMembers(ctx context.Context) map[harness.NodeID]nodestate.Report {
	if harness.Simulated(r.recording.Plan.World) {
		return nil
	}

	reports := examineConcurrently(r.members(), func(n harness.NodeID) nodestate.Report {
		var report nodestate.Report
		alive, known := r.hasProcess(ctx, n)
		switch {
		case known && !alive:
			// An orchestrator may still restart the node. The exit counts as permanent only if the
			// run has given up on restarts, or the node is damaged.
			report.Exited = r.recoveries.givenUp.Load() || r.isDamaged(n)
		case r.isDamaged(n):
			attempt, cancel := context.WithTimeout(ctx, r.clientStartTimeout()+2*r.opts.OpTimeout)
			defer cancel()
			err := panics.Catch(func() error { return r.opts.Target.Ready(attempt, r.opts.Cluster, n) })
			if err != nil {
				report.Error = err.Error()
			}
		default:
			report = cmp.Or(r.unresponsiveNodes[n], r.nodesWithStuckKey[n])
		}
		return report
	})

	answering := slices.DeleteFunc(slices.Clone(r.members()), func(n harness.NodeID) bool {
		return reports[n] != nodestate.Report{}
	})
	maps.Copy(reports, r.findUnwritableNodes(ctx, answering))
	return examineConcurrently(r.members(), func(n harness.NodeID) nodestate.Report {
		report := reports[n]
		if report.TimesOut != "" || report.RefusesWrites {
			alive, known := r.hasProcess(ctx, n)
			report.Running = alive || !known && r.isListening(ctx, n)
		}
		return report
	})
}

// examineConcurrently examines nodes at the same time, and returns the reports that are not empty.
func examineConcurrently(
	nodes []harness.NodeID, examine func(harness.NodeID) nodestate.Report,
) map[harness.NodeID]nodestate.Report {
	reports := make([]nodestate.Report, len(nodes))
	var examining sync.WaitGroup
	for i, n := range nodes {
		examining.Go(func() { reports[i] = examine(n) })
	}
	examining.Wait()
	byNode := make(map[harness.NodeID]nodestate.Report)
	for i, n := range nodes {
		if reports[i] != (nodestate.Report{}) {
			byNode[n] = reports[i]
		}
	}
	return byNode
}

// hasProcess reports whether a node has a process, if the cluster can tell.
func (r *finalPhase) hasProcess(ctx context.Context, n harness.NodeID) (alive, known bool) {
	k, ok := r.opts.Cluster.(harness.Killer)
	if !ok {
		return false, false
	}
	ctx, cancel := context.WithTimeout(ctx, r.opts.StopLimit)
	defer cancel()
	alive, err := k.Alive(ctx, n)
	return alive, err == nil
}

// recordReportsWithDumps adds the reports to the history, with dumps of the threads of nodes that
// hang. The monitor must have finished, because a dump may end the process.
func (r *finalPhase) recordReportsWithDumps(ctx context.Context, reports map[harness.NodeID]nodestate.Report) {
	for _, n := range r.allClientNodes() {
		report, ok := reports[n]
		if !ok {
			continue
		}
		delete(reports, n) // several faults may have added the same node
		if report.Running && report.TimesOut != "" {
			report.Threads = r.saveThreadDump(ctx, n)
		}
		for _, op := range nodestate.HistoryLines(n, report) {
			r.appendNemesisLine(op)
		}
		if r.opts.Series != nil &&
			(report.RefusedKey == "" || report.RefusesSeveralKeys || report.UnreadableKey != "") {
			// One refused key does not impair the series, because the next run uses other keys.
			r.opts.Series.impaired = true
		}
	}
}

// sortDamagedLast moves damaged nodes to the end of a round of final reads. Checkers detect a new
// round when a node is read again, so a node whose read may be omitted must not come first.
func (r *finalPhase) sortDamagedLast(nodes []harness.NodeID) []harness.NodeID {
	intact := func(n harness.NodeID) bool { return !r.isDamaged(n) }
	return append(slices.DeleteFunc(slices.Clone(nodes), r.isDamaged),
		slices.DeleteFunc(slices.Clone(nodes), intact)...)
}

// recordIfSucceeded records a final read of a damaged node only if it succeeds.
func (f *finalReader) recordIfSucceeded(op harness.Op) (harness.Op, error) {
	switch op.Kind {
	case harness.Invoke:
		f.heldInvocation = op
	case harness.OK:
		return op, f.appendLines(f.heldInvocation, op)
	default:
		if !slices.Contains(f.excusedNodes, op.Node) {
			f.excusedNodes = append(f.excusedNodes, op.Node)
			f.progress.addNote(string(op.Node) + " has damaged files, and is left out of the final " +
				"reads that it refuses: " + op.Error)
		}
	}
	return op, nil
}
