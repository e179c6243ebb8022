package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/ctxtime"
)

const (
	// rereadPause is the shortest pause between two rounds of final reads.
	rereadPause = 500 * time.Millisecond
	// failuresMax is how many consecutive final reads a third-party node may fail before it is
	// skipped for the rest of the round. Each failure may take a whole timeout.
	failuresMax = 3
	// trendMin is the shortest wait that can show that keys are still converging.
	trendMin = 5 * time.Second
)

// finalReads reads keys on their replicas, in rounds.
type finalReads struct {
	*endingRun
	reader     harness.ReplicaReader
	roundFrom  int                         // the index of the first line of the current round
	failed     map[harness.NodeID][]string // each node's consecutive errors in this round
	owed       map[harness.NodeID]int      // answers needed to cancel a node's late timeouts
	rounds     int                         // so far
	copyRounds int                         // calls of [finalReads.readCopies]
	// clients for the workload's own final reads
	workers map[harness.NodeID]*worker

	stuckKeys []string      // whose reads hang, see [finalReads.awaitKey]
	lostKeys  int           // how many keys are no longer read, see [finalReads.withoutLost]
	left      int           // keys that had not converged after the last round
	leftSince time.Duration // when that number last changed

	ahead map[keyOnNode]answer // see [finalReads.readAhead]

	invocation harness.Op       // held back until a damaged node's read succeeds
	excused    []harness.NodeID // damaged nodes that have refused a read
}

// finalLimit is how long all final reads may take.
func (r *run) finalLimit() time.Duration {
	if r.o.Recovery == Reported {
		return r.o.FinalLimit
	}
	limit := 2*r.o.FinalLimit + r.o.ConvergeLimit + r.o.EqualLimit + r.forKeys() + trendMin
	if r.o.Workload.CrashReads { // the local copies are read first
		limit *= 2
	}
	return limit
}

// forKeys is the further time for the final reads of a third-party store's keys, if there are many.
func (r *run) forKeys() time.Duration {
	if n := r.keyCount.Load(); r.o.Recovery == Observed && n >= aheadKeys {
		return time.Duration(n) * endForOp
	}
	return 0
}

// replicas reads every key on every replica, and rereads keys until they have converged or the
// deadline has passed. It returns a [harness.Flaw] if keys were still converging at the deadline.
// It returns only journal errors.
func (r *endingRun) replicas(ctx context.Context, reader harness.ReplicaReader,
) ([]harness.Flaw, error) {
	ctx, cancel := context.WithTimeout(ctx, r.finalLimit())
	defer cancel()
	f := &finalReads{
		endingRun: r, reader: reader,
		workers: make(map[harness.NodeID]*worker), owed: make(map[harness.NodeID]int),
	}
	defer func() {
		for _, w := range f.workers {
			w.closeClient()
		}
		r.closeCopyReaders()
	}()
	deadline := r.now() + r.o.EqualLimit
	if r.o.Recovery == Observed {
		deadline = r.loadEnd + r.o.ConvergeLimit
	}
	f.awaitReads(ctx, "", func(n harness.NodeID) int { return r.readTimeouts[n] })
	copiesLeft, copiesProgressing, err := f.awaitCopies(ctx, deadline)
	if err != nil {
		return nil, err
	}
	left, progressing, err := f.converge(ctx, deadline, f.readRound)
	if err == nil && left+f.lostKeys == 0 && r.now() < deadline && f.mayRegress() {
		r.board.announce(func(p *Progress) {
			p.Note = "all keys have converged; reading them again when --settle has passed"
			p.Waits = deadline - r.now()
		})
		if r.until(ctx, deadline, nil) {
			left, progressing, err = f.converge(ctx, deadline, f.readRound)
		}
	}
	if copiesProgressing {
		left, progressing = max(left, copiesLeft), true
	}
	if err == nil && !progressing && r.listed {
		left, progressing, err = f.listings(ctx, deadline)
	}
	if !progressing || r.o.Recovery == Reported {
		return nil, err
	}
	what := fmt.Sprintf("keys were still converging after %v, with %d left: "+
		"raise --settle to wait longer", (r.now() - r.loadEnd).Round(time.Second), left)
	if r.restarts.givenUp.Load() {
		what = "the run did not wait for keys to converge, because a node does not run"
	} else if r.lacksAnswers() {
		what = "keys could not converge, because a node does not answer"
	}
	r.problem("%s", what)
	return []harness.Flaw{{Kind: harness.Unfinished, Count: 1, What: what}}, err
}

// mayRegress reports whether converged keys may still change. An eventually consistent store may
// deliver writes late after a fault, and without [harness.Quiescer] we cannot tell when it has
// finished. The result is false for write-once keys in a [Series], because later runs read a sample
// of these keys again anyway.
func (f *finalReads) mayRegress() bool {
	_, asked := f.o.Target.(harness.Quiescer)
	return !asked && f.o.Recovery == Observed && f.o.Workload.Unsettled != nil &&
		len(f.rec.Plan.Schedule) > 0 && (!f.o.Workload.WriteOnce || f.o.Series == nil)
}

// converge reads all keys, and then those that have not converged, until none is left or the
// deadline has passed. It returns how many are left, and whether that number still fell in the
// last third of the wait.
func (f *finalReads) converge(ctx context.Context, deadline time.Duration,
	read func(ctx context.Context, keys []string) (left []string, err error),
) (left int, progressing bool, err error) {
	keys := slices.Clone(f.keys)
	// first is when the first round ended. progress is the end of the last round in which a key
	// converged.
	var first, progress time.Duration
	for round := 1; ; round++ {
		before := len(keys) + f.abandonedKeys()
		if keys, err = read(ctx, keys); err != nil || len(keys) == 0 || ctx.Err() != nil {
			return len(keys), false, err
		}
		now := f.now()
		if round == 1 { // the first round may have used up the deadline
			first = now
			least := min(f.o.EqualLimit, cmp.Or(f.o.ConvergeLimit, f.o.EqualLimit)) / 2
			deadline = max(deadline, now+least)
		} else if len(keys)+f.abandonedKeys() < before {
			progress = now
		}
		if f.lacksAnswers() || f.nodeEnded(ctx) {
			return len(keys), true, nil
		}
		if f.hopeless(ctx, first) {
			return len(keys), false, nil
		}
		if now >= deadline {
			progressing = progress > now-(now-first)/3
			if !progressing || f.o.Recovery == Reported || now-first >= trendMin {
				return len(keys), progressing, nil
			}
			deadline = now + rereadPause
		}
		if len(keys) > failuresMax && f.o.Recovery == Observed {
			// Rotate the keys, so that a few unreadable ones do not make every round skip the node.
			keys = slices.Concat(keys[failuresMax:], keys[:failuresMax])
		}
		f.board.note(story.Count(len(keys), "key", "keys") + " not converged yet")
		pause := rereadPause
		if f.o.Recovery == Observed { // growing pauses keep the history of a long wait short
			pause = min(max(pause, min((now-first)/4, f.o.ConvergeLimit/12)), deadline-now)
		}
		if ctxtime.Sleep(ctx, pause) && f.o.Recovery == Observed {
			f.awaitFailed(ctx, deadline)
		}
	}
}

// abandonedKeys returns how many keys are no longer read, although they have not converged.
func (f *finalReads) abandonedKeys() int { return f.lostKeys + len(f.stuckKeys) }

// readRound reads keys on all their replicas, and returns those that have not converged.
func (f *finalReads) readRound(ctx context.Context, keys []string) (left []string, err error) {
	f.roundFrom = f.journal.Len()
	f.failed = make(map[harness.NodeID][]string)
	f.ahead = nil
	f.rounds++
	switch {
	case f.rounds > 1 && f.o.Workload.LocalReads:
		f.readCopies(ctx, keys)
	case f.rounds == 2 && f.copyRounds > 0 && len(keys) < len(f.keys): // to explain what is wrong
		f.readCopies(ctx, keys[:min(len(keys), unclaimedKeys)])
	}
	for i, key := range keys {
		if ctx.Err() != nil {
			f.problem("%d keys were not read on their replicas within %v", len(keys)-i,
				f.finalLimit())
			return keys[i:], nil
		}
		if i%aheadKeys == 0 && len(keys) >= aheadKeys {
			f.readAhead(ctx, keys[i:min(i+aheadKeys, len(keys))])
		}
		same, err := f.readKey(ctx, key)
		if err != nil {
			return nil, err
		}
		if !same {
			left = append(left, key)
		}
	}
	if f.o.Workload.Unsettled != nil {
		if left, err = f.unsettled(ctx, keys); err != nil {
			return nil, err
		}
	}
	return f.withoutLost(ctx, slices.DeleteFunc(left, func(key string) bool {
		return slices.Contains(f.stuckKeys, key)
	}))
}

// withoutLost removes the keys whose violation is certain, see [property.CertainlyLost]. It removes
// no key until the number of unconverged keys has stopped changing, so that a late write is not
// reported as a lost one.
func (f *finalReads) withoutLost(ctx context.Context, keys []string) ([]string, error) {
	if len(keys) != f.left {
		f.left, f.leftSince = len(keys), f.now()
	}
	w := f.o.Workload
	checksRecency := w.Rereads && w.Terms.Promise.HasQuorum()
	if !checksRecency || len(keys) == 0 || f.now() < f.leftSince+trendMin || f.pastSettle() {
		return keys, nil
	}
	h, err := f.linesOf(keys)
	if errors.Is(err, batch.ErrTooLarge) {
		return keys, nil // the run only waits longer
	}
	if err != nil {
		return nil, err
	}
	lost := property.CertainlyLost(ctx, w.Terms, h)
	if len(lost) > 0 && f.lostKeys == 0 {
		for _, kind := range []harness.Kind{harness.Invoke, harness.OK} {
			f.append(harness.Op{
				Process: harness.FinalProcess, Kind: kind, F: property.StopWaitingOp,
				Phase: harness.Final,
				// Name a node, so that these lines are not paired with the invocation of EndOp,
				// which has no node and is still open.
				Node: f.nodes[0],
			})
		}
	}
	f.lostKeys += len(lost)
	return slices.DeleteFunc(keys, func(key string) bool { return lost[key] }), nil
}

// batchesOf yields the history lines about the keys, and the lines of faults if faults is set. It
// omits the final reads of earlier rounds. Unless perKey is set, there is only one batch.
func (f *finalReads) batchesOf(keys []string, faults, perKey bool, yield func([]harness.Op)) error {
	h, err := f.readBack()
	if err != nil {
		return err
	}

	hasEmptyKey := slices.Contains(keys, "")
	isWanted := func(key string) bool { return key != "" || hasEmptyKey }
	if len(keys) < len(f.keys) {
		wanted := make(map[string]bool, len(keys))
		for _, key := range keys {
			wanted[key] = true
		}
		isWanted = func(key string) bool { return wanted[key] }
		if perKey {
			h = h.OfKeys(wanted)
		}
	}

	keep := func(op *harness.Op) bool {
		if op.F == harness.ReplicaRead {
			return op.Index >= f.roundFrom
		}
		about := isWanted(op.Key) || slices.ContainsFunc(op.Keys, isWanted)
		return about && (op.Process >= 0 || op.Phase == harness.Final && op.Key != "") ||
			faults && op.Process == harness.NemesisProcess
	}
	if !perKey && !h.InMemory() {
		lines, err := h.Select(keep).All()
		if err != nil {
			return err
		}
		h = batch.Of(lines)
	}

	for lines := range h.Batches() {
		yield(harness.Select(lines, keep))
	}
	return h.Err()
}

// linesOf is batchesOf with the lines of faults, in one batch.
func (f *finalReads) linesOf(keys []string) (all []harness.Op, err error) {
	err = f.batchesOf(keys, true, false, func(lines []harness.Op) { all = lines })
	return all, err
}

// unsettled returns the keys that have not converged according to the workload.
func (f *finalReads) unsettled(ctx context.Context, keys []string) ([]string, error) {
	w := f.o.Workload
	wanted := make(map[string]bool)
	err := f.batchesOf(keys, w.Terms.Has(harness.PutTTL), w.UnsettledPerKey, func(lines []harness.Op) {
		if err := guarded(func() error {
			for _, key := range w.Unsettled(ctx, lines) {
				wanted[strings.Clone(key)] = true
			}
			return nil
		}); err != nil {
			f.problem("workload %s: %v", w.Name, err)
		}
	})
	return slices.DeleteFunc(keys, func(key string) bool { return !wanted[key] }), err
}

// readKey reads a key on all its replicas. It reports whether no reread is needed: the replicas
// are equal, or the store has reported quiescence.
func (f *finalReads) readKey(ctx context.Context, key string) (same bool, err error) {
	var nodes []harness.NodeID
	if err := guarded(func() (err error) {
		attempt, cancel := context.WithTimeout(ctx, f.o.OpTimeout)
		defer cancel()
		nodes, err = f.reader.Replicas(attempt, f.o.Cluster, key)
		if err == nil && len(nodes) == 0 {
			err = errors.New("no node holds it")
		}
		return err
	}); err != nil {
		f.problem("replicas of key %q are not known: %v", key, err)
		return true, nil // there is nothing to read again
	}
	same = true
	var digests []string
	for _, n := range f.damagedLast(nodes) {
		op, err := f.readReplica(ctx, n, key)
		if err != nil {
			return false, err
		}
		if op.Kind != harness.OK && f.damaged(n) {
			continue
		}
		digests = append(digests, op.CopyState())
		same = same && op.Kind == harness.OK && (digests[len(digests)-1] == digests[0] || f.atRest)
	}
	return same, nil
}

func (f *finalReads) readReplica(ctx context.Context, n harness.NodeID, key string) (harness.Op,
	error,
) {
	op := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.ReplicaRead,
		Key: key, Node: n, Phase: harness.Final,
	}
	var custom harness.Op
	if read := f.o.Workload.FinalRead; read != nil {
		if err := guarded(func() error { custom = read(key); return nil }); err != nil {
			return op, fmt.Errorf("workload %s: %w", f.o.Workload.Name, err)
		}
		op.Action, op.Keys, op.Args = custom.F, custom.Keys, custom.Args
	}
	if _, err := f.record(op); err != nil {
		return op, err
	}
	if err := f.skipped(n, key, f.failed[n]); err != nil && f.o.Recovery == Observed {
		return f.record(harness.Complete(op, err))
	}
	sent := f.now()
	if f.o.Workload.FinalRead != nil {
		done := f.invoke(ctx, n, custom)
		op.Kind, op.Error = done.Kind, done.Error
		op.Siblings, op.Result = done.Siblings, done.Result
	} else {
		got, ok := f.ahead[keyOnNode{key, n}]
		if !ok {
			got = f.ask(ctx, f.reader, n, key)
		}
		op.Siblings, op.Token, op.State, op.Meta = got.Siblings, got.Token, got.State, got.Meta
		op = harness.Complete(op, got.err)
	}
	if op.Kind == harness.OK {
		delete(f.failed, n)
	} else {
		f.failed[n] = append(f.failed[n], op.Error)
	}
	timedOut := f.noteAnswer(op, f.now()-sent)
	op, err := f.record(op)
	if timedOut && (len(f.failed[n]) == 1 || f.hasStuckKey(n)) {
		f.awaitKey(ctx, n, key)
		if f.hasStuckKey(n) { // the failure is the key's, and is no reason to skip the node
			delete(f.failed, n)
		}
	}
	return op, err
}

// skipped returns the error of a final read that is not worth sending, given the node's latest
// errors in a row. Otherwise it returns nil.
func (f *finalReads) skipped(n harness.NodeID, key string, errs []string) error {
	const format = nodestate.NotSent + " %d failures: %s"
	switch {
	case f.isSilent(n):
		return fmt.Errorf(format, failuresMax, f.silent[n].Error)
	case f.hasStuckKey(n) && slices.Contains(f.stuckKeys, key):
		return fmt.Errorf(format, failuresMax, f.stuck[n].Error)
	case f.lateTimeouts(n) > failuresMax:
		return fmt.Errorf(format, f.lateTimeouts(n), nodestate.FrequentTimeouts)
	case len(errs) >= failuresMax:
		return fmt.Errorf(format, len(errs), errs[len(errs)-1])
	}
	return nil
}

// invoke does an operation of the workload through a node, and returns its completion.
func (f *finalReads) invoke(ctx context.Context, n harness.NodeID, op harness.Op) harness.Op {
	w := f.workers[n]
	if w == nil {
		w = &worker{run: f.run, ctx: ctx, node: n}
		f.workers[n] = w
	}
	op.Node = n
	out := w.do(op)
	if out.problem != "" {
		f.problem("%s", out.problem)
	}
	if out.op.Kind != harness.OK {
		w.closeClient()
	}
	return out.op
}

// record writes a line of a final read.
func (f *finalReads) record(op harness.Op) (harness.Op, error) {
	if f.damaged(op.Node) {
		return f.recordAnswered(op)
	}
	return f.journal.Append(op)
}
