package runner

import (
	"context"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/ctxtime"
)

// settle waits until the store is quiescent, if the target can report that.
func (r *endingRun) settle(ctx context.Context) error {
	note := "load finished, all faults healed"
	if r.restarts.givenUp.Load() {
		note = "load finished, but a node does not run"
	}
	r.board.enter(harness.Settle, r.o.SettleLimit, note)
	op := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: SettleOp,
		Phase: harness.Settle,
	}
	if _, asks := r.o.Target.(harness.Quiescer); asks && r.o.Recovery == Observed {
		op.Action = harness.AskQuiescent
	}
	if _, err := r.journal.Append(op); err != nil {
		return err
	}
	r.loadEnd = r.now()
	op.Kind, op.Result = harness.OK, r.overload.report()
	r.scrub(ctx)
	reason, told := r.quiet(ctx)
	// Trust quiescence to mean that replicas no longer change only in a simulation, because a real
	// network may deliver a write late. Even there, some stores change replicas while quiescent.
	busy, ok := r.o.Target.(interface{ NeverRests() bool })
	r.atRest = told && reason == "" && harness.Simulated(r.rec.Plan.World) &&
		!(ok && busy.NeverRests())
	if reason != "" && op.Action == harness.AskQuiescent && !r.restarts.endsLoad() {
		reason += fmt.Sprintf(" (after %v: raise --settle to wait longer)", r.o.SettleLimit)
	}
	if reason != "" {
		op.Kind, op.Error = harness.Info, reason
		if told {
			op.Flaws = []harness.Flaw{{Kind: harness.Unfinished, Count: 1, What: reason}}
		}
		r.board.note("not quiescent: " + reason)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("settling was interrupted: %w", context.Cause(ctx))
	}
	_, err := r.journal.Append(op)
	return err
}

// scrub makes the nodes that wrote corrupted records scan for them. Otherwise the final reads
// would be the first to find some, too late for the store to repair them.
func (r *endingRun) scrub(ctx context.Context) {
	s, able := r.o.Target.(harness.Scrubber)
	for _, f := range r.rec.Plan.Schedule {
		if !able || f.Disk == nil || f.Disk.BadRecords == 0 {
			continue
		}
		for _, n := range f.Nodes {
			if err := s.Scrub(ctx, r.o.Cluster, n); err != nil {
				r.board.note("not scrubbed: " + err.Error())
			}
		}
	}
}

// quietPoll is the interval between quiescence checks. Each check fetches all counters of all
// nodes.
const quietPoll = 500 * time.Millisecond

// quiet waits until the store is quiescent. On timeout it returns the last reason why it was not.
// told is true if the last response came from the store, and was not an error.
func (r *endingRun) quiet(ctx context.Context) (last string, told bool) {
	q, ok := r.o.Target.(harness.Quiescer)
	if !ok {
		return "", false
	}
	ctx, cancel := context.WithTimeout(ctx, r.o.SettleLimit)
	defer cancel()
	last = "it did not answer"
	for {
		// A command of a third-party store may be slow.
		attempt, cancel := context.WithTimeout(ctx, max(5*time.Second, r.o.ConvergeLimit))
		reason, err := q.Quiet(nodestate.With(attempt, r.nodeStates()), r.o.Cluster)
		cancel()
		switch {
		case err == nil && reason == "":
			return "", true
		case err == nil:
			last, told = reason, true
		case ctx.Err() == nil:
			last, told = err.Error(), false
		}
		if r.nodeEnded(ctx) {
			return last, false // the wait ended early, so the store is not to blame
		}
		if r.hopeless(ctx, r.loadEnd) || !ctxtime.Sleep(ctx, quietPoll) {
			return last, told
		}
	}
}
