package nemesis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/crashpoint"
	"cartwheel/nemesis/inject/tracer"
)

const (
	pointPollInterval = 15 * time.Millisecond
	// A node has reachPointTimeout to come to a point, from its first call on a data file if it is
	// starting. It may take firstFileCallTimeout to make that call.
	reachPointTimeout, firstFileCallTimeout = 2500 * time.Millisecond, 15 * time.Second
	// othersReachPointTimeout is how long the other nodes have to come to the point of the first.
	othersReachPointTimeout = 400 * time.Millisecond
	// idleNodeTimeout is how long a node may make no call on a data file while another is held.
	// Writes may need the held node, and then nothing leads the idle node to the point.
	idleNodeTimeout = time.Second
)

// threadHoldInjector holds threads for one fault, and records that.
type threadHoldInjector struct {
	holder     harness.ThreadHolder
	restart    harness.Killer // set if the nodes are restarted to reach the point
	enumerates bool           // the fault goes through all points, of which any may be rare
	// runHooks runs hooks on a node that is being watched, and returns their results; optional.
	runHooks func(context.Context, harness.NodeID) map[string]error
	evidenceRecorder

	isAnyNodeHeld *atomic.Bool // set by holdThreads
}

// A holdResult is what a fault has seen of one node.
type holdResult struct {
	harness.PointStatus
	hooks map[string]error // the results of those that were begun on the node
	err   error
}

// extraTimeToReachPoint returns how much longer a node may take to come to a point that is rare.
func (t threadHoldInjector) extraTimeToReachPoint(p harness.Point) time.Duration {
	if (t.enumerates || tracer.DiscardsFileContents(p)) && !p.Starting {
		return tracer.CleanupSkipPeriod
	}
	return 0
}

// awaitWritesInFiles lets clients write, before and after it has run the hooks. Both the files that a
// flush makes and the log then have some of these writes.
func (t threadHoldInjector) awaitWritesInFiles(ctx context.Context, nodes []harness.NodeID) {
	if ctxtime.Sleep(ctx, degradedWriteTime) && t.runHooks != nil {
		limited, cancel := context.WithTimeout(ctx, tracer.CleanupSkipPeriod)
		defer cancel()

		forEachNode(nodes, true, func(n harness.NodeID) error {
			t.runHooks(limited, n) // the hooks run again at the point, and their results are recorded then
			return nil
		})
	}

	ctxtime.Sleep(ctx, degradedWriteTime)
}

// holdThreads holds a thread of each node. The first node to reach a point chooses it for the
// others, unless they restart or the fault enumerates points. Each node then gets its full time, or
// until it is idle.
func (t threadHoldInjector) holdThreads(ctx context.Context, nodes []harness.NodeID, p harness.Point) {
	results := make([]holdResult, len(nodes))
	choosing, chosen := context.WithCancel(ctx)
	defer chosen()

	var first sync.Once
	var holding sync.WaitGroup
	t.isAnyNodeHeld = new(atomic.Bool)
	for i, n := range nodes {
		holding.Go(func() {
			s := t.aimAndAwaitHold(choosing, n, p)
			if s.Reached != nil {
				t.isAnyNodeHeld.Store(true)
				first.Do(func() { t.Reached = s.Reached })
				if t.restart == nil && !t.enumerates {
					chosen()
				}
			}
			if s.err == nil && choosing.Err() != nil && ctx.Err() == nil &&
				(s.Reached == nil || s.Reached.String() != t.Reached.String()) {
				brief, cancel := context.WithTimeout(ctx, othersReachPointTimeout+t.extraTimeToReachPoint(*t.Reached))
				defer cancel()
				passed := s.Passed
				s = t.aimAndAwaitHold(brief, n, *t.Reached)
				s.Passed = append(s.Passed, passed...)
			}
			results[i] = s
		})
	}

	holding.Wait()
	if crashpoint.OnlyWatches(p) { // otherwise a held thread may be what has stopped a hook
		t.recordFailedHooks(results)
	}

	for i, n := range nodes {
		s := results[i]
		if len(s.hooks) > 0 {
			names := strings.Join(slices.Sorted(maps.Keys(s.hooks)), ", ")
			t.addProbe(phaseDuring, fmt.Sprintf("%s began the hooks: %s", n, names), true, true)
		}

		t.Passed = slices.Compact(slices.Sorted(slices.Values(append(t.Passed, s.Passed...))))
		switch {
		case s.err != nil:
			t.addProblem("no thread of %s was held: %v", n, s.err)
		case s.MissingFunction != "" && t.Reached == nil:
			t.MissingFunction = s.MissingFunction
			t.addProbe(phaseDuring,
				fmt.Sprintf("the program of %s has no function %s", n, s.MissingFunction), true, true)
		case s.Reached == nil:
			t.addProbe(phaseDuring, fmt.Sprintf("%s did not come to the point", n), true, true)
		case s.Previous != "" && !s.Reached.After:
			t.addProbe(phaseDuring, fmt.Sprintf("%s was held %s and %s", n, s.Previous, s.Reached), true, true)
		default:
			t.addProbe(phaseDuring, fmt.Sprintf("%s was held %s", n, s.Reached), true, true)
		}

		if s.err == nil && s.Reached != nil && t.Reached != nil && s.Reached.String() == t.Reached.String() {
			t.Probes[len(t.Probes)-1].Held = n
		}
	}
}

// recordFailedHooks records the hooks that have succeeded on no node. A hook may rightly fail on some
// nodes, because another node has done its work.
func (t threadHoldInjector) recordFailedHooks(results []holdResult) {
	outcomes := map[string]error{}
	for _, r := range results {
		for name, err := range r.hooks {
			if _, seen := outcomes[name]; !seen || err == nil {
				outcomes[name] = err
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(outcomes)) {
		if err := outcomes[name]; err != nil {
			t.Untested = append(t.Untested,
				fmt.Sprintf("crash points of the hook %s may be missing, since it succeeded on no node: %v", name, err))
		}
	}
}

// aimAndAwaitHold aims at a point on a node, and waits until a thread is held there, or for a
// limited time. The end of ctx only ends the wait.
func (t threadHoldInjector) aimAndAwaitHold(ctx context.Context, n harness.NodeID, p harness.Point) (s holdResult) {
	calls, limit := context.WithoutCancel(ctx), reachPointTimeout+t.extraTimeToReachPoint(p)
	if t.restart != nil {
		s.err, limit = t.restart.Kill(ctx, n), firstFileCallTimeout
	}
	if s.err == nil {
		s.err = t.holder.ArmPoint(calls, n, p)
	}
	if s.err != nil {
		return s
	}

	var hooks map[string]error
	var background sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		background.Wait()
		s.hooks = hooks
	}()

	var hooksAreRunning atomic.Bool
	if t.runHooks != nil {
		hooksAreRunning.Store(true)
		background.Go(func() {
			hooks = t.runHooks(ctx, n)
			hooksAreRunning.Store(false)
		})
	}
	if t.restart != nil {
		background.Go(func() {
			// It is cut short. The next start reports a node that cannot run.
			if errors.Is(t.restart.Restart(ctx, n), harness.ErrEnded) {
				cancel()
			}
		})
	}

	arrivals, idleSince := 0, t.now()
	for deadline := t.now() + limit; ; {
		more := ctxtime.Sleep(ctx, pointPollInterval) && t.now() < min(deadline, idleSince+idleNodeTimeout)
		if s.PointStatus, s.err = t.holder.PointStatus(calls, n); s.err != nil || s.Reached != nil || !more {
			return s
		}
		if len(s.Passed) > 0 {
			deadline = min(deadline, t.now()+reachPointTimeout+t.extraTimeToReachPoint(p))
		}

		mayBeIdle := t.enumerates && t.restart == nil && t.isAnyNodeHeld.Load() && !hooksAreRunning.Load()
		if !mayBeIdle || s.Arrivals > arrivals {
			arrivals, idleSince = s.Arrivals, t.now()
		}
	}
}
