package runner

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/nodestate"
)

// An endingRun is a run after its load.
type endingRun struct {
	*run
	loadSummary
	loadEnd time.Duration                       // when all operations and faults had ended
	atRest  bool                                // the store has reported that it is quiescent
	silent  map[harness.NodeID]nodestate.Report // see [finalReads.awaitReads]
	stuck   map[harness.NodeID]nodestate.Report // see [finalReads.awaitKey]
}

// finish lets the store settle, and reads its final state.
func finish(ctx context.Context, shared *run, used loadSummary) error {
	r := &endingRun{
		run: shared, loadSummary: used,
		silent: map[harness.NodeID]nodestate.Report{}, stuck: map[harness.NodeID]nodestate.Report{},
	}
	r.noteImpaired()
	if err := r.settle(ctx); err != nil {
		return err
	}
	return r.final(ctx)
}

// final reads every key on every replica, audits the nodes and writes the end of the history.
func (r *endingRun) final(ctx context.Context) error {
	r.board.enter(harness.Final, cmp.Or(r.o.ConvergeLimit, r.o.FinalLimit)+r.forKeys(),
		fmt.Sprintf("reading %d keys on their replicas", len(r.keys)))
	end := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: EndOp,
		Phase: harness.Final,
	}
	if _, err := r.journal.Append(end); err != nil {
		return err
	}
	if reader, ok := r.o.Target.(harness.ReplicaReader); ok {
		var err error
		if end.Flaws, err = r.replicas(ctx, reader); err == nil {
			r.readEarlier(ctx, reader)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("final phase was interrupted: %w", context.Cause(ctx))
		}
		if err != nil {
			return err
		}
	}
	if auditor, ok := r.o.Target.(harness.Auditor); ok {
		err := r.audit(ctx, auditor)
		if ctx.Err() != nil {
			return fmt.Errorf("final phase was interrupted: %w", context.Cause(ctx))
		}
		if err != nil {
			return err
		}
	}
	reports := r.examineBackends(ctx)
	maps.Copy(reports, r.examine(ctx))
	r.recordIncidents(ctx, harness.Final)
	r.recordReports(ctx, reports)
	end.Kind = harness.OK
	end.Result = targetClaims(r.o.Target)
	r.mu.Lock()
	if len(r.problems) > 0 {
		end.Kind, end.Error = harness.Info, strings.Join(r.problems, "; ")
	}
	r.mu.Unlock()
	_, err := r.journal.Append(end)
	return err
}

// auditOps is the timeout of an audit, in multiples of the operation timeout. An audit makes many
// requests.
const auditOps = 10

// audit asks every node to check its own invariants. It returns only journal errors.
func (r *endingRun) audit(ctx context.Context, auditor harness.Auditor) error {
	for _, n := range r.nodes {
		op := harness.Op{
			Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.Audit,
			Node: n, Phase: harness.Final,
		}
		if _, err := r.journal.Append(op); err != nil {
			return err
		}
		err := guarded(func() (err error) {
			attempt, cancel := context.WithTimeout(ctx, auditOps*r.o.OpTimeout)
			defer cancel()
			op.Flaws, err = auditor.Audit(attempt, r.o.Cluster, n)
			return err
		})
		if _, err := r.journal.Append(harness.Complete(op, err)); err != nil {
			return err
		}
	}
	return nil
}
