package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/doubt"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/panics"
)

// A finalPhase is a run after its load.
type finalPhase struct {
	*runState
	loadSummary
	loadEnd           time.Duration                       // when all operations and faults had ended
	quiescent         bool                                // the store has reported that it is quiescent
	unresponsiveNodes map[harness.NodeID]nodestate.Report // see [finalReader.awaitPossiblyHungNodes]
	nodesWithStuckKey map[harness.NodeID]nodestate.Report // see [finalReader.diagnoseReadTimeout]
}

// runFinalPhase lets the store settle, and reads its final state.
func runFinalPhase(ctx context.Context, shared *runState, load loadSummary) error {
	r := &finalPhase{
		runState:          shared,
		loadSummary:       load,
		unresponsiveNodes: map[harness.NodeID]nodestate.Report{},
		nodesWithStuckKey: map[harness.NodeID]nodestate.Report{},
	}
	r.noteImpairedNodes()
	if err := r.settle(ctx); err != nil {
		return err
	}
	return r.readFinalState(ctx)
}

// readFinalState reads every key on every replica, audits the nodes and writes the end of the
// history.
func (r *finalPhase) readFinalState(ctx context.Context) error {
	r.progress.enterPhase(harness.Final, cmp.Or(r.opts.ConvergeLimit, r.opts.FinalLimit)+r.extraTimeForKeys(),
		fmt.Sprintf("reading %d keys on their replicas", len(r.keys)))
	end := harness.Op{Process: harness.FinalProcess, Kind: harness.Invoke, F: EndOp, Phase: harness.Final}
	if _, err := r.journal.Append(end); err != nil {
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

	reports := r.findNonServingBackends(ctx)
	maps.Copy(reports, r.findNonServingMembers(ctx))
	if ctx.Err() != nil { // requests that were cancelled say nothing about the nodes
		clear(reports)
		r.recordProblem(doubt.Unfinished, "the run was interrupted before it had seen all nodes serve again")
	}

	r.saveLogsAndRecordCrashes(ctx, harness.Final)
	r.recordReportsWithDumps(ctx, reports)
	end.Kind = harness.OK
	end.Result = targetClaims(r.opts.Target)

	r.mu.Lock()
	if len(r.problems) > 0 {
		end.Kind, end.Error = harness.Info, strings.Join(r.problems.Texts(), "; ")
	}
	for _, problem := range r.problems {
		end.Flaws = append(end.Flaws, harness.Flaw{Kind: string(problem.Kind), Count: 1, What: problem.Text})
	}
	r.mu.Unlock()

	_, err := r.journal.Append(end)
	return err
}

// auditTimeoutFactor is the timeout of an audit, in multiples of the operation timeout. An audit
// makes many requests.
const auditTimeoutFactor = 10

// auditNodes asks every node to check its own invariants. It returns only journal errors.
func (r *finalPhase) auditNodes(ctx context.Context, auditor harness.Auditor) error {
	for _, n := range r.nodes {
		op := harness.Op{
			Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.Audit,
			Node: n, Phase: harness.Final,
		}
		if _, err := r.journal.Append(op); err != nil {
			return err
		}
		err := panics.Catch(func() (err error) {
			attempt, cancel := context.WithTimeout(ctx, auditTimeoutFactor*r.opts.OpTimeout)
			defer cancel()
			op.Flaws, err = auditor.Audit(attempt, r.opts.Cluster, n)
			return err
		})
		if _, err := r.journal.Append(harness.Complete(op, err)); err != nil {
			return err
		}
	}
	return nil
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
