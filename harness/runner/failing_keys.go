package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/errorkind"
)

// A store may serve most keys, and fail others for good, for example those of a broken shard. The
// requests in this file tell such keys from a store that is down or fails at random. The history
// does not record these requests.

const (
	// persistentFailuresMin is how often in a row a request must fail, to rule out random errors.
	persistentFailuresMin = 8
	// refusalProbeKeysMax is how many new keys are written in search of a second key that refuses
	// writes.
	refusalProbeKeysMax = 64
)

// failsPersistently reports whether a request keeps failing until the store has had time to
// recover, while a control request keeps succeeding. Each function sends its request, and reports
// whether the store has served it.
func (f finalWriteProber) failsPersistently(ctx context.Context, sendRequest, sendControl func() bool) bool {
	for !f.hadTimeToRecover() {
		if sendRequest() || !sendControl() || !ctxtime.Sleep(ctx, rereadPause) {
			return false
		}
	}

	for range persistentFailuresMin {
		if sendRequest() || !sendControl() || ctx.Err() != nil {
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
		if !f.failsPersistently(ctx, func() bool { return send(read(0)) }, func() bool { return send(read(1)) }) {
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

	refused, refusal := f.skipServedWrites(ctx, workers, f.loadWriters.FirstRefused(repeatCandidatesMax))
	if len(refused) == 0 {
		return nil
	}

	several := f.refusesSeveralKeys(ctx, workers, refused)
	if !several { // the store may have recovered during that search
		if refused, refusal = f.skipServedWrites(ctx, workers, refused); len(refused) == 0 {
			return nil
		}
	}
	return map[harness.NodeID]nodestate.Report{
		workers[0].node: {
			RefusedKey: refused[0].Key, RefusesSeveralKeys: several,
			Error: refusal.Error(), ErrorKind: errorkind.Of(refusal),
		},
	}
}

// skipServedWrites repeats writes until it finds one that no node takes within the time to recover.
// It returns the writes from that one on, and the error of that write.
func (f finalWriteProber) skipServedWrites(
	ctx context.Context, workers []*worker, writes []harness.Op,
) (rest []harness.Op, refusal error) {
	for i, write := range writes {
		refusal = f.tryWriteOnEachNode(workers, write)
		for refusal != nil && f.now() < f.recoveryDeadline() && ctxtime.Sleep(ctx, rereadPause) {
			refusal = f.tryWriteOnEachNode(workers, write)
		}
		if refusal != nil && ctx.Err() == nil {
			return writes[i:], refusal
		}
	}
	return nil, nil
}

// refusesSeveralKeys reports whether the store refuses the writes of two keys for good.
func (f finalWriteProber) refusesSeveralKeys(ctx context.Context, workers []*worker, refused []harness.Op) bool {
	if f.newKeyWrite.F == "" {
		return false
	}

	// Writes that time out would make the search take minutes.
	ctx, cancel := context.WithTimeout(ctx, f.opts.ConvergeLimit+f.opts.FinalLimit)
	defer cancel()
	send := func(op harness.Op) bool { return ctx.Err() == nil && f.tryWriteOnEachNode(workers, op) == nil }

	sendControl, refusesOverwrites := f.chooseControlWrite(send)
	if sendControl == nil {
		return false
	}
	// Such a store rightly refuses to repeat a put that took effect without an acknowledgement.
	hasImmutableValues := refusesOverwrites && !f.loadWriters.HasOverwrittenValue()

	found := 0
	for _, suspect := range f.suspectWrites(refused) {
		if found == 2 || ctx.Err() != nil {
			break
		}
		if hasImmutableValues && suspect.F == harness.Put && mayHaveValue(workers[0], suspect.Key) {
			continue
		}
		if f.failsPersistently(ctx, func() bool { return send(suspect) }, sendControl) {
			found++
		}
	}
	return found == 2
}

// suspectWrites returns the refused writes, and writes of new keys that sort next to the first one.
func (f finalWriteProber) suspectWrites(refused []harness.Op) []harness.Op {
	// A store may rightly refuse to add to a set or a list that is full.
	suspects := slices.DeleteFunc(slices.Clone(refused), func(op harness.Op) bool {
		return op.F != harness.Put && op.F != harness.CAS && op.F != harness.Delete
	})

	first := refused[0]
	for i := range refusalProbeKeysMax {
		suspect := f.newKeyWrite
		if first.F == harness.Delete && i%2 == 1 { // the store may refuse only deletes
			suspect = harness.Op{F: harness.Delete, Request: first.Request}
		}
		suspect.Key = fmt.Sprintf("%s-s%d", first.Key, i)
		suspects = append(suspects, suspect)
	}
	return suspects
}

// chooseControlWrite returns a function that sends a write which the store takes, or nil if there
// is no such write. The function keeps to one key, because a new key may belong to a broken shard.
// It writes a new key each time only if the store refuses to write a key twice.
func (f finalWriteProber) chooseControlWrite(
	send func(harness.Op) bool,
) (sendControl func() bool, refusesOverwrites bool) {
	keys := 0
	newKeyWrite := func() harness.Op {
		op := f.newKeyWrite
		op.Key += fmt.Sprintf("-c%d", keys)
		keys++
		return op
	}

	for range repeatCandidatesMax {
		op := newKeyWrite()
		if !send(op) {
			continue
		}
		if send(op) {
			return func() bool { return send(op) }, false
		}
		refusesOverwrites = true
	}
	if refusesOverwrites {
		return func() bool { return send(newKeyWrite()) }, true
	}

	// Most new keys are refused, so a key of the load is likelier to take writes.
	candidates := f.loadWriters.LastAcknowledged()
	for keys < refusalProbeKeysMax {
		candidates = append(candidates, newKeyWrite())
	}
	if served := slices.IndexFunc(candidates, send); served >= 0 {
		return func() bool { return send(candidates[served]) }, false
	}
	return nil, false
}

// mayHaveValue reports whether a read of a key fails or returns a value.
func mayHaveValue(w *worker, key string) bool {
	read, _ := w.sendUnrecorded(harness.Op{F: harness.Get, Key: key})
	return read.Kind != harness.OK || len(index.Live(read.Siblings)) > 0
}

// tryWriteOnEachNode sends a write through each worker until a node serves it, and then returns nil.
// Otherwise it returns the error of the first node.
func (f finalWriteProber) tryWriteOnEachNode(workers []*worker, op harness.Op) (refusal error) {
	for _, w := range workers {
		nodeRefusal := f.repeatWrite(w, op)
		if nodeRefusal == nil {
			return nil
		}
		refusal = cmp.Or(refusal, nodeRefusal)
	}
	return refusal
}

// repeatWrite sends a write that may already have taken effect. A store may rightly refuse to
// delete a missing key. So if a delete fails, the key gets a value, and the delete is sent again.
func (f finalWriteProber) repeatWrite(w *worker, op harness.Op) (refusal error) {
	refusal = f.writeWithFreshContext(w, op)
	if refusal == nil || op.F != harness.Delete || f.newKeyWrite.F == "" {
		return refusal
	}

	create := f.newKeyWrite
	create.Key = op.Key
	if refusal = f.writeWithFreshContext(w, create); refusal != nil {
		return refusal
	}
	return f.writeWithFreshContext(w, op)
}

// writeWithFreshContext sends a write. If the store has contexts, it reads the key first, because
// the store may refuse an old context as obsolete.
func (f finalWriteProber) writeWithFreshContext(w *worker, op harness.Op) (refusal error) {
	if f.opts.Workload.Terms.Contexts {
		read, _ := w.sendUnrecorded(harness.Op{F: harness.Get, Key: op.Key})
		op.Context = read.Token
	}

	done, _ := w.sendUnrecorded(op)
	return errorkind.FromOp(done)
}
