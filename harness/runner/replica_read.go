package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/doubt"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/errorkind"
	"cartwheel/internal/panics"
)

// readAndCompareReplicas reads a key on all its replicas. It reports whether no reread is needed:
// the replicas are equal, or the store has reported quiescence.
func (f *finalReader) readAndCompareReplicas(ctx context.Context, key string) (replicasAgree bool, err error) {
	distinctAnswers, failed := 0, false
	for _, n := range f.sortDamagedLast(f.replicasOf(ctx, key)) {
		op, err := f.readReplica(ctx, n, key)
		if err != nil {
			return false, err
		}
		if op.Kind != harness.OK && f.isDamaged(n) {
			continue
		}
		if op.Kind != harness.OK {
			failed = true
		} else if f.answers.add(key, op.CopyState()) {
			distinctAnswers++
		}
	}

	if distinctAnswers == 0 {
		f.answers.failedKeys[key] = true
	}
	return !failed && (distinctAnswers <= 1 || f.quiescent), nil
}

// replicasOf returns the nodes through which a key is read. If they are not known, it records that
// as a problem of the run.
func (f *finalReader) replicasOf(ctx context.Context, key string) (nodes []harness.NodeID) {
	if err := panics.Catch(func() (err error) {
		attempt, cancel := context.WithTimeout(ctx, f.opts.OpTimeout)
		defer cancel()
		nodes, err = f.reader.Replicas(attempt, f.opts.Cluster, key)
		if err == nil && len(nodes) == 0 {
			err = errors.New("no node holds it")
		}
		return err
	}); err != nil {
		f.recordProblem(doubt.Other, "replicas of key %q are not known: %v", key, err)
		return nil
	}
	return nodes
}

// newFinalRead returns the invocation of a final read, and the workload's own operation for it, if
// the workload has one.
func (f *finalReader) newFinalRead(n harness.NodeID, key string) (op, custom harness.Op, err error) {
	op = harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.ReplicaRead,
		Key: key, Node: n, Phase: harness.Final,
	}

	if read := f.opts.Workload.FinalRead; read != nil {
		if err := panics.Catch(func() error { custom = read(key); return nil }); err != nil {
			return op, custom, fmt.Errorf("workload %s: %w", f.opts.Workload.Name, err)
		}
		op.Action, op.Keys, op.Args = custom.F, custom.Keys, custom.Args
	}
	return op, custom, nil
}

// sendFinalRead takes the results of [finalReader.newFinalRead], and returns the completion.
func (f *finalReader) sendFinalRead(ctx context.Context, op, custom harness.Op) harness.Op {
	if f.opts.Workload.FinalRead != nil {
		done := f.invoke(ctx, op.Node, custom)
		op.Kind, op.Error, op.ErrorKind = done.Kind, done.Error, done.ErrorKind
		op.Siblings, op.Result, op.Answer = done.Siblings, done.Result, done.Answer
		return op
	}

	got, ok := f.prefetched[keyOnNode{op.Key, op.Node}]
	if !ok {
		got = f.readThroughNode(ctx, f.reader, op.Node, op.Key)
	}
	op.Siblings, op.Token, op.State, op.Meta, op.Answer = got.Siblings, got.Token, got.State, got.Meta, got.Answer
	return harness.Complete(op, got.err)
}

// sendWithRetries repeats a final read that fails, because a store that refuses a share of its reads
// would otherwise never seem to converge. It does not retry after a timeout, or on a node where
// retries have mostly been futile. took is the duration of the last try.
func (f *finalReader) sendWithRetries(
	ctx context.Context, op, custom harness.Op,
) (done harness.Op, took time.Duration) {
	const retriesMax, futileRetriesMax = 5, 2

	mayRetry := f.opts.Recovery == Observed && len(f.errorsByNode[op.Node]) == 0 && !f.isDamaged(op.Node) &&
		f.futileRetries[op.Node] < futileRetriesMax
	for retries := 0; ; retries++ {
		sent := f.now()
		done = f.sendFinalRead(ctx, op, custom)
		took = f.now() - sent

		switch {
		case done.Kind == harness.OK:
			f.futileRetries[op.Node] -= min(retries, 1)
			return done, took
		case !mayRetry || nodestate.TimedOut(done, took):
			return done, took
		case retries == retriesMax:
			f.futileRetries[op.Node]++
			return done, took
		}
	}
}

func (f *finalReader) readReplica(ctx context.Context, n harness.NodeID, key string) (harness.Op, error) {
	op, custom, err := f.newFinalRead(n, key)
	if err != nil {
		return op, err
	}

	if _, err := f.record(op); err != nil {
		return op, err
	}
	if err := f.skipReason(n, key, f.errorsByNode[n]); err != nil && f.opts.Recovery == Observed {
		return f.record(harness.Complete(op, err))
	}

	op, took := f.sendWithRetries(ctx, op, custom)
	if op.Kind == harness.OK {
		delete(f.errorsByNode, n)
	} else {
		f.errorsByNode[n] = append(f.errorsByNode[n], op.Error)
	}

	timedOut := f.countAnswerOrTimeout(op, took)
	op, err = f.record(op)
	if timedOut && (len(f.errorsByNode[n]) == 1 || f.hasStuckKey(n)) {
		f.diagnoseReadTimeout(ctx, n, key)
		if f.hasStuckKey(n) { // the failure is the key's, and is no reason to skip the node
			delete(f.errorsByNode, n)
		}
	}
	return op, err
}

// skipReason returns the error of a final read that is not worth sending, given the node's latest
// errors in a row. Otherwise it returns nil.
func (f *finalReader) skipReason(n harness.NodeID, key string, errs []string) error {
	notSent := func(kind harness.ErrorKind, failures int, why string) error {
		return errorkind.Mark(kind, fmt.Errorf("not sent after %d failures: %s", failures, why))
	}

	switch {
	case f.isUnresponsive(n):
		return notSent(errorkind.NotSent, consecutiveFailuresMax, f.unresponsiveNodes[n].Error)
	case f.hasStuckKey(n) && slices.Contains(f.stuckKeys, key):
		return notSent(errorkind.NotSent, consecutiveFailuresMax, f.nodesWithStuckKey[n].Error)
	case f.timeoutsSinceSettle(n) > consecutiveFailuresMax:
		return notSent(errorkind.FrequentTimeouts, f.timeoutsSinceSettle(n), "many reads time out")
	case len(errs) >= consecutiveFailuresMax:
		return notSent(errorkind.NotSent, len(errs), errs[len(errs)-1])
	}
	return nil
}

// invoke does an operation of the workload through a node, and returns its completion.
func (f *finalReader) invoke(ctx context.Context, n harness.NodeID, op harness.Op) harness.Op {
	w := f.workers[n]
	if w == nil {
		w = &worker{run: f.runState, ctx: ctx, node: n}
		f.workers[n] = w
	}

	op.Node = n
	out := w.execute(op)
	if out.problem != "" {
		f.recordProblem(doubt.Other, "%s", out.problem)
	}
	if out.op.Kind != harness.OK {
		w.closeClient()
	}
	return out.op
}

// record writes a line of a final read.
func (f *finalReader) record(op harness.Op) (harness.Op, error) {
	if f.isDamaged(op.Node) {
		return f.recordIfSucceeded(op)
	}
	return f.journal.Append(op)
}
