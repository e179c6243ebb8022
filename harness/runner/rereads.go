package runner

import (
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/field"
	"cartwheel/harness/history/timeline"
)

const (
	rereadWindowKeys    = 100                     // a reread chooses among this many latest keys
	missedKeysMax       = 1000                    // the most keys that are remembered
	rereadEvery         = 5 * time.Millisecond    // the least time between two rereads
	rereadTimeAfterHeal = 1500 * time.Millisecond // how long rereads go on after a heal
	rereadsMax          = 600                     // for each heal or change, which may take minutes

	requestsPerWorkloadOp = 8 // see [scheduler.rereadAfterFailure]
)

// rereadState are further reads by the clients, see [harness.Workload.Rereads]. A wrong quorum
// shows only on a key that a replica has missed, and only until that replica is repaired. The
// workloads alone would miss that short time, because they have moved on to other keys when the
// fault is healed. A new owner has missed every write, so a change of members needs no outage.
type rereadState struct {
	outages           atomic.Int32 // active faults that may keep writes from a replica
	moves             atomic.Int32 // membership changes in progress
	hasMoved          atomic.Bool  // a membership change has begun
	actionsInProgress atomic.Int32 // heals and membership changes in progress
	until             atomic.Int64 // when the rereads after the last heal or change end
	remaining         atomic.Int32 // reads that may still be sent
	sweepDue          atomic.Bool  // a membership change has ended, and no sweep has begun since

	// Only the scheduler uses the following fields.
	keys               []string // written during outages, oldest first
	keysAtRest         []string // the latest that were written outside of membership changes
	keysDuringMoves    []string // and during them
	lastKey            string   // the key of the last acknowledged write
	due                time.Duration
	membershipChanging bool // a node was joining or leaving at the last check
	// A sweep reads each remembered key once, before the store has time to repair a new
	// owner.
	sweep      []string         // the keys that are still to be read
	sweepNodes []harness.NodeID // the nodes through which the sweep reads; nil: any node
}

// trackFaultAction notes the start of the injection or the heal of a fault, and returns a function
// to call when that step ends.
func (x *rereadState) trackFaultAction(f harness.Fault, action string, now func() time.Duration) (end func()) {
	moves := f.Does(harness.ChangesMembers)
	switch {
	case f.Does(harness.SkewsClocks | harness.RunsTask):
		return func() {}
	case action == timeline.Inject && !moves:
		return func() { x.outages.Add(1) }
	case !moves:
		x.outages.Add(-1)
	default:
		x.moves.Add(1)
		x.hasMoved.Store(true)
	}

	x.actionsInProgress.Add(1)
	x.remaining.Store(rereadsMax)
	return func() {
		x.until.Store(int64(now() + rereadTimeAfterHeal))
		x.remaining.Store(rereadsMax)
		x.actionsInProgress.Add(-1)
		if moves {
			x.moves.Add(-1)
			x.sweepDue.Store(true)
		}
	}
}

// mayBeReread is false for half of the rows: a reread triggers read repair, which would hide bugs
// in hints, in anti-entropy and in a repair command.
func mayBeReread(key string) bool {
	_, row := field.SplitKey(key)
	return key != "" && !field.MayBeDropped(key) && crc32.ChecksumIEEE([]byte(row))%2 == 0
}

// notePossiblyMissedWrite remembers the key of a write that a replica may have missed.
func (x *rereadState) notePossiblyMissedWrite(op harness.Op) {
	if op.Kind != harness.OK || !op.Changes() || !mayBeReread(op.Key) {
		return
	}
	x.lastKey = op.Key
	switch {
	case x.outages.Load() > 0:
		x.keys = appendNewKey(x.keys, op.Key, missedKeysMax)
	case x.moves.Load() > 0:
		x.keysDuringMoves = appendNewKey(x.keysDuringMoves, op.Key, rereadWindowKeys)
	default:
		x.keysAtRest = appendNewKey(x.keysAtRest, op.Key, rereadWindowKeys)
	}
}

// appendNewKey appends a key unless it is there. It forgets the oldest keys beyond the limit.
func appendNewKey(keys []string, key string, limit int) []string {
	if slices.Contains(keys, key) {
		return keys
	}
	return append(keys[max(0, len(keys)-limit+1):], key)
}

// beginSweep starts to read all keys that a replica may have missed, first those of outages.
func (x *rereadState) beginSweep(receivers []harness.NodeID) {
	x.sweep = slices.Concat(x.keys, x.keysAtRest, x.keysDuringMoves)
	x.sweepNodes = receivers
}

// likeliestMissedKeys returns the keys among which a reread chooses. More replicas lack a write that
// was made during an outage, so others count only if there is none.
func (x *rereadState) likeliestMissedKeys() []string {
	if len(x.keys) == 0 && x.hasMoved.Load() {
		return slices.Concat(x.keysAtRest, x.keysDuringMoves)
	}
	return x.keys[max(0, len(x.keys)-rereadWindowKeys):]
}

// rereadIfDue begins a read if one is due, and reports whether it has. Half of the clients stay
// free for the workload, except in a sweep, which must be faster than the store's repair.
func (s *scheduler) rereadIfDue(c harness.GenContext) bool {
	x := &s.rereads

	// The nemesis may know that data has moved seconds before it has verified the change.
	moving := x.actionsInProgress.Load() > 0 && s.nodeRunningFaultCommand("membership") != ""
	if len(x.sweep) == 0 && (x.membershipChanging && !moving || x.sweepDue.Swap(false)) {
		x.beginSweep(nil)
	}

	x.membershipChanging = moving
	if c.Time < x.due {
		return false
	}

	op, ok := s.nextSweepRead(c)
	if !ok {
		over := x.actionsInProgress.Load() == 0 && int64(c.Time) > x.until.Load()
		if over || 2*len(c.Free) <= len(c.All) {
			return false
		}
		keys := x.likeliestMissedKeys()
		if len(keys) == 0 || x.remaining.Add(-1) < 0 {
			return false
		}
		op.Process = c.Free[c.Rand.IntN(len(c.Free))]
		op.Key = keys[c.Rand.IntN(len(keys))]
	}

	x.due = c.Time + rereadEvery
	if s.opts.Rate > 0 { // rereads at most double the configured rate
		x.due = max(x.due, c.Time+time.Duration(float64(time.Second)/s.opts.Rate))
	}
	s.beginReread(c, op.Process, op.Key)
	return true
}

// rereadAfterFailure begins a read on a thread that keeps failing, and reports whether it has. Only
// one in every requestsPerWorkloadOp requests of such a thread comes from the workload. Each failed
// write would cost a new client and leave a key that proves nothing, whereas these reads show if a
// node answers before it has its data.
func (s *scheduler) rereadAfterFailure(c harness.GenContext) bool {
	if s.rereads.lastKey == "" || s.recoveries.underway.Load() == 0 {
		return false
	}
	for _, process := range c.Free {
		if th := s.threads[c.Thread(process)]; th.fastFailures > 1 && th.fastFailures%requestsPerWorkloadOp != 0 {
			s.beginReread(c, process, s.rereads.lastKey)
			return true
		}
	}
	return false
}

func (s *scheduler) beginReread(c harness.GenContext, process int, key string) {
	s.threads[c.Thread(process)].rereading = true
	s.beginOp(harness.Op{Process: process, F: harness.Get, Key: key})
}

// nextSweepRead returns the process and the key of a sweep's next read, if a receiver has a free
// client.
func (s *scheduler) nextSweepRead(c harness.GenContext) (op harness.Op, ok bool) {
	x := &s.rereads
	if len(x.sweep) == 0 {
		return op, false
	}
	if !slices.ContainsFunc(s.threads, func(th clientThread) bool {
		return slices.Contains(x.sweepNodes, s.homeNodes[th.worker.thread%len(s.homeNodes)])
	}) {
		x.sweepNodes = nil // the receivers have left the cluster, or no client uses them
	}

	free := slices.DeleteFunc(slices.Clone(c.Free), func(process int) bool {
		n := s.threads[c.Thread(process)].worker.node
		return x.sweepNodes != nil && !slices.Contains(x.sweepNodes, n)
	})
	if len(free) == 0 {
		return op, false
	}

	op = harness.Op{Process: free[c.Rand.IntN(len(free))], Key: x.sweep[0]}
	x.sweep = x.sweep[1:]
	return op, true
}
