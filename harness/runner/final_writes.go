package runner

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/checker/uptime"
	"cartwheel/internal/ctxtime"
)

// repeatCandidatesMax is how many of a node's writes of the load are candidates for being sent
// again.
const repeatCandidatesMax = 8

// finalWriteProber finds out whether the store takes writes again. These writes are not recorded in
// the history, so all reads of the run must be over.
type finalWriteProber struct {
	*finalPhase
	history     *batch.History
	loadWriters nodestate.WriteOutcomes
	newKeyWrite harness.Op // the model for writes of new keys; zero if the workload has none
}

// findUnwritableNodes returns a report for each of the nodes that must take writes and does not, or
// on which the writes of a key hang. If there is no such node, it looks for keys that refuse
// writes. Before any write can repair a key, it retries a key that no node could read.
func (r *finalPhase) findUnwritableNodes(
	ctx context.Context, nodes []harness.NodeID,
) map[harness.NodeID]nodestate.Report {
	if r.opts.Recovery != Observed || r.recoveries.givenUp.Load() {
		return nil
	}
	h, err := r.readHistory()
	if err != nil {
		return nil // the run reads the history again at its end, and reports the error
	}
	f := finalWriteProber{finalPhase: r, history: h, loadWriters: nodestate.NewWriteOutcomes(h)}
	f.newKeyWrite, _ = nodestate.TemplateWriteForNewKeys(h.Outline())
	intact := len(nodes) == len(r.members()) && !slices.ContainsFunc(nodes, r.isDamaged)

	var unreadable map[harness.NodeID]nodestate.Report
	if intact {
		unreadable = f.confirmUnreadableKey(ctx, nodestate.SummarizeFinalReads(h))
	}

	writing, reports := f.awaitWritableNodes(ctx, nodes)
	maps.Copy(reports, examineConcurrently(writing, func(n harness.NodeID) nodestate.Report {
		if r.isDamaged(n) || !slices.Contains(nodes, n) {
			return nodestate.Report{}
		}
		return f.retryTimedOutWrites(ctx, n)
	}))
	if intact && len(reports) == 0 {
		maps.Copy(reports, f.retryRefusedWrites(ctx, nodes, writing))
	}

	for n := range unreadable {
		report := reports[n]
		report.UnreadableKey = unreadable[n].UnreadableKey
		reports[n] = report
	}
	return reports
}

// awaitWritableNodes writes through the nodes until every node that must take writes has taken a
// write since the last fault, or the time to recover has passed. Followers are tried too, because
// one of them may have become the leader. It returns the nodes that take writes, and reports for
// the nodes that must take writes but do not.
func (f finalWriteProber) awaitWritableNodes(
	ctx context.Context, nodes []harness.NodeID,
) (writing []harness.NodeID, reports map[harness.NodeID]nodestate.Report) {
	writing = f.loadWriters.NodesAckingSince(f.loadWriters.LastHealTime())
	writes := func(n harness.NodeID) bool { return slices.Contains(writing, n) }
	excused := func(n harness.NodeID) bool { return f.isDamaged(n) || !f.loadWriters.MustAcceptWrites(n, writing) }
	began := f.now()
	stop := f.measureOverload(ctx)
	defer stop()

	var failures map[harness.NodeID]nodestate.Report
	reports = make(map[harness.NodeID]nodestate.Report)
	for try := 0; ; try++ {
		pending := slices.DeleteFunc(slices.Clone(nodes), writes)
		awaited := slices.DeleteFunc(slices.Clone(pending), excused)
		if len(awaited) == 0 || ctx.Err() != nil {
			return writing, reports
		}

		triesMin := consecutiveFailuresMax // a timeout takes long, whereas an error is cheap to retry
		if slices.ContainsFunc(awaited, func(n harness.NodeID) bool { return failures[n].RefusesWrites }) {
			triesMin = persistentFailuresMin
		}
		if try >= triesMin && f.hadTimeToRecover() ||
			try > 0 && f.allNodesFailPermanently(ctx, f.loadEnd) {
			overloaded := stop().severeDuration() > (f.now()-began)/2
			for _, n := range awaited {
				report := failures[n]
				report.Overloaded = overloaded
				reports[n] = report
			}
			return writing, reports
		}

		if try == 1 {
			f.progress.addNote("waiting for " + story.Nodes(awaited) + " to take writes again")
		}
		if try > 0 {
			ctxtime.Sleep(ctx, rereadPause)
		}

		failures = examineConcurrently(pending, func(n harness.NodeID) nodestate.Report {
			return f.tryWrite(ctx, n, f.newProbeWrite(n, awaited[0], try))
		})
		for _, n := range pending {
			if _, failed := failures[n]; !failed {
				writing = append(writing, n)
			}
		}
	}
}

// hadTimeToRecover reports whether both the time to settle and the store's time to recover from
// the last fault have passed.
func (f finalWriteProber) hadTimeToRecover() bool {
	return f.isPastSettleTime() && f.now() >= f.recoveryDeadline()
}

// recoveryDeadline returns until when the last fault allows the store to reject requests.
func (f finalWriteProber) recoveryDeadline() time.Duration {
	return min(f.loadWriters.LastHealTime(), f.loadEnd) + uptime.AllowedRecoveryTime(f.opts.Workload.Terms.Pace)
}

// newProbeWrite returns a write for node n. The write has a new key if possible, because a store
// may rightly refuse to repeat a write. Otherwise it repeats one of the last writes that n was
// sent. If n was sent none, it repeats a write that the node "other" was sent.
func (f finalWriteProber) newProbeWrite(n, other harness.NodeID, try int) harness.Op {
	if op := f.newKeyWrite; op.F != "" {
		op.Key += fmt.Sprintf("-%dw%d", slices.Index(f.members(), n), try)
		return op
	}
	sent := f.loadWriters.WritesThrough(n).Tail(repeatCandidatesMax)
	if len(sent) == 0 {
		sent = f.loadWriters.WritesThrough(other).Tail(repeatCandidatesMax)
	}
	return f.history.Invocation(sent[try%len(sent)])
}

// tryWrite sends one write with a new client. The report is empty if the node has served the write.
func (f finalWriteProber) tryWrite(ctx context.Context, n harness.NodeID, op harness.Op) nodestate.Report {
	w := &worker{run: f.runState, ctx: ctx, node: n}
	defer w.closeClient()
	switch done, timedOut := w.sendUnrecorded(op); {
	case timedOut:
		return nodestate.Report{TimesOut: nodestate.Writes, Error: done.Error, ErrorKind: done.ErrorKind}
	case done.Error != "":
		return nodestate.Report{RefusesWrites: true, Error: done.Error, ErrorKind: done.ErrorKind}
	}
	return nodestate.Report{}
}

// retryTimedOutWrites repeats writes that timed out in the load, through a node that takes other
// writes. It returns a report for the first key whose writes still time out.
func (f finalWriteProber) retryTimedOutWrites(ctx context.Context, n harness.NodeID) nodestate.Report {
	w := &worker{run: f.runState, ctx: ctx, node: n}
	defer w.closeClient()
	suspects := f.loadWriters.TrailingTimeoutsByKey(n)
	for _, timeouts := range suspects[:min(len(suspects), repeatCandidatesMax)] {
		report := f.retryUntilAnswered(w, nodestate.Writes, 0, func(try int) harness.Op {
			return f.history.Invocation(timeouts[try%len(timeouts)])
		})
		if report.TimesOut != "" {
			report.Key = timeouts[0].Inv.Key
			return report
		}
	}
	return nodestate.Report{}
}
