package runner

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/doubt"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/checker/property"
)

// A localCopySource is a target that reads a node's copy and its view of the owners without a
// client.
type localCopySource interface {
	ReadCopy(ctx context.Context, c harness.Cluster, n harness.NodeID, key string) (harness.Reading, error)
}

// A localCopyReader reads the local copies of one node, one at a time.
type localCopyReader struct {
	*worker
	lock chan struct{} // the lock; it is held during a request

	// ownersFailures counts consecutive failed requests for owners. The reader stops asking after
	// consecutiveFailuresMax, because an old client may use that function name for something else.
	ownersFailures int
}

// lockCopyReader returns the reader of a node, and locks it until done is called.
func (r *runState) lockCopyReader(ctx context.Context, n harness.NodeID) (c *localCopyReader, done func()) {
	known, _ := r.copyReaders.LoadOrStore(n,
		&localCopyReader{worker: &worker{run: r, node: n}, lock: make(chan struct{}, 1)})
	c = known.(*localCopyReader)
	c.lock <- struct{}{}
	c.ctx = ctx
	return c, func() { <-c.lock }
}

// closeCopyReaders closes the clients of all copy readers. No reader may be in use.
func (r *runState) closeCopyReaders() {
	for _, c := range r.copyReaders.Range {
		c.(*localCopyReader).closeClient()
	}
	r.copyReaders.Clear()
}

// read reads the copy of op.Key, and then asks for the key's owners if owners is set. It returns
// the completion of the read.
func (c *localCopyReader) read(op harness.Op, owners bool) harness.Op {
	op.F = harness.GetLocal
	done := c.sendAndRecord(op, c.send)
	if done.Kind != harness.OK {
		c.closeClient() // many clients do not work any more once their node has restarted
	} else if owners && c.run.opts.Workload.Terms.Has(harness.Owners) && c.ownersFailures < consecutiveFailuresMax {
		op.F, op.Action, op.Element = harness.Owners, "", ""
		c.ownersFailures++
		if c.sendAndRecord(op, c.send).Kind == harness.OK {
			c.ownersFailures = 0
		}
	}
	return done
}

// sendAndRecord sends a request, writes its invocation and completion to the journal, and returns
// the completion. It ignores journal errors, because the journal returns them again for the next
// line.
func (c *localCopyReader) sendAndRecord(op harness.Op, send func(harness.Op) harness.Op) harness.Op {
	op.Process, op.Kind, op.Node = harness.FinalProcess, harness.Invoke, c.node
	_, _ = c.run.journal.Append(op)
	got := send(harness.Op{F: op.F, Key: op.Key, Node: c.node, ReadOnly: true})
	op.Kind, op.Error, op.ErrorKind = got.Kind, got.Error, got.ErrorKind
	op.Siblings, op.Owners, op.Answer = got.Siblings, got.Owners, got.Answer
	done, _ := c.run.journal.Append(op)
	return done
}

func (c *localCopyReader) send(op harness.Op) harness.Op {
	source, direct := c.run.opts.Target.(localCopySource)
	if !direct {
		out := c.execute(op)
		if out.problem != "" {
			c.run.recordProblem(doubt.Other, "%s", out.problem)
		}
		return out.op
	}
	ctx, cancel := context.WithTimeout(c.ctx, c.run.opts.OpTimeout)
	defer cancel()
	got, err := source.ReadCopy(ctx, c.run.opts.Cluster, c.node, op.Key)
	op.Siblings, op.Owners = got.Siblings, got.Owners
	return harness.Complete(op, err)
}

// members returns the nodes that may have copies now.
func (r *runState) members() []harness.NodeID {
	if roster, ok := r.opts.Target.(harness.Roster); ok {
		return roster.Members(r.opts.Cluster)
	}
	return r.initialClientNodes()
}

// diagnosticCopyKeysMax limits for how many keys the local copies are read when no claim needs
// them, and the copies serve only to explain other anomalies.
const diagnosticCopyKeysMax = 1000

// awaitCopiesConverged reads the local copies before the final reads can repair them. If the store
// claims that copies converge without reads, awaitCopiesConverged waits for that as
// [finalReader.rereadUntilConverged] does. If the store claims only the number of copies,
// awaitCopiesConverged waits until enough keys have that many.
func (f *finalReader) awaitCopiesConverged(
	ctx context.Context, deadline time.Duration,
) (left int, progressing bool, err error) {
	w, keys := f.opts.Workload, f.keys
	if _, direct := f.opts.Target.(localCopySource); direct || !w.CrashReads && !w.LocalReads {
		return 0, false, nil // the final reads of a localCopySource are local, too
	}

	round := func(ctx context.Context, keys []string) ([]string, error) {
		f.errorsByNode = f.readCopies(ctx, keys)
		h, err := f.historyOfKeys(keys)
		if err != nil {
			return nil, err
		}
		unsettled := property.KeysWithUnconvergedCopies(ctx, w.Terms, h)
		return selectKeys(keys, func(key string) bool { return unsettled[key] }), h.Err()
	}

	switch claimed := w.Terms.Replication; {
	case claimed.Converges, claimed.N > 0:
		keys, progressing, err = f.rereadUntilConverged(ctx, deadline, keys, convergenceCheck{readRound: round})
		return len(keys), progressing && claimed.Converges, err
	case !w.LocalReads && claimed == harness.Replication{}:
		keys = sampleKeys(Stream(f.opts.Seed, "copies"), keys, diagnosticCopyKeysMax)
	}

	f.readCopies(ctx, keys)
	return 0, false, nil
}

// fullOwnerCheckKeys is for how many keys every node is asked to name the owners.
const fullOwnerCheckKeys = 100

// readCopies reads the local copies of keys after the load, on all nodes at the same time. In the
// first call, two nodes name the owners of each key, so that their answers can be compared. All
// nodes name the owners for the first keys, and for the keys that are read again. readCopies
// returns each node's errors, see [finalReader.readCopiesOf].
func (f *finalReader) readCopies(ctx context.Context, keys []string) (failed map[harness.NodeID][]string) {
	nodes := f.members()
	last := make([][]string, len(nodes))
	var reading sync.WaitGroup
	for i, n := range nodes {
		namesOwners := func(key int) bool {
			return f.copyRounds > 0 || key < fullOwnerCheckKeys || (key+i)%len(nodes) < 2
		}
		reading.Go(func() { last[i] = f.readCopiesOf(ctx, n, keys, namesOwners) })
	}

	reading.Wait()
	failed = make(map[harness.NodeID][]string)
	f.copyRounds++
	for i, n := range nodes {
		failed[n] = last[i]
	}

	f.awaitPossiblyHungNodes(ctx, "", func(n harness.NodeID) int { return len(failed[n]) })
	return failed
}

// readCopiesOf reads the copies of one node until too many reads have failed. It returns the
// errors that count towards that limit: the latest consecutive errors, and all timeouts after the
// time to settle.
func (f *finalReader) readCopiesOf(
	ctx context.Context, n harness.NodeID, keys []string, namesOwners func(key int) bool,
) (errs []string) {
	c, done := f.lockCopyReader(ctx, n)
	defer done()

	c.ownersFailures = 0
	var overdue []string
	for i, key := range keys {
		op := harness.Op{F: harness.GetLocal, Key: key, Phase: harness.Final}
		if err := f.skipReason(n, key, errs); err != nil {
			c.sendAndRecord(op, func(read harness.Op) harness.Op { return harness.Complete(read, err) })
			continue
		}
		sent := f.now()
		read := c.read(op, namesOwners(i))
		errs = append(errs, read.Error)
		switch {
		case read.Kind == harness.OK:
			errs = slices.Clone(overdue)
		case nodestate.TimedOut(read, f.now()-sent) && f.isPastSettleTime():
			overdue = append(overdue, read.Error)
		}
	}
	return errs
}
