package runner

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/internal/checker/nodestate"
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
		l.states = nodestate.Of(l.lines)
	}
}

func (l *faultLog) all() []harness.Op {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.lines)
}

func (r *run) nodeStates() nodestate.States {
	r.faultLines.mu.Lock()
	defer r.faultLines.mu.Unlock()
	return r.faultLines.states
}

// damaged reports whether a node may be down. The run then continues without it, and checks any
// responses that it does give.
func (r *run) damaged(n harness.NodeID) bool { return r.nodeStates().MayBeDown(n) }

// examine returns a report for each member that does not serve after the final reads.
func (r *endingRun) examine(ctx context.Context) map[harness.NodeID]nodestate.Report {
	if harness.Simulated(r.rec.Plan.World) {
		return nil
	}
	reports := onEach(r.members(), func(n harness.NodeID) nodestate.Report {
		var report nodestate.Report
		alive, known := r.alive(ctx, n)
		switch {
		case known && !alive:
			// An orchestrator may still restart the node. The exit counts as permanent only if the
			// run has given up on restarts, or the node is damaged.
			report.Exited = r.restarts.givenUp.Load() || r.damaged(n)
		case r.damaged(n):
			attempt, cancel := context.WithTimeout(ctx, r.clientStartLimit()+2*r.o.OpTimeout)
			defer cancel()
			err := guarded(func() error { return r.o.Target.Ready(attempt, r.o.Cluster, n) })
			if err != nil {
				report.Error = err.Error()
			}
		default:
			report = cmp.Or(r.silent[n], r.stuck[n])
		}
		return report
	})
	answering := slices.DeleteFunc(slices.Clone(r.members()), func(n harness.NodeID) bool {
		return reports[n] != nodestate.Report{}
	})
	maps.Copy(reports, r.awaitWrites(ctx, answering))
	return onEach(r.members(), func(n harness.NodeID) nodestate.Report {
		report := reports[n]
		if report.TimesOut != "" || report.RefusesWrites {
			alive, known := r.alive(ctx, n)
			report.Running = alive || !known && r.listens(ctx, n)
		}
		return report
	})
}

// onEach examines nodes at the same time, and returns the reports that are not empty.
func onEach(nodes []harness.NodeID, examine func(harness.NodeID) nodestate.Report,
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

// alive reports whether a node has a process, if the cluster can tell.
func (r *endingRun) alive(ctx context.Context, n harness.NodeID) (alive, known bool) {
	k, ok := r.o.Cluster.(harness.Killer)
	if !ok {
		return false, false
	}
	ctx, cancel := context.WithTimeout(ctx, r.o.StopLimit)
	defer cancel()
	alive, err := k.Alive(ctx, n)
	return alive, err == nil
}

// recordReports adds the reports to the history, with dumps of the threads of nodes that hang. The
// monitor must have finished, because a dump may end the process.
func (r *endingRun) recordReports(ctx context.Context, reports map[harness.NodeID]nodestate.Report,
) {
	for _, n := range r.everyNode() {
		report, ok := reports[n]
		if !ok {
			continue
		}
		delete(reports, n) // several faults may have added the same node
		if report.Running && report.TimesOut != "" {
			report.Threads = r.saveThreads(ctx, n)
		}
		for _, op := range nodestate.Lines(n, report) {
			r.append(op)
		}
		if r.o.Series != nil && (report.RefusedKey == "" || report.RefusesSeveralKeys || report.UnreadableKey != "") {
			// One refused key does not impair the series, because the next run uses other keys.
			r.o.Series.impaired = true
		}
	}
}

// nameRefusing adds to a result's reasons the damaged nodes that refuse to serve. In a valid run,
// they are named in the headline.
func nameRefusing(res *harness.Result, h []harness.Op) {
	switch remark := nodestate.Of(h).Remark(); {
	case remark == "":
	case res.Verdict == harness.Valid:
		res.Reasons[0] += "; " + remark
	default:
		res.Reasons = append(res.Reasons, remark+", which is allowed")
	}
}

// damagedLast moves damaged nodes to the end of a round of final reads. Checkers detect a new
// round when a node is read again, so a node whose read may be omitted must not come first.
func (r *endingRun) damagedLast(nodes []harness.NodeID) []harness.NodeID {
	intact := func(n harness.NodeID) bool { return !r.damaged(n) }
	return append(slices.DeleteFunc(slices.Clone(nodes), r.damaged),
		slices.DeleteFunc(slices.Clone(nodes), intact)...)
}

// recordAnswered records a final read of a damaged node only if it succeeds. No clients are
// running, so writing the invocation late does not reorder any operations.
func (f *finalReads) recordAnswered(op harness.Op) (harness.Op, error) {
	switch op.Kind {
	case harness.Invoke:
		f.invocation = op
	case harness.OK:
		if _, err := f.journal.Append(f.invocation); err != nil {
			return op, err
		}
		return f.journal.Append(op)
	default:
		if !slices.Contains(f.excused, op.Node) {
			f.excused = append(f.excused, op.Node)
			f.board.note(string(op.Node) + " has damaged files, and is left out of the final " +
				"reads that it refuses: " + op.Error)
		}
	}
	return op, nil
}
