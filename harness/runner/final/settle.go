package final

import (
	"context"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
)

// settle runs the store's repair command and waits until the store is quiescent, if it has these.
func (r *phase) settle(ctx context.Context) error {
	note := "load finished, all faults healed"
	if r.HasGivenUp() {
		note = "load finished, but a node does not run"
	}

	r.EnterPhase(harness.Settle, r.opts.SettleLimit, note)
	op := harness.Op{Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.SettleOp, Phase: harness.Settle}
	op.Args = finalstate.SettleArgs(r.opts.Plan.Layout)
	if _, asks := r.opts.Target.(harness.Quiescer); asks && r.opts.Observed {
		op.Action = harness.AskQuiescent
	}
	if _, err := r.Append(op); err != nil {
		return err
	}

	if r.opts.hasRepairCommand() { // the time to settle begins afterwards
		r.runRepairCommand(ctx, harness.Settle)
		r.repairAgainAt = r.Now() + r.opts.ConvergeLimit/2
	}

	r.loadEnd = r.Now()
	op.Kind, op.Result = harness.OK, r.load.Overload
	r.scrubCorruptedNodes(ctx)
	reason, reported := r.awaitQuiescence(ctx)

	// Trust quiescence to mean that replicas no longer change only in a simulation, because a real
	// network may deliver a write late. Even there, some stores change replicas while quiescent.
	busy := optional.TraitsOf(r.opts.Target).WritesWhenQuiescent
	r.quiescent = reported && reason == "" && harness.Simulated(r.opts.Plan.Backend) && !busy
	if reason != "" && op.Action == harness.AskQuiescent && !r.HasGivenUp() && !r.load.EndedEarly {
		reason += fmt.Sprintf(" (after %v: raise --settle to wait longer)", r.opts.SettleLimit)
	}

	if reason != "" {
		op.Kind, op.Error = harness.Info, reason
		if reported {
			op.Flaws = []harness.Flaw{{Kind: harness.Unfinished, Count: 1, What: reason}}
		}
		r.Note("not quiescent: " + reason)
	}

	if ctx.Err() != nil {
		return fmt.Errorf("settling was interrupted: %w", context.Cause(ctx))
	}
	_, err := r.Append(op)
	return err
}

// scrubCorruptedNodes makes the nodes that wrote corrupted records scan for them. Otherwise the
// final reads would be the first to find some, too late for the store to repair them.
func (r *phase) scrubCorruptedNodes(ctx context.Context) {
	s, able := r.opts.Target.(harness.Scrubber)
	for _, f := range r.opts.Plan.Schedule {
		if !able || f.Disk == nil || f.Disk.BadRecords == 0 {
			continue
		}
		for _, n := range f.Nodes {
			if err := s.Scrub(ctx, r.opts.Cluster, n); err != nil {
				r.Note("not scrubbed: " + err.Error())
			}
		}
	}
}

// quiescencePollEvery is the interval between quiescence checks. Each check fetches all counters of
// all nodes.
const quiescencePollEvery = 500 * time.Millisecond

// awaitQuiescence waits until the store is quiescent. On timeout it returns the last reason why it
// was not. reported is true if the last response came from the store, and was not an error.
func (r *phase) awaitQuiescence(ctx context.Context) (last string, reported bool) {
	q, ok := r.opts.Target.(harness.Quiescer)
	if !ok {
		return "", false
	}
	ctx, cancel := context.WithTimeout(ctx, r.opts.SettleLimit)
	defer cancel()

	last = "it did not answer"
	for {
		// A command of a third-party store may be slow.
		attempt, cancel := context.WithTimeout(ctx, max(5*time.Second, r.opts.ConvergeLimit))
		reason, err := q.PendingWork(attempt, r.opts.Cluster, r.NodeStates().MayBeDown())
		cancel()
		switch {
		case err == nil && reason == "":
			return "", true
		case err == nil:
			last, reported = reason, true
		case ctx.Err() == nil:
			last, reported = err.Error(), false
		}

		if r.HasNodeExitedForGood(ctx) {
			return last, false // the wait ended early, so the store is not to blame
		}
		if r.AllNodesFailPermanently(ctx, r.loadEnd) || !ctxtime.Sleep(ctx, quiescencePollEvery) {
			return last, reported
		}
	}
}
