package final

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/errorkind"
	"cartwheel/internal/panics"
)

// readOnReplicas reads a key on all its replicas, and returns their distinct answers. A damaged node
// need not answer. It leaves out some nodes if the key has [equalCopies].
func (f *keyReader) readOnReplicas(ctx context.Context, key string) (distinct []string, allAnswered bool, err error) {
	allAnswered = true
	for i, n := range f.sortDamagedLast(f.replicasOf(ctx, key)) {
		if f.equal.skips(key, i, n) {
			continue
		}

		op, err := f.readReplica(ctx, n, key)
		if err != nil {
			return nil, false, err
		}
		if op.Kind != harness.OK {
			allAnswered = allAnswered && f.isDamaged(n)
		} else if answer := op.CopyState(); f.answers.add(key, answer) {
			distinct = append(distinct, answer)
		}
		f.equal.compare(op)
	}

	if len(distinct) == 0 {
		f.answers.failedKeys[key] = true
	}
	return distinct, allAnswered, nil
}

// replicasOf returns the nodes through which a key is read. If they are not known, it records that
// as a problem of the run.
func (f *keyReader) replicasOf(ctx context.Context, key string) (nodes []harness.NodeID) {
	if err := panics.Catch(func() (err error) {
		attempt, cancel := context.WithTimeout(ctx, f.opts.OpTimeout)
		defer cancel()
		nodes, err = f.reader.Replicas(attempt, f.opts.Cluster, key)
		if err == nil && len(nodes) == 0 {
			err = errors.New("no node holds it")
		}
		return err
	}); err != nil {
		f.AddProblem(doubt.Other, "replicas of key %q are not known: %v", key, err)
		return nil
	}
	return f.equal.inOrderOfReads(key, nodes)
}

// newFinalRead returns the invocation of a final read, and the workload's own operation for it, if
// the workload has one.
func (f *keyReader) newFinalRead(n harness.NodeID, key string) (op, custom harness.Op, err error) {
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

// sendFinalRead takes the results of [keyReader.newFinalRead], and returns the completion.
func (f *keyReader) sendFinalRead(ctx context.Context, op, custom harness.Op) harness.Op {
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
func (f *keyReader) sendWithRetries(
	ctx context.Context, op, custom harness.Op,
) (done harness.Op, took time.Duration) {
	const retriesMax, futileRetriesMax = 5, 2

	mayRetry := f.opts.Observed && !f.isDamaged(op.Node) && f.node(op.Node).futileRetries < futileRetriesMax
	for retries := 0; ; retries++ {
		sent := f.Now()
		done = f.sendFinalRead(ctx, op, custom)
		took = f.Now() - sent
		f.slowDownIfThrottled(ctx, done)

		switch {
		case done.Kind == harness.OK:
			f.node(op.Node).futileRetries -= min(retries, 1)
			return done, took
		case !mayRetry || nodestate.TimedOut(done, took):
			return done, took
		case retries == retriesMax:
			f.node(op.Node).futileRetries++
			return done, took
		}
		f.recordSideRequest(done)
	}
}

func (f *keyReader) readReplica(ctx context.Context, n harness.NodeID, key string) (harness.Op, error) {
	op, custom, err := f.newFinalRead(n, key)
	if err != nil {
		return op, err
	}

	if _, err := f.record(op); err != nil {
		return op, err
	}
	if err := f.skipReason(n, key, f.node(n).errors); err != nil && f.opts.Observed {
		return f.record(harness.Complete(op, err))
	}

	node := f.node(n)
	op, took := f.sendWithRetries(ctx, op, custom)
	if op.Kind == harness.OK {
		node.errors, node.readableKey = nil, key
	} else {
		node.errors = append(node.errors, op.Error)
	}

	timedOut := f.countAnswerOrTimeout(op, took)
	op, err = f.record(op)
	if timedOut && (len(node.errors) == 1 || f.hasStuckKey(n)) {
		f.diagnoseReadTimeout(ctx, n, key)
	}

	// If the failures are those of the keys, they are no reason to skip the node.
	if timedOut && f.hasStuckKey(n) ||
		f.opts.Observed && len(node.errors) >= consecutiveFailuresMax && f.readsOtherKey(ctx, n, key) {
		node.errors = nil
	}
	return op, err
}

// readsOtherKey reports whether a node that has just failed to read a key can read another one.
func (f *keyReader) readsOtherKey(ctx context.Context, n harness.NodeID, failedKey string) bool {
	return f.succeedsForSomeKey(cmp.Or(f.node(n).readableKey, failedKey+"-absent"), func(key string) harness.Op {
		return f.recordSideRequest(f.invoke(ctx, n, f.cyclingReads([]string{key})(0)))
	})
}

// succeedsForSomeKey reads the likeliest key, and then a few from all over the load, until a read
// succeeds or times out.
func (r *phase) succeedsForSomeKey(likeliest string, read func(key string) harness.Op) bool {
	const otherKeys = 6
	keys := []string{likeliest}
	for i := 1; i <= otherKeys && len(r.load.Keys) > 0; i++ {
		keys = append(keys, r.load.Keys[(len(r.load.Keys)-1)*i/otherKeys])
	}

	for _, key := range slices.Compact(keys) {
		sent := r.Now()
		if done := read(key); done.Kind == harness.OK || nodestate.TimedOut(done, r.Now()-sent) {
			return done.Kind == harness.OK
		}
	}
	return false
}

// skipReason returns the error of a final read that is not worth sending, given the node's latest
// errors in a row. Otherwise it returns nil.
func (f *keyReader) skipReason(n harness.NodeID, key string, errs []string) error {
	notSent := func(kind harness.ErrorKind, failures int, why string) error {
		return errorkind.Mark(kind, fmt.Errorf("not sent after %d failures: %s", failures, why))
	}

	switch {
	case f.isUnresponsive(n):
		return notSent(errorkind.NotSent, consecutiveFailuresMax, f.node(n).hangError)
	case f.hasStuckKey(n) && slices.Contains(f.stuckKeys, key):
		return notSent(errorkind.NotSent, consecutiveFailuresMax, f.node(n).keyHangError)
	case f.timeoutsSinceSettle(n) > consecutiveFailuresMax:
		return notSent(errorkind.FrequentTimeouts, f.timeoutsSinceSettle(n), "many reads time out")
	case len(errs) >= consecutiveFailuresMax:
		return notSent(errorkind.NotSent, len(errs), errs[len(errs)-1])
	}
	return nil
}

// invoke does an operation of the workload through a node, and returns its completion.
func (f *keyReader) invoke(ctx context.Context, n harness.NodeID, op harness.Op) harness.Op {
	if f.clients[n] == nil {
		f.clients[n] = f.OpenClient(ctx, n)
	}
	return f.clients[n].Send(op)
}

// record writes a line of a final read.
func (f *keyReader) record(op harness.Op) (harness.Op, error) {
	if f.isDamaged(op.Node) {
		return f.recordIfSucceeded(op)
	}
	return f.Append(op)
}

// sortDamagedLast moves damaged nodes to the end of a round of final reads. Checkers detect a new
// round when a node is read again, so a node whose read may be omitted must not come first.
func (r *phase) sortDamagedLast(nodes []harness.NodeID) []harness.NodeID {
	intact := func(n harness.NodeID) bool { return !r.isDamaged(n) }
	return append(slices.DeleteFunc(slices.Clone(nodes), r.isDamaged),
		slices.DeleteFunc(slices.Clone(nodes), intact)...)
}

// recordIfSucceeded records a final read of a damaged node only if it succeeds.
func (f *keyReader) recordIfSucceeded(op harness.Op) (harness.Op, error) {
	switch op.Kind {
	case harness.Invoke:
		f.heldInvocation = op
	case harness.OK:
		return op, f.appendLines(f.heldInvocation, op)
	default:
		if errorkind.WasSent(op) {
			f.recordSideRequest(op)
		}
		if record := f.node(op.Node); !record.isExcused {
			record.isExcused = true
			f.Note(fmt.Sprintf("%s has %s, and is left out of the final reads that it refuses: %s",
				op.Node, f.NodeStates()[op.Node].Damage, op.Error))
		}
	}
	return op, nil
}
