package final

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/diskrecord"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/panics"
)

// A phase is a run after its load.
type phase struct {
	Env
	opts Options
	load Load

	loadEnd       time.Duration // when all operations and faults, and the first repair, had ended
	repairAgainAt time.Duration // see [wait]
	quiescent     bool          // the store has reported that it is quiescent
	isImpaired    bool          // see [Run]

	nodeRecords  sync.Map     // by node: its *nodeRecord
	probes       atomic.Int32 // numbers them
	sideRequests atomic.Int32 // see [phase.recordSideRequest]
}

// Run lets the store settle, reads its final state, and writes the end of the history. It reports
// whether a node was found to be unfit for a further run.
func Run(ctx context.Context, o Options, env Env, load Load) (isImpaired bool, err error) {
	r := &phase{Env: env, opts: o, load: load}
	if err = r.settle(ctx); err == nil {
		err = r.readFinalState(ctx)
	}
	return r.isImpaired, err
}

// sleepUntil reports whether the time has come before the end of ctx.
func (r *phase) sleepUntil(ctx context.Context, at time.Duration) bool {
	return ctxtime.Sleep(ctx, at-r.Now())
}

// appendLine ignores an error of the journal, which returns it again for the history's last line.
func (r *phase) appendLine(op harness.Op) harness.Op {
	line, _ := r.Append(op)
	return line
}

// readFinalState reads every key on every replica, audits the nodes and writes the end of the
// history.
func (r *phase) readFinalState(ctx context.Context) error {
	limit := cmp.Or(r.opts.ConvergeLimit, r.opts.FinalLimit) + r.opts.extraTimeForKeys(len(r.load.Keys))
	r.EnterPhase(harness.Final, limit, fmt.Sprintf("reading %d keys on their replicas", len(r.load.Keys)))

	end := harness.Op{Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.EndOp, Phase: harness.Final}
	if _, err := r.Append(end); err != nil {
		return err
	}

	if reader, ok := r.opts.Target.(harness.ReplicaReader); ok {
		var err error
		if end.Flaws, err = r.readUntilConverged(ctx, reader); err == nil {
			r.readEarlierRuns(ctx, reader)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("final phase was interrupted: %w", context.Cause(ctx))
		}
		if err != nil {
			return err
		}
	}

	if auditor, ok := r.opts.Target.(harness.Auditor); ok {
		err := r.auditNodes(ctx, auditor)
		if ctx.Err() != nil {
			return fmt.Errorf("final phase was interrupted: %w", context.Cause(ctx))
		}
		if err != nil {
			return err
		}
	}

	r.recordDisks(ctx)

	reports := r.findNonServingBackends(ctx)
	maps.Copy(reports, r.findNonServingMembers(ctx))
	if ctx.Err() != nil { // requests that were cancelled say nothing about the nodes
		clear(reports)
		r.AddProblem(doubt.Unfinished, "the run was interrupted before it had seen all nodes serve again")
	}

	r.RecordCrashes(ctx)
	r.recordReportsWithDumps(ctx, reports)
	end.Kind = harness.OK
	end.Result = targetClaims(r.opts.Target)

	problems := r.Problems()
	if len(problems) > 0 {
		end.Kind, end.Error = harness.Info, strings.Join(problems.Texts(), "; ")
	}
	for _, problem := range problems {
		end.Flaws = append(end.Flaws, harness.Flaw{Kind: string(problem.Kind), Count: 1, What: problem.Text})
	}

	_, err := r.Append(end)
	return err
}

// AuditTimeoutFactor is the timeout of an audit, in multiples of the operation timeout. An audit
// makes many requests.
const AuditTimeoutFactor = 10

// auditNodes asks every node to check its own invariants. It returns only journal errors.
func (r *phase) auditNodes(ctx context.Context, auditor harness.Auditor) error {
	for _, n := range r.opts.Nodes {
		op := harness.Op{
			Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.Audit,
			Node: n, Phase: harness.Final,
		}
		if _, err := r.Append(op); err != nil {
			return err
		}
		err := panics.Catch(func() (err error) {
			attempt, cancel := context.WithTimeout(ctx, AuditTimeoutFactor*r.opts.OpTimeout)
			defer cancel()
			op.Flaws, err = auditor.Audit(attempt, r.opts.Cluster, n)
			return err
		})
		if _, err := r.Append(harness.Complete(op, err)); err != nil {
			return err
		}
	}
	return nil
}

// recordDisks adds what a simulation knows of its disks to the history.
func (r *phase) recordDisks(ctx context.Context) {
	reporter, ok := r.opts.Target.(optional.DiskReporter)
	if !ok {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, AuditTimeoutFactor*r.opts.OpTimeout)
	defer cancel()

	record, err := reporter.ReportDisks(ctx, r.opts.Cluster)
	if err != nil {
		r.AddProblem(doubt.Other, "the record of the disks is incomplete: %v", err)
	}
	if record != nil {
		for _, op := range diskrecord.Lines(r.opts.Plan.Nodes[0], record) {
			r.appendLine(op)
		}
	}
}

// A claimSource is a target that knows the results of some claims, such as the forms of keys that
// it has used. The last line of the history records them.
type claimSource interface {
	Claims() []harness.ClaimResult
}

// targetClaims returns the Result of the line that ends the history.
func targetClaims(t harness.Target) json.RawMessage {
	source, ok := t.(claimSource)
	if !ok {
		return nil
	}
	claims := source.Claims()
	if len(claims) == 0 {
		return nil
	}
	data, _ := json.Marshal(claims) // strings and numbers always marshal
	return data
}
