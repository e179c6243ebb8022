package runner

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/parallel"
)

const (
	// the least time between two sampled writes, with and without a claim about replication
	sampleEvery, sampleEveryWithoutClaim = 100 * time.Millisecond, 500 * time.Millisecond

	keysResampledAfterFault = 30 // most sampled keys that are read again after a fault
	// Around a fault, a run reads the keys that were written during the previous fault or later, and
	// so many older keys. Otherwise rapid faults would each read the same hundred keys.
	olderKeysPerFault = 4
	// After a failed read, the sampling of a node pauses for sampleFailureBackoff. The pause
	// doubles with each further failure, and is reset when a read succeeds or a fault is healed.
	sampleFailureBackoff = time.Second
	// sampleLagStep is longer than the nanoseconds by which other requests of a simulation are set apart.
	sampleLagStep = 101 * time.Nanosecond
	sampleAction  = "sample" // the Action of these reads

	copyReadKeysMax  = 100                    // most keys of one crash, and in one node's queue
	preCrashReadLead = 500 * time.Millisecond // how long before a crash its reads start
	// polling interval for new writes, or for a restarted node
	crashReadPollEvery = 25 * time.Millisecond
)

// A copySampler chooses the local copies that are read during the load, see
// [harness.Workload.CrashReads]. A wrong copy is outvoted and soon repaired, so neither clients nor
// the final reads would notice it.
type copySampler struct {
	// queues has each node's pending samples, or is nil if nothing is sampled. A full queue drops
	// new samples.
	queues map[harness.NodeID]chan sampleRequest
	heals  atomic.Int32 // faults that have been healed

	mu              sync.Mutex
	rand            *rand.Rand
	due             time.Duration          // of the next sample
	keys            []string               // of the sampled writes, oldest first
	keysAtLastHeal  int                    // the length of keys when a fault was last healed
	lineAtLastHeal  int                    // the length of the history then
	writes          []keyWrite             // the latest acknowledged writes, oldest first
	readBeforeCrash map[nodeCrash][]string // the keys that were read before a crash, newest first
}

type sampleRequest struct {
	key       string
	askOwners bool // the node is also asked for the key's owners
}

type keyWrite struct {
	key   string
	index int // in the history
}

type nodeCrash struct {
	fault string
	node  harness.NodeID
}

// startCopySampling reads samples until stop is called, which waits for the reads in flight.
func (r *loadPhase) startCopySampling(ctx context.Context) (stop func()) {
	if !r.opts.Workload.CrashReads {
		return func() {}
	}

	s, over := &r.sampler, make(chan struct{})
	s.queues, s.readBeforeCrash = make(map[harness.NodeID]chan sampleRequest), make(map[nodeCrash][]string)
	s.rand = RandomStream(r.opts.Seed, "samples")
	var reading sync.WaitGroup
	for i, n := range slices.Compact(
		slices.Sorted(slices.Values(r.recording.Plan.Layout.ClientNodes(r.allClientNodes())))) {
		queue := make(chan sampleRequest, copyReadKeysMax)
		s.queues[n] = queue
		reading.Go(func() { r.runNodeCopySampler(ctx, n, time.Duration(1+i)*sampleLagStep, queue, over) })
	}

	return func() {
		close(over)
		reading.Wait()
		r.closeCopyReaders()
	}
}

// runNodeCopySampler waits for lag before each read, so that no two reads of a simulation begin at once.
func (r *loadPhase) runNodeCopySampler(
	ctx context.Context, n harness.NodeID, lag time.Duration, queue <-chan sampleRequest, over <-chan struct{},
) {
	var pause, resume time.Duration
	var heals int32
	for {
		select {
		case <-over:
			return
		case s := <-queue:
			if !r.sleepUntil(ctx, r.now()+lag, over) {
				return
			}

			c, done := r.lockCopyReader(ctx, n)
			if now := r.sampler.heals.Load(); now != heals {
				heals, pause, resume, c.ownersFailures = now, 0, 0, 0
			}
			op := harness.Op{Key: s.key, Phase: harness.Load, Action: sampleAction}
			switch {
			case r.now() < resume:
			case c.read(op, s.askOwners).Kind == harness.OK:
				pause = 0
			default:
				pause = max(sampleFailureBackoff, 2*pause)
				resume = r.now() + pause
			}
			done()
		}
	}
}

// sampleWrite notes a client's completed operation. It samples some writes as soon as they are
// acknowledged. With every second sample, it also rereads a key that was sampled before.
func (r *loadPhase) sampleWrite(op harness.Op) {
	s := &r.sampler
	if s.queues == nil || op.Kind != harness.OK || !op.Changes() || op.Key == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	s.writes = slices.DeleteFunc(s.writes, func(w keyWrite) bool { return w.key == op.Key })
	s.writes = append(s.writes[max(0, len(s.writes)-copyReadKeysMax+1):], keyWrite{op.Key, op.Index})
	if op.Time < s.due {
		return
	}

	s.due, s.keys = op.Time+sampleEvery, append(s.keys, op.Key)
	if r.opts.Workload.Terms.Replication == (harness.Replication{}) {
		s.due = op.Time + sampleEveryWithoutClaim
	}

	r.enqueueSample(op.Key)
	if n := len(s.keys); n%2 == 0 {
		r.enqueueSample(s.keys[n-2-s.rand.IntN(1+s.rand.IntN(n-1))]) // recent keys are more likely
	}
}

// resampleRecentKeys reads the most recently sampled keys again, after a fault has been healed.
func (r *loadPhase) resampleRecentKeys() {
	s := &r.sampler
	s.heals.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()

	recent := s.keys[max(0, s.keysAtLastHeal-olderKeysPerFault):]
	s.keysAtLastHeal = len(s.keys)

	var keys []string
	for _, key := range slices.Backward(recent) {
		if len(keys) < keysResampledAfterFault && !slices.Contains(keys, key) {
			keys = append(keys, key)
			r.enqueueSample(key)
		}
	}

	since := slices.IndexFunc(s.writes, func(w keyWrite) bool { return w.index >= s.lineAtLastHeal })
	if since < 0 {
		since = len(s.writes)
	}
	s.writes, s.lineAtLastHeal = s.writes[max(0, since-olderKeysPerFault):], r.journal.Len()
}

// enqueueSample has all members read their copies of a key. One member is also asked for the key's
// owners; all members are asked if the run changes the membership. The caller holds the sampler's
// lock.
func (r *loadPhase) enqueueSample(key string) {
	nodes := r.members()
	asked, all := r.sampler.rand.IntN(max(1, len(nodes))), r.rosterIfMembersChange() != nil
	for i, n := range nodes {
		select {
		case r.sampler.queues[n] <- sampleRequest{key, all || i == asked}:
		default:
		}
	}
}

// newestUnreadWrite returns the newest write whose key has not been read since that write.
func (s *copySampler) newestUnreadWrite(read map[string]int) (keyWrite, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range slices.Backward(s.writes) {
		if read[w.key] < w.index {
			return w, true
		}
	}
	return keyWrite{}, false
}

// startCopyReadsBeforeCrash starts reading the local copies on the nodes that a fault will kill at
// the given time. The reads do not delay the fault. The caller must wait for the returned group
// before the load ends.
func (r *loadPhase) startCopyReadsBeforeCrash(
	ctx context.Context, f harness.Fault, at time.Duration, over <-chan struct{},
) *sync.WaitGroup {
	s, reading, nodes := &r.sampler, new(sync.WaitGroup), f.Nodes
	if s.queues == nil || !f.Does(harness.KillsNodes) || !r.sleepUntil(ctx, at-preCrashReadLead, over) {
		return reading
	}
	if len(nodes) == 0 { // the fault names a role, so any node may be chosen
		nodes = r.nodes
	}

	reading.Go(func() {
		parallel.Each(r.recording.Plan.Layout.ClientNodes(nodes), func(_ int, n harness.NodeID) {
			read, crash := make(map[string]int), nodeCrash{f.ID, n}
			for r.now() < at-property.DiskSyncGrace && ctx.Err() == nil {
				write, ok := s.newestUnreadWrite(read)
				if !ok {
					ctxtime.Sleep(ctx, crashReadPollEvery)
					continue
				}
				if !r.readCopyAroundCrash(ctx, crash, write.key, harness.BeforeCrash) {
					return
				}
				s.mu.Lock()
				if _, again := read[write.key]; !again {
					s.readBeforeCrash[crash] = append(s.readBeforeCrash[crash], write.key)
				}
				s.mu.Unlock()
				read[write.key] = write.index
			}
		})
	})
	return reading
}

// rereadCopiesAfterRestart rereads the local copies that were read before a node's crash.
func (r *loadPhase) rereadCopiesAfterRestart(ctx context.Context, f harness.Fault, n harness.NodeID) {
	s, crash := &r.sampler, nodeCrash{f.ID, n}
	s.mu.Lock()
	keys := s.readBeforeCrash[crash]
	delete(s.readBeforeCrash, crash)
	s.mu.Unlock()
	limit := r.now() + r.opts.OpTimeout
	for i, key := range keys {
		read := func() bool { return r.readCopyAroundCrash(ctx, crash, key, harness.AfterRestart) }
		// The first attempt may use a connection from before the crash.
		if r.now() > limit || !read() && (i > 0 || !read()) {
			return
		}
	}
}

func (r *loadPhase) readCopyAroundCrash(ctx context.Context, crash nodeCrash, key, action string) bool {
	c, done := r.lockCopyReader(ctx, crash.node)
	defer done()
	op := harness.Op{Key: key, Phase: harness.Load, Action: action, Element: crash.fault}
	return c.read(op, action == harness.BeforeCrash).Kind == harness.OK
}
