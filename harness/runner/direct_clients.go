package runner

import (
	"context"
	"maps"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
)

// directClients send requests that no generator has drawn, and record them like those of any
// client. They are safe for concurrent use. They ignore errors of the journal, which returns them
// again for its last line.
type directClients struct {
	load *loadPhase
	ctx  context.Context // the run's context, as for a worker

	mu        sync.Mutex
	idle      map[harness.NodeID][]*clientThread
	processes int // how many process numbers are taken
	usedKeys  keySet
}

// newDirectClients returns clients whose process numbers begin with first.
func (r *loadPhase) newDirectClients(ctx context.Context, first int) *directClients {
	return &directClients{load: r, ctx: ctx, idle: make(map[harness.NodeID][]*clientThread), processes: first}
}

// send sends a request to op.Node, and returns its completion.
func (c *directClients) send(op harness.Op) harness.Op {
	th := c.take(op.Node)
	op.Process, op.Kind, op.Phase = th.process, harness.Invoke, harness.Load
	op, _ = c.load.journal.Append(op)
	out := th.worker.execute(op)
	if out.problem != "" {
		c.load.recordProblem(doubt.Other, "%s", out.problem)
	}

	op, _ = c.load.journal.Append(out.op)
	c.load.progress.countCompletion(op.Kind)
	c.load.sampleWrite(op)
	c.noteKey(op.Key)
	if op.Kind == harness.Info { // its process ends here
		th.worker.closeClient()
		return op
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle[op.Node] = append(c.idle[op.Node], th)
	return op
}

// noteKey adds a key to those that the final phase reads.
func (c *directClients) noteKey(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if key != "" {
		c.usedKeys.add(key)
	}
}

// take returns an idle client of a node, or else a new one.
func (c *directClients) take(n harness.NodeID) *clientThread {
	c.mu.Lock()
	defer c.mu.Unlock()
	if idle := c.idle[n]; len(idle) > 0 {
		c.idle[n] = idle[:len(idle)-1]
		return idle[len(idle)-1]
	}

	th := &clientThread{process: c.processes}
	th.worker = &worker{run: c.load.runState, ctx: c.ctx, node: n}
	c.processes++
	return th
}

// close closes the clients. None may be in use.
func (c *directClients) close() {
	for _, n := range slices.Sorted(maps.Keys(c.idle)) {
		for _, th := range c.idle[n] {
			th.worker.closeClient()
		}
	}
}
