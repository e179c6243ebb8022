package runner

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
)

// A localCopySource is a target that reads a node's copy and its view of the owners without a
// client.
type localCopySource interface {
	ReadCopy(ctx context.Context, c harness.Cluster, n harness.NodeID, key string) (harness.Reading, error)
}

const ownersFailuresMax = 3

// A localCopyReader reads the local copies of one node, one at a time.
type localCopyReader struct {
	*worker
	lock chan struct{} // the lock; it is held during a request

	// ownersFailures counts consecutive failed requests for owners. The reader stops asking after
	// ownersFailuresMax, because an old client may use that function name for something else.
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
	done := c.sendAndRecord(op)
	if done.Kind != harness.OK {
		c.closeClient() // many clients do not work any more once their node has restarted
	} else if owners && c.run.opts.Workload.Terms.Has(harness.Owners) && c.ownersFailures < ownersFailuresMax {
		op.F, op.Action, op.Element = harness.Owners, "", ""
		c.ownersFailures++
		if c.sendAndRecord(op).Kind == harness.OK {
			c.ownersFailures = 0
		}
	}
	return done
}

// sendAndRecord sends a request, writes its invocation and completion to the journal, and returns
// the completion. It ignores journal errors, because the journal returns them again for the next
// line.
func (c *localCopyReader) sendAndRecord(op harness.Op) harness.Op {
	op.Process, op.Kind, op.Node = harness.FinalProcess, harness.Invoke, c.node
	_, _ = c.run.journal.Append(op)
	got := c.send(harness.Op{F: op.F, Key: op.Key, Node: c.node, ReadOnly: true})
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
