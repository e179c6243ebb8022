package runner

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/redundancy"
	"cartwheel/internal/ctxtime"
)

const (
	// redundancyLanes is how many keys are read, and how many are written, in each absence of a
	// node. A dead replica shares a tenth of the keys or more with each of several other nodes.
	redundancyLanes = 12
	// The pause before a key is tried on all nodes again grows, so that a long wait has a short
	// history.
	redundancyRetryPauseMin, redundancyRetryPauseMax = 100 * time.Millisecond, 2 * time.Second
)

// A redundancyCheck sends the requests of the episode "redundancy", see package redundancy.
type redundancyCheck struct {
	*loadPhase
	clients *directClients
	batches int          // of requests so far
	values  atomic.Int64 // that have been sent
}

// runRedundancyCheck is the load phase of that episode.
func (r *loadPhase) runRedundancyCheck(ctx context.Context) {
	r.progress.enterPhase(harness.Load, r.opts.Time, "load began")
	stopMeasuring := r.measureOverload(ctx)
	defer r.endLoadOnRequest(ctx)()

	c := &redundancyCheck{loadPhase: r, clients: r.newDirectClients(ctx, 0)}
	stopSampling := r.startCopySampling(ctx)
	c.takeNodesAway(ctx)
	stopSampling()
	c.clients.close()

	r.overload, r.keys, r.hasSkippedRest = stopMeasuring(), c.clients.usedKeys.list(), true
}

// takeNodesAway injects the faults of the schedule in turn. It stops once they can show nothing
// more.
func (c *redundancyCheck) takeNodesAway(ctx context.Context) {
	servesWithAllNodes := func() bool { return c.sendBatch(ctx, c.initialClientNodes(), c.failoverTime(true)) }
	if !servesWithAllNodes() { // the final phase finds out why
		return
	}
	defer servesWithAllNodes()

	shouldServe, hasFailed := c.opts.Workload.Terms.ToleratesOneAway, false
	for _, tries := range groupTries(c.recording.Plan.Schedule) {
		switch f := tries[0]; {
		case c.hasLoadEnded(ctx), hasFailed && !(shouldServe && f.Does(harness.FreezesNodes)):
			return
		case !f.Does(harness.FreezesNodes):
			c.underFault(ctx, f, func() {})
			if shouldServe = true; !servesWithAllNodes() {
				return
			}
		case shouldServe && !hasFailed:
			hasFailed = !c.servesInSomeTry(ctx, tries)
		default: // after a failure, the other absences only show which node is to blame
			hasFailed = !c.servesDuring(ctx, f, c.failoverTime(false)) || hasFailed
		}
	}
}

// groupTries puts consecutive pauses of the same node together.
func groupTries(faults []harness.Fault) (groups [][]harness.Fault) {
	for i, f := range faults {
		if i > 0 && f.Kind == faults[i-1].Kind && slices.Equal(f.Nodes, faults[i-1].Nodes) {
			groups[len(groups)-1] = append(groups[len(groups)-1], f)
		} else {
			groups = append(groups, []harness.Fault{f})
		}
	}
	return groups
}

func (c *redundancyCheck) failoverTime(isLastTry bool) time.Duration {
	return redundancy.FailoverTime(c.opts.Workload.Terms.TimeLimits, isLastTry)
}

// servesInSomeTry lets the store recover after a failed try. A replica may still be catching up on an
// earlier fault, and may need the paused node for that.
func (c *redundancyCheck) servesInSomeTry(ctx context.Context, tries []harness.Fault) bool {
	for _, f := range tries[:len(tries)-1] {
		if c.servesDuring(ctx, f, c.failoverTime(false)) {
			return true
		}
		if c.awaitRecovery(ctx); c.hasLoadEnded(ctx) {
			return false
		}
	}
	return c.servesDuring(ctx, tries[len(tries)-1], c.failoverTime(true))
}

// awaitRecovery waits until the store says that it is quiescent, or else for its time to settle.
func (c *redundancyCheck) awaitRecovery(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.SettleLimit)
	defer cancel()

	store, canAsk := c.opts.Target.(harness.Quiescer)
	for ctxtime.Sleep(ctx, redundancyRetryPauseMax) && !c.hasLoadEnded(ctx) {
		if !canAsk {
			continue
		}
		if work, err := store.PendingWork(ctx, c.opts.Cluster, nil); err == nil && work == "" {
			return
		}
	}
}

// servesDuring reports whether the other nodes serve during a pause: at its beginning, and again once
// they can have detected it. Some stores refuse writes only when they know of too few replicas.
func (c *redundancyCheck) servesDuring(ctx context.Context, pause harness.Fault, limit time.Duration) (serves bool) {
	others := slices.DeleteFunc(slices.Clone(c.initialClientNodes()), pause.Affects)
	c.underFault(ctx, pause, func() {
		detected := c.now() + c.detectionTime()
		serves = c.sendBatch(ctx, others, limit) && c.sleepUntil(ctx, detected, c.faultsOver) &&
			c.sendBatch(ctx, others, limit)
	})
	return serves
}

func (c *redundancyCheck) underFault(ctx context.Context, f harness.Fault, do func()) {
	in := c.beginFault(f)
	c.startCopyReadsBeforeCrash(ctx, f, c.now()+preCrashReadLead, nil).Wait()
	in.inject(ctx)

	do()
	in.heal(ctx, f.Then, nodesToAwait(f, nil))
}

// sendBatch writes new keys, and reads those of the first batch. It reports whether some of the
// nodes has served each request within the limit.
func (c *redundancyCheck) sendBatch(ctx context.Context, nodes []harness.NodeID, limit time.Duration) bool {
	keyOf := func(batch, lane int) string { return fmt.Sprint("r", batch*redundancyLanes+lane) }
	deadline := c.now() + limit

	var hasFailed atomic.Bool
	var sending sync.WaitGroup
	for lane := range redundancyLanes {
		requests := []harness.Op{{F: harness.Put, Key: keyOf(c.batches, lane)}}
		if c.batches > 0 {
			requests = append(requests, harness.Op{F: harness.Get, Key: keyOf(0, lane)})
		}

		first := (lane + c.batches) % len(nodes)
		sending.Go(func() {
			ctxtime.Sleep(ctx, time.Duration(1+lane)) // in a simulation, no two requests begin at one instant
			for _, op := range requests {
				if !c.sendUntilServed(ctx, op, slices.Concat(nodes[first:], nodes[:first]), deadline) {
					hasFailed.Store(true)
					return
				}
			}
		})
	}

	sending.Wait()
	c.batches++
	return !hasFailed.Load()
}

// sendUntilServed tries a request on the nodes in turn. Its last try begins after the deadline.
func (c *redundancyCheck) sendUntilServed(
	ctx context.Context, op harness.Op, nodes []harness.NodeID, deadline time.Duration,
) bool {
	pause := redundancyRetryPauseMin
	for try := 0; !c.hasLoadEnded(ctx); try++ {
		if op.Node = nodes[try%len(nodes)]; op.F == harness.Put {
			op.Value = fmt.Sprint("v", c.values.Add(1))
		}
		isLast := c.now() >= deadline
		if isServed := c.clients.send(op).Kind == harness.OK; isServed || isLast {
			return isServed
		}

		if (try+1)%len(nodes) == 0 {
			ctxtime.Sleep(ctx, min(pause, deadline-c.now()))
			pause = min(2*pause, redundancyRetryPauseMax)
		}
	}
	return false
}
