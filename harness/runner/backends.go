package runner

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/checker/claim"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/ctxtime"
)

// clientNodes returns the initial nodes that clients call.
func (r *run) clientNodes() []harness.NodeID { return r.rec.Plan.Layout.ClientNodes(r.nodes) }

// examineBackends returns a report for each backend that does not serve at the end. No final read
// shows such a node, because a gateway may answer without it.
func (r *endingRun) examineBackends(ctx context.Context) map[harness.NodeID]nodestate.Report {
	backends := slices.DeleteFunc(slices.Clone(r.nodes), func(n harness.NodeID) bool {
		return !r.rec.Plan.Layout.IsBackend(n)
	})

	return onEach(backends, func(n harness.NodeID) nodestate.Report {
		for {
			attempt, cancel := context.WithTimeout(ctx, r.o.StopLimit)
			err := guarded(func() error { return r.o.Target.Ready(attempt, r.o.Cluster, n) })
			cancel()
			if err == nil {
				return nodestate.Report{}
			}

			alive, known := r.alive(ctx, n)
			report := nodestate.Report{Exited: known && !alive, Error: err.Error()}
			if r.damaged(n) {
				return report
			}
			if report.Exited || r.pastSettle() || !ctxtime.Sleep(ctx, rereadPause) {
				reason, _, _ := strings.Cut(report.Error, "\n")
				r.problem("%s did not serve other nodes at the end of the run: %s", n, reason)
				return report
			}
		}
	})
}

// noteUnreachedData says beside the verdict if none of a run's faults reached a service with data.
func noteUnreachedData(res *harness.Result) {
	reason := whyDataIsUnreached(res.Plan.Layout, res.Faults)
	if reason == "" {
		return
	}

	const remark = "no fault reached a service with data"
	res.Claims = append(res.Claims, claim.Unexercised("faults on services with data", reason))
	if res.Verdict == harness.Valid {
		res.Reasons[0] += ", but " + remark
		res.Reasons = slices.Insert(res.Reasons, 1, reason)
	} else {
		res.Reasons = append(res.Reasons, remark+": "+reason)
	}
}

// whyDataIsUnreached returns "" if a fault reached data, or if nothing suggests otherwise.
func whyDataIsUnreached(layout harness.Layout, faults []harness.FaultRecord) string {
	switch {
	case len(faults) == 0:
		return ""
	case len(layout.DataOutside) > 0:
		return "the services with data are not nodes (" + strings.Join(layout.DataOutside, ", ") +
			"): state their roles in the target file"
	}

	var unreached []string
	for _, role := range layout.DataRoles() {
		for _, record := range faults {
			if slices.ContainsFunc(role.Nodes, record.Fault.Affects) {
				return ""
			}
		}
		unreached = append(unreached, role.Name)
	}
	if len(unreached) == 0 {
		return ""
	}
	return "the faults missed the roles with data (" + strings.Join(unreached, ", ") +
		"): raise --time, or name their nodes in --nemesis"
}
