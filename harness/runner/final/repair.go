package final

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
)

func (o Options) hasRepairCommand() bool { return o.Workload.Terms.Repair == harness.RepairByOperator }

func (o Options) neverRepairs() bool { return o.Workload.Terms.Repair == harness.RepairNever }

// runRepairCommand runs the store's repair on the nodes that hold data, one after the other as an
// operator would, and records each result. It stops at the first node on which the repair fails.
func (r *phase) runRepairCommand(ctx context.Context, in harness.Phase) {
	for _, n := range slices.DeleteFunc(slices.Concat(r.Members(), r.backends()), r.opts.Plan.Layout.HoldsNoData) {
		if r.isDamaged(n) && !r.isReady(ctx, n) {
			continue
		}

		r.Note("running the repair command on " + string(n))
		op := harness.Op{
			Process: harness.FinalProcess, Kind: harness.Invoke, F: finalstate.RepairOp, Node: n, Phase: in,
		}
		r.appendLine(op)

		op.Kind = harness.OK
		if err := r.repairNode(ctx, n); err != nil {
			op.Kind, op.Error = harness.Info, err.Error()
			op.Flaws = []harness.Flaw{{Kind: harness.Unfinished, Count: 1, What: op.Error}}
		}
		if r.appendLine(op); op.Kind != harness.OK {
			return
		}
	}
}

// repairNode retries the repair for the time to settle, because nodes may take a while to see that
// their peers are back. It returns the error of the last attempt that was not cut short.
func (r *phase) repairNode(ctx context.Context, n harness.NodeID) error {
	repairer, able := r.opts.Target.(optional.Repairer)
	if !able {
		return errors.New("the target has no repair command")
	}

	ctx, cancel := context.WithTimeout(ctx, r.opts.SettleLimit)
	defer cancel()

	last := fmt.Errorf("it did not end within %v: raise --settle", r.opts.SettleLimit)
	for {
		err := repairer.Repair(ctx, r.opts.Cluster, n)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if r.HasNodeExitedForGood(ctx) || !ctxtime.Sleep(ctx, 2*rereadPause) {
			return last
		}
	}
}
