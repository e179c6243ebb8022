package runner

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
)

const (
	copiesMax = 100 // maximum keys compared across one crash
	// The reads before a crash start copiesLead before it, and end copiesGap before it. The gap
	// gives a node time to sync a write that is already visible.
	copiesLead, copiesGap = 500 * time.Millisecond, 50 * time.Millisecond
	// polling interval for new writes, or for a restarted node
	copiesEvery = 25 * time.Millisecond
)

// crashCopies holds the state of the reads for [harness.Workload.CrashReads]. They are needed
// because repair soon refills a replica that lost writes in a crash, so the final reads would not
// notice.
type crashCopies struct {
	mu     sync.Mutex
	writes []keyWrite           // the latest acknowledged writes, oldest first
	read   map[crashOf][]string // the keys that were read before a crash, newest first
}

type keyWrite struct {
	key   string
	index int // in the history
}

type crashOf struct {
	fault string
	node  harness.NodeID
}

// observe notes a client's completed operation.
func (c *crashCopies) observe(op harness.Op) {
	if op.Kind != harness.OK || !op.Changes() || op.Key == "" {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writes = slices.DeleteFunc(c.writes, func(w keyWrite) bool { return w.key == op.Key })
	c.writes = append(c.writes[max(0, len(c.writes)-copiesMax+1):], keyWrite{op.Key, op.Index})
}

// next returns the newest write whose key has not been read since that write.
func (c *crashCopies) next(read map[string]int) (keyWrite, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range slices.Backward(c.writes) {
		if read[w.key] < w.index {
			return w, true
		}
	}
	return keyWrite{}, false
}

// readBeforeCrash starts reading the local copies on the nodes that a fault will kill at the given
// time. The reads do not delay the fault. The caller must wait for the returned group before the
// load ends.
func (r *run) readBeforeCrash(ctx context.Context, f harness.Fault, at time.Duration,
	over <-chan struct{},
) *sync.WaitGroup {
	reading, nodes := new(sync.WaitGroup), f.Nodes
	if !r.o.Workload.CrashReads || !f.Does(harness.KillsNodes) ||
		!r.until(ctx, at-copiesLead, over) {
		return reading
	}
	if len(nodes) == 0 { // the fault names a role, so any node may be chosen
		nodes = r.nodes
	}
	for _, n := range nodes {
		reading.Go(func() {
			w, read := &worker{run: r, ctx: ctx, node: n}, make(map[string]int)
			defer w.closeClient()
			for r.now() < at-copiesGap && ctx.Err() == nil {
				write, ok := r.copies.next(read)
				if !ok {
					sleep(ctx, copiesEvery)
					continue
				}
				read[write.key] = write.index
				if !r.readCopy(w, f, write.key, harness.BeforeCrash, at-copiesGap) {
					return
				}
			}
		})
	}
	return reading
}

// readAfterRestart rereads the local copies that were read before a node's crash.
func (r *run) readAfterRestart(ctx context.Context, f harness.Fault, n harness.NodeID) {
	r.copies.mu.Lock()
	keys := r.copies.read[crashOf{f.ID, n}]
	delete(r.copies.read, crashOf{f.ID, n})
	r.copies.mu.Unlock()
	w, limit := &worker{run: r, ctx: ctx, node: n}, r.now()+r.o.OpTimeout
	defer w.closeClient()
	for _, key := range keys {
		if !r.readCopy(w, f, key, harness.AfterRestart, limit) {
			return
		}
	}
}

// readCopy reads a node's own copy of a key, and records the read if it succeeded by a deadline.
func (r *run) readCopy(w *worker, f harness.Fault, key, action string, deadline time.Duration,
) bool {
	done := w.do(harness.Op{F: harness.GetLocal, Key: key, Node: w.node, ReadOnly: true}).op
	if done.Kind != harness.OK || r.now() > deadline {
		return false
	}
	op := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.GetLocal, Key: key,
		Node: w.node, Phase: harness.Load, Action: action, Element: f.ID,
	}
	c, crash := &r.copies, crashOf{f.ID, w.node}
	c.mu.Lock() // two faults may read the same copy, and their lines must not interleave
	defer c.mu.Unlock()
	r.append(op)
	op.Kind, op.Siblings = harness.OK, done.Siblings
	r.append(op)
	if c.read == nil {
		c.read = make(map[crashOf][]string)
	}
	if action == harness.BeforeCrash && !slices.Contains(c.read[crash], key) {
		c.read[crash] = append(c.read[crash], key)
	}
	return true
}
