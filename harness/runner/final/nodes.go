package final

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/internal/panics"
	"cartwheel/internal/parallel"
)

// findNonServingMembers returns a report for each member that does not serve after the final reads.
func (r *phase) findNonServingMembers(ctx context.Context) map[harness.NodeID]nodestate.Report {
	if harness.Simulated(r.opts.Plan.Backend) && !r.opts.Observed {
		return nil
	}

	reports := examineConcurrently(r.Members(), func(n harness.NodeID) nodestate.Report {
		var report nodestate.Report
		alive, known := r.hasProcess(ctx, n)
		switch {
		case known && !alive:
			// An orchestrator may still restart the node. The exit counts as permanent only if the
			// run has given up on restarts, or the node is damaged.
			report.Exited = r.HasGivenUp() || r.isDamaged(n)
		case r.isDamaged(n):
			if err := r.checkReady(ctx, n, r.opts.ClientStartLimit+2*r.opts.OpTimeout); err != nil {
				report.Error = err.Error()
			}
		}
		return report
	})

	answering := slices.DeleteFunc(slices.Clone(r.Members()), func(n harness.NodeID) bool {
		hangs := !r.isDamaged(n) && (r.isUnresponsive(n) || r.hasStuckKey(n))
		return hangs || reports[n] != nodestate.Report{}
	})
	states := r.probeAndConclude(ctx, answering)

	return examineConcurrently(r.Members(), func(n harness.NodeID) nodestate.Report {
		report := cmp.Or(reports[n], states[n].Report)
		if report.TimesOut != "" || report.RefusesWrites {
			alive, known := r.hasProcess(ctx, n)
			report.Running, report.Overloaded = alive || !known && r.isListening(ctx, n), r.node(n).wasOverloaded
		}
		return report
	})
}

// probeAndConclude probes the nodes that answer reads, and returns what all probes of the run show.
// It ignores an error of the history, which the run reads again at its end.
func (r *phase) probeAndConclude(ctx context.Context, nodes []harness.NodeID) nodestate.States {
	if !r.opts.Observed {
		return nil
	}
	h, err := r.History()
	if err != nil {
		return nil
	}

	f := writeProber{phase: r, history: h, loadWriters: nodestate.NewWriteOutcomes(h)}
	f.newKeyWrite, _ = nodestate.TemplateWriteForNewKeys(h.Outline())
	if !r.HasGivenUp() {
		f.probeWritesAndKeys(ctx, nodes)
	}

	h, _ = r.History()
	return nodestate.FromProbes(h.Outline(), f.loadWriters)
}

// examineConcurrently examines nodes at the same time, and returns the results that are not zero.
func examineConcurrently[T comparable](nodes []harness.NodeID, examine func(harness.NodeID) T) map[harness.NodeID]T {
	results := parallel.Map(nodes, examine)
	var zero T
	byNode := make(map[harness.NodeID]T)
	for i, n := range nodes {
		if results[i] != zero {
			byNode[n] = results[i]
		}
	}
	return byNode
}

// checkReady returns why a node does not serve, or nil.
func (r *phase) checkReady(ctx context.Context, n harness.NodeID, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return panics.Catch(func() error { return r.opts.Target.Ready(ctx, r.opts.Cluster, n) })
}

func (r *phase) isReady(ctx context.Context, n harness.NodeID) bool {
	return r.checkReady(ctx, n, r.opts.StopLimit) == nil
}

// hasProcess reports whether a node has a process, if the cluster can tell.
func (r *phase) hasProcess(ctx context.Context, n harness.NodeID) (alive, known bool) {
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
func (r *phase) recordReportsWithDumps(ctx context.Context, reports map[harness.NodeID]nodestate.Report) {
	for _, n := range slices.Sorted(maps.Keys(reports)) {
		report := reports[n]
		if report.Running && report.TimesOut != "" {
			report.Threads = r.SaveThreadDump(ctx, n)
		}
		for _, op := range nodestate.HistoryLines(n, report) {
			r.appendLine(op)
		}
		if report.RefusedKey == "" || report.RefusesSeveralKeys || report.UnreadableKey != "" {
			// One refused key does not impair the series, because the next run uses other keys.
			r.isImpaired = true
		}
	}
}

// isListening reports whether a node accepts connections at the address that clients use. If the
// run cannot see processes, this distinguishes a process that hangs from a machine that is gone.
func (r *phase) isListening(ctx context.Context, n harness.NodeID) bool {
	dialer := net.Dialer{Timeout: r.opts.OpTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", r.opts.Cluster.Address(n))
	return err == nil && conn.Close() == nil
}
