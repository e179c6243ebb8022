package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/ctxtime"
)

// A store may serve most keys, and fail others for good, for example those of a broken shard. The
// requests in this file tell such keys from a store that is down or fails at random. The history
// does not record these requests.

const (
	// keyFailuresMin is how often a key must fail, each time beside a request that succeeds.
	keyFailuresMin = 8
	// refusalProbeKeysMax is how many new keys are written in search of a second key that refuses
	// writes.
	refusalProbeKeysMax = 64
)

// failsPersistently reports whether a request keeps failing until the store has had time to
// recover, while a control request keeps succeeding. send reports whether a request was served.
func (f finalWriteProber) failsPersistently(
	ctx context.Context, request, control harness.Op, send func(harness.Op) bool,
) bool {
	for !f.hadTimeToRecover() {
		if send(request) || !send(control) || !ctxtime.Sleep(ctx, rereadPause) {
			return false
		}
	}

	for range keyFailuresMin {
		if send(request) || !send(control) || ctx.Err() != nil {
			return false
		}
	}
	return true
}

// confirmUnreadableKey retries one of the keys whose final reads have failed on every node. It
// returns a report for each node that still cannot read the key, although it reads another key.
func (f finalWriteProber) confirmUnreadableKey(
	ctx context.Context, reads nodestate.FinalReadSummary,
) map[harness.NodeID]nodestate.Report {
	if len(reads.Failed) == 0 {
		return nil
	}
	failed := reads.Failed[0]
	read := f.cyclingReads([]string{failed.Key, cmp.Or(reads.ReadableKey, failed.Key+"-absent")})

	return examineConcurrently(failed.Nodes, func(n harness.NodeID) nodestate.Report {
		w := &worker{run: f.runState, ctx: ctx, node: n}
		defer w.closeClient()
		send := func(op harness.Op) bool {
			done, _ := w.sendUnrecorded(op)
			return done.Kind == harness.OK
		}
		if !f.failsPersistently(ctx, read(0), read(1), send) {
			return nodestate.Report{}
		}
		return nodestate.Report{UnreadableKey: failed.Key}
	})
}

// retryRefusedWrites repeats writes that were refused in the load. It reports the first key that no
// node takes within the time to recover, and whether there are more such keys. All nodes are tried,
// because each key may have its own leader, but the nodes that are known to take writes come first.
func (f finalWriteProber) retryRefusedWrites(
	ctx context.Context, nodes, writing []harness.NodeID,
) map[harness.NodeID]nodestate.Report {
	var writers, others []*worker
	for _, n := range nodes {
		w := &worker{run: f.runState, ctx: ctx, node: n}
		defer w.closeClient()
		if slices.Contains(writing, n) {
			writers = append(writers, w)
		} else {
			others = append(others, w)
		}
	}
	workers := slices.Concat(writers, others)

	refused := f.loadWriters.FirstRefused(repeatCandidatesMax)
	for i, write := range refused {
		refusal := f.tryWriteOnEachNode(workers, write)
		for refusal != "" && f.now() < f.recoveryDeadline() && ctxtime.Sleep(ctx, rereadPause) {
			refusal = f.tryWriteOnEachNode(workers, write)
		}
		if refusal == "" || ctx.Err() != nil {
			continue
		}

		report := nodestate.Report{RefusedKey: write.Key, Error: refusal}
		report.RefusesSeveralKeys = f.refusesSeveralKeys(ctx, workers, refused[i:])
		return map[harness.NodeID]nodestate.Report{workers[0].node: report}
	}
	return nil
}

// refusesSeveralKeys reports whether the store refuses the writes of two keys for good. It tries
// the refused writes, and new keys that sort next to the first of them.
func (f finalWriteProber) refusesSeveralKeys(ctx context.Context, workers []*worker, refused []harness.Op) bool {
	if f.newKeyWrite.F == "" {
		return false
	}
	// A store may rightly refuse to add to a set or a list that is full.
	suspects := slices.DeleteFunc(slices.Clone(refused), func(op harness.Op) bool {
		return op.F != harness.Put && op.F != harness.CAS && op.F != harness.Delete
	})
	var controls []harness.Op
	for i := range refusalProbeKeysMax {
		suspect, control := f.newKeyWrite, f.newKeyWrite
		suspect.Key, control.Key = fmt.Sprintf("%s-s%d", refused[0].Key, i), fmt.Sprintf("%s-c%d", f.newKeyWrite.Key, i)
		suspects, controls = append(suspects, suspect), append(controls, control)
	}

	// Writes that time out would make the search take minutes.
	ctx, cancel := context.WithTimeout(ctx, f.opts.ConvergeLimit+f.opts.FinalLimit)
	defer cancel()
	send := func(op harness.Op) bool { return f.tryWriteOnEachNode(workers, op) == "" }
	controls = append(f.loadWriters.LastAcknowledged(), controls...)
	served := slices.IndexFunc(controls, func(op harness.Op) bool { return ctx.Err() == nil && send(op) })

	found := 0
	for _, suspect := range suspects {
		if served < 0 || found == 2 || ctx.Err() != nil {
			break
		}
		if f.failsPersistently(ctx, suspect, controls[served], send) {
			found++
		}
	}
	return found == 2
}

// tryWriteOnEachNode sends a write through each worker until a node serves it, and then returns "".
// Otherwise it returns the error of the first node.
func (f finalWriteProber) tryWriteOnEachNode(workers []*worker, op harness.Op) (refusal string) {
	for _, w := range workers {
		nodeRefusal := f.repeatWrite(w, op)
		if nodeRefusal == "" {
			return ""
		}
		refusal = cmp.Or(refusal, nodeRefusal)
	}
	return refusal
}

// repeatWrite sends a write that may already have taken effect, and returns its error or "". A
// store may rightly refuse to delete a missing key. So if a delete fails, the key gets a value, and
// the delete is sent again.
func (f finalWriteProber) repeatWrite(w *worker, op harness.Op) (refusal string) {
	refusal = f.writeWithFreshContext(w, op)
	if refusal == "" || op.F != harness.Delete || f.newKeyWrite.F == "" {
		return refusal
	}

	create := f.newKeyWrite
	create.Key = op.Key
	if refusal = f.writeWithFreshContext(w, create); refusal != "" {
		return refusal
	}
	return f.writeWithFreshContext(w, op)
}

// writeWithFreshContext sends a write, and returns its error or "". If the store has contexts, it
// reads the key first, because the store may refuse an old context as obsolete.
func (f finalWriteProber) writeWithFreshContext(w *worker, op harness.Op) (refusal string) {
	if f.opts.Workload.Terms.Contexts {
		read, _ := w.sendUnrecorded(harness.Op{F: harness.Get, Key: op.Key})
		op.Context = read.Token
	}

	done, _ := w.sendUnrecorded(op)
	return done.Error
}
