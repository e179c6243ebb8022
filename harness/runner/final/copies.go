package final

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/parallel"
)

// diagnosticCopyKeysMax limits for how many keys the local copies are read when no claim needs
// them, and the copies serve only to explain other anomalies.
const diagnosticCopyKeysMax = 1000

// awaitCopiesConverged reads the local copies before the final reads can repair them. If the store
// claims that copies converge without reads, awaitCopiesConverged waits for that as
// [keyReader.rereadUntilConverged] does. If the store claims only the number of copies,
// awaitCopiesConverged waits until enough keys have that many.
func (f *keyReader) awaitCopiesConverged(
	ctx context.Context, deadline time.Duration,
) (left int, mayConverge bool, err error) {
	w, keys := f.opts.Workload, f.load.Keys
	if f.opts.ReadsAreLocal || !w.CrashReads && !w.LocalReads {
		return 0, false, nil
	}

	equal := map[string]property.EqualCopies{}
	compare := func(ctx context.Context, keys []string) ([]string, error) {
		h, err := f.historyOfKeys(keys)
		if err != nil {
			return nil, err
		}
		copies := property.CompareFinalCopies(ctx, w.Terms, h)
		maps.Copy(equal, copies.Equal)
		return selectKeys(keys, func(key string) bool { return copies.Unconverged[key] }), h.Err()
	}

	round := func(ctx context.Context, keys []string) ([]string, error) {
		// Slow reads can stretch a round far beyond the time to settle. So the keys that have
		// differed so far are read again when that time is over, and only then the rest.
		read, failed := f.readCopies(ctx, keys, w.Terms.Replication.Converges && !f.isPastSettleTime())
		if read < len(keys) {
			differing, err := compare(ctx, keys[:read])
			if err != nil {
				return nil, err
			}
			_, failed = f.readCopies(ctx, slices.Concat(differing, keys[read:]), false)
		}

		for n, errs := range failed {
			f.node(n).errors = errs
		}
		return compare(ctx, keys)
	}

	if w.Terms.Replication.Converges {
		if keys, err = f.likelyStaleKeysFirst(); err != nil {
			return 0, false, err
		}
	}

	switch claimed := w.Terms.Replication; {
	case claimed.Converges, claimed.N > 0:
		keys, mayConverge, err = f.rereadUntilConverged(ctx, deadline, keys, convergenceCheck{readRound: round})
		if err == nil {
			err = f.trustEqualCopies(equal)
		}
		return len(keys), mayConverge && claimed.Converges, err
	case !w.LocalReads && claimed == harness.Replication{}:
		keys = sampleKeys(f.opts.Stream("copies"), keys, diagnosticCopyKeysMax)
	}

	f.readCopies(ctx, keys, false)
	return 0, false, nil
}

// likelyStaleKeysFirst returns all keys in random order, but first those with an indeterminate write
// or a write during a fault. The time to settle may suffice only to read the first ones, and a key
// that needed no repair says nothing about it.
func (f *keyReader) likelyStaleKeysFirst() ([]string, error) {
	h, err := f.History()
	if err != nil {
		return nil, err
	}

	faults, mayBeStale := timeline.Attempts(h.Shared()), make(map[string]bool)
	for op := range h.Lines() {
		isActive := func(w timeline.Window) bool { return w.Begun <= op.Time && op.Time <= w.To }
		if op.Process >= 0 && op.Changes() && (op.Kind == harness.Info || slices.ContainsFunc(faults, isActive)) {
			for _, key := range op.AllKeys() {
				mayBeStale[strings.Clone(key)] = true
			}
		}
	}

	keys := sampleKeys(f.opts.Stream("copies"), f.load.Keys, len(f.load.Keys))
	first := selectKeys(keys, func(key string) bool { return mayBeStale[key] })
	return append(first, withoutKeys(keys, first)...), h.Err()
}

// fullOwnerCheckKeys is for how many keys every node is asked to name the owners.
const fullOwnerCheckKeys = 32

// readCopies reads the local copies of keys after the load, on all nodes at the same time. In the
// first call, two nodes name the owners of each key, so that their answers can be compared. All
// nodes name the owners for the first keys, and for the keys that are read again before the
// final reads. With untilSettled it stops when the time to settle is over. It returns how many of the
// keys it has read on all nodes, and each node's errors, see [keyReader.readCopiesOf].
func (f *keyReader) readCopies(
	ctx context.Context, keys []string, untilSettled bool,
) (read int, failed map[harness.NodeID][]string) {
	nodes := f.Members()
	last, counts := make([][]string, len(nodes)), make([]int, len(nodes))
	parallel.Each(nodes, func(i int, n harness.NodeID) {
		namesOwners := func(key int) bool {
			return f.rounds == 0 && (f.copyRounds > 0 || key < fullOwnerCheckKeys || (key+i)%len(nodes) < 2)
		}
		counts[i], last[i] = f.readCopiesOf(ctx, n, keys, untilSettled, namesOwners)
	})

	failed = make(map[harness.NodeID][]string)
	f.copyRounds++
	for i, n := range nodes {
		failed[n] = last[i]
	}

	f.awaitPossiblyHungNodes(ctx, "", func(n harness.NodeID) int { return len(failed[n]) })
	return slices.Min(append(counts, len(keys))), failed
}

// readCopiesOf reads the copies of one node until too many reads have failed. It returns how
// many keys it has dealt with, and the errors that count towards that limit: the latest consecutive
// errors of a node that reads no other key either, and all timeouts after the time to settle.
func (f *keyReader) readCopiesOf(
	ctx context.Context, n harness.NodeID, keys []string, untilSettled bool, namesOwners func(key int) bool,
) (count int, errs []string) {
	readCopy, done := f.OpenCopyReader(ctx, n)
	defer done()

	readOther := func(key string) harness.Op {
		return readCopy(harness.Op{F: harness.GetLocal, Key: key, Phase: harness.Final}, false)
	}

	var overdue []string
	readableKey := ""
	for i, key := range keys {
		op := harness.Op{F: harness.GetLocal, Key: key, Phase: harness.Final}
		if f.isPastSettleTime() && untilSettled {
			return i, errs
		} else if f.isPastSettleTime() && f.rounds == 0 {
			op.Action = harness.LateRead
		}

		if err := f.skipReason(n, key, errs); err != nil {
			op.Process, op.Kind, op.Node = harness.FinalProcess, harness.Invoke, n
			f.appendLine(harness.Complete(f.appendLine(op), err))
			continue
		}
		sent := f.Now()
		read := readCopy(op, namesOwners(i))
		errs = append(errs, read.Error)
		switch {
		case read.Kind == harness.OK:
			errs, readableKey = slices.Clone(overdue), key
		case nodestate.TimedOut(read, f.Now()-sent) && f.isPastSettleTime():
			overdue = append(overdue, read.Error)
		case len(errs) >= consecutiveFailuresMax &&
			f.succeedsForSomeKey(cmp.Or(readableKey, keys[len(keys)-1]), readOther):
			errs = slices.Clone(overdue)
		}
		f.slowDownIfThrottled(ctx, read)
	}
	return len(keys), errs
}
