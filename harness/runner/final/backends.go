package final

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/doubt"
	"cartwheel/internal/ctxtime"
)

func (r *phase) backends() []harness.NodeID {
	servesClients := func(n harness.NodeID) bool { return !r.opts.Plan.Layout.IsBackend(n) }
	return slices.DeleteFunc(slices.Clone(r.opts.Nodes), servesClients)
}

// findNonServingBackends returns a report for each backend that does not serve at the end. No final
// read shows such a node, because a gateway may answer without it.
func (r *phase) findNonServingBackends(ctx context.Context) map[harness.NodeID]nodestate.Report {
	return examineConcurrently(r.backends(), func(n harness.NodeID) nodestate.Report {
		for {
			err := r.checkReady(ctx, n, r.opts.StopLimit)
			if err == nil {
				return nodestate.Report{}
			}

			alive, known := r.hasProcess(ctx, n)
			report := nodestate.Report{Exited: known && !alive, Error: err.Error()}
			if r.isDamaged(n) {
				return report
			}
			if report.Exited || r.isPastSettleTime() || !ctxtime.Sleep(ctx, rereadPause) {
				reason, _, _ := strings.Cut(report.Error, "\n")
				r.AddProblem(doubt.NotServing, "%s did not serve other nodes at the end of the run: %s", n, reason)
				return report
			}
		}
	})
}
