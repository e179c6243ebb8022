package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/panics"
	"cartwheel/internal/parallel"
)

// recoveryTracker stretch a schedule by the time that a store takes to serve again after a fault. A
// fault that is planned after another fault's heal waits until the store serves again, and then for
// the planned gap. Faults that have begun are healed on time, because a node may need the other
// nodes in order to serve.
type recoveryTracker struct {
	all            []*faultRecovery // immutable during the load
	activeFaults   atomic.Int32     // faults that have begun and have not been undone
	overdueNodes   sync.Map         // nodes that have not served since they missed the startup limit
	givenUp        atomic.Bool      // a node will not run again, see [runState.endEarly]
	longRecoveries atomic.Int32     // recoveries for which clients slow down

	underway    atomic.Int32 // faults that are active, or whose nodes are restarting
	outage      atomic.Bool  // nodes do not serve, see [loadPhase.endLoadOnTotalOutage] and [crashRestarter]
	lastFailure atomic.Int64 // time of the last operation that did not succeed
	lastHeal    atomic.Int64 // when the last fault was over

	loadEndedAt atomic.Pointer[time.Duration] // see [loadPhase.endLoadEarly]

	lastRead, lastWrite atomic.Int64 // time of the last successful read and write
	lastSuccessByNode   sync.Map     // by node: the time of its last successful operation
	lastMissedRecovery  atomic.Int64 // when the store last failed to recover in time

	mu           sync.Mutex    // guards the next two
	finished     int           // restarts that are done
	longestDelay time.Duration // of those
}

// A faultRecovery is the recovery from one fault.
type faultRecovery struct {
	id      string
	planned time.Duration
	healed  atomic.Bool   // the fault is over; the store may not serve yet
	done    chan struct{} // closed when the store serves again, or the wait is abandoned
	delay   time.Duration // how much later than planned that was; valid once done is closed
	skipped bool          // the fault did not begin, see [loadPhase.shouldSkipFault]; read after done
}

// selectFaultsToAwait selects the faults whose recovery the run waits for. With all set, for
// [Observed] recovery, that is every fault. Otherwise a plan relies on how its faults overlap, so
// it is stretched only if it consists of kills and is not simulated. Upgrades are always waited
// for, so that they take one node down at a time.
func (s *recoveryTracker) selectFaultsToAwait(p harness.Plan, all bool) {
	other := func(f harness.Fault) bool { return !f.EndsProcesses() }
	all = all || !harness.Simulated(p.Backend) && !slices.ContainsFunc(p.Schedule, other)
	for _, f := range p.Schedule {
		if all || f.Upgrade {
			s.all = append(s.all, &faultRecovery{id: f.ID, planned: f.Stop, done: make(chan struct{})})
		}
	}
}

// shouldEndLoad reports whether further load and faults would be wasted.
func (s *recoveryTracker) shouldEndLoad() bool {
	return s.givenUp.Load() || s.outage.Load()
}

// restartsNodes reports whether a fault or its heal may start processes, which then need time to
// serve.
func restartsNodes(f harness.Fault) bool {
	return f.EndsProcesses() || f.Disk != nil && f.Disk.Fails()
}

// stopsNode reports whether a node does not run while a fault is active.
func stopsNode(f harness.Fault, n harness.NodeID) bool {
	return slices.Contains(f.Nodes, n) && f.Does(harness.KillsNodes|harness.FreezesNodes)
}

// nodesToAwait returns the nodes that the heal of a fault restarts. It leaves out those that a fault
// among the active ones stops or may end, because only the heal of that fault can bring them back.
func nodesToAwait(f harness.Fault, active []harness.Fault) []harness.NodeID {
	if !restartsNodes(f) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(n harness.NodeID) bool {
		return slices.ContainsFunc(active, func(other harness.Fault) bool {
			return other.ID != f.ID && (stopsNode(other, n) || other.FailsDiskIO() && slices.Contains(other.Nodes, n))
		})
	})
}

// noteClientCompletion notes a client's completed operation.
func (s *recoveryTracker) noteClientCompletion(op harness.Op) {
	if op.Kind != harness.OK {
		s.lastFailure.Store(int64(op.Time))
		return
	}
	s.lastSuccessByNode.Store(op.Node, op.Time)
	if op.Changes() {
		s.lastWrite.Store(int64(op.Time))
	} else {
		s.lastRead.Store(int64(op.Time))
	}
}

// awaitClientOpsSucceed waits after the last active fault until clients have read and written
// again, so that the next fault does not hit a store that is still down. It waits at most
// ConvergeLimit, and not at all for a store that missed this limit after an earlier fault and has
// not recovered since.
func (r *loadPhase) awaitClientOpsSucceed(ctx context.Context, over <-chan struct{}) {
	s, healed := &r.recoveries, r.now()
	servedSince := func(t int64) bool { // a workload may have no reads or no writes
		return !slices.ContainsFunc([]int64{s.lastRead.Load(), s.lastWrite.Load()}, func(last int64) bool {
			return last > 0 && last < t
		})
	}
	if !servedSince(s.lastMissedRecovery.Load()) || s.givenUp.Load() {
		return
	}

	deadline := healed + r.opts.ConvergeLimit
	for s.activeFaults.Load() == 0 && !servedSince(int64(healed)) {
		if r.hasClientStartingSince(healed + r.opts.OpTimeout) { // the fault has ended a client program
			deadline = r.now() + r.opts.ConvergeLimit
		}
		if r.now() >= deadline || r.allNodesFailPermanently(ctx, healed) {
			s.lastMissedRecovery.Store(int64(r.now()))
			return
		}
		if !r.sleepUntil(ctx, r.now()+pollPause(r.now()-healed, loadEndPollEvery), over) {
			return
		}
	}
}

// pollPause returns the pause before the next check of a wait. It grows with the time that has been
// waited, so that polling adds only a small share to a short wait.
func pollPause(waited, most time.Duration) time.Duration {
	return min(max(waited/10, 10*time.Millisecond), most)
}

// forFault returns the restart of a fault, or nil.
func (s *recoveryTracker) forFault(f harness.Fault) *faultRecovery {
	if i := slices.IndexFunc(s.all, func(g *faultRecovery) bool { return g.id == f.ID }); i >= 0 {
		return s.all[i]
	}
	return nil
}

// awaitEarlierRestarts waits for the restarts that are planned before a fault, and returns how much
// later than planned the fault must begin.
func (s *recoveryTracker) awaitEarlierRestarts(f harness.Fault) (delay time.Duration) {
	for _, g := range s.all {
		if g.planned <= f.Start && g.planned < f.Stop {
			<-g.done
			delay = max(delay, g.delay)
		}
	}
	return delay
}

// awaitHealedFaultRecovery waits for the recovery from faults that are over. A delayed fault can
// follow one that it was planned to overlap, which [recoveryTracker.awaitEarlierRestarts] does not
// wait for.
func (s *recoveryTracker) awaitHealedFaultRecovery() {
	for _, g := range s.all {
		if g.healed.Load() {
			<-g.done
		}
	}
}

// scheduleDelay returns how far the schedule is behind. final is true once it cannot fall further
// behind.
func (s *recoveryTracker) scheduleDelay() (delay time.Duration, final bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.longestDelay, s.finished == len(s.all)
}

// finish marks a restart as done. Its delay must be set.
func (s *recoveryTracker) finish(g *faultRecovery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finished++
	s.longestDelay = max(s.longestDelay, g.delay)
	close(g.done)
}

// loadTailAfterSkippedFaults is how long the load goes on after the last recovery, if faults were
// skipped.
const loadTailAfterSkippedFaults = time.Second

// loadEndAfterSkippedFaults returns when the load may end, once all faults are over and some were
// skipped.
func (s *recoveryTracker) loadEndAfterSkippedFaults() (end time.Duration, cut bool) {
	if _, final := s.scheduleDelay(); !final {
		return 0, false
	}
	for _, g := range s.all {
		if cut = cut || g.skipped; !g.skipped {
			end = max(end, g.planned+g.delay+loadTailAfterSkippedFaults)
		}
	}
	return end, cut
}

const (
	readinessPollEvery = 250 * time.Millisecond // longest pause between readiness checks of a restarted node
	notReadyNoteAfter  = 5 * time.Second        // after this, the progress shows why the node is not ready
	notReadyNoteEvery  = 30 * time.Second       // see [Progress.NotServing]
)

// awaitRestartedNodes waits until the nodes of a kill serve again, and records that as the heal
// time. A node that stays down does not invalidate the fault; the history and the final reads show
// it.
func (r *loadPhase) awaitRestartedNodes(
	ctx context.Context, f harness.Fault, e *harness.Evidence, nodes []harness.NodeID,
) {
	probes := parallel.Map(nodes, func(n harness.NodeID) harness.Probe {
		err := r.awaitRestartedNode(ctx, n)
		if err == nil {
			r.recoveries.overdueNodes.Delete(n)
			r.rereadCopiesAfterRestart(ctx, f, n)
		} else if ctx.Err() == nil {
			r.recoveries.overdueNodes.Store(n, true)
			if !r.recoveries.givenUp.Load() {
				r.progress.addNote(r.describeAbandonedNode(n, err))
			}
		}
		return harness.Probe{When: "after", What: string(n) + " serves", Want: true, Got: err == nil, Time: r.now()}
	})
	e.Probes, e.Healed = append(e.Probes, probes...), r.now()
}

// describeAbandonedNode says why the run no longer waits for a restarted node.
func (r *loadPhase) describeAbandonedNode(n harness.NodeID, err error) string {
	if r.isDamaged(n) && errors.Is(err, harness.ErrEnded) {
		return fmt.Sprintf("the run goes on without %s, which may refuse to run on %s: %v",
			n, r.nodeStates()[n].Damage, err)
	}
	_, flag := r.restartLimit(n)
	return fmt.Sprintf("the run goes on without %s (see %s): %v", n, flag, err)
}

// restartLimit returns how long a restarted node may take to serve, and the flag that sets this
// limit. A node with corrupted files may never serve again, so it gets less time.
func (r *loadPhase) restartLimit(n harness.NodeID) (limit time.Duration, flag string) {
	if r.isDamaged(n) && r.nodeStates().HasCorruptedFiles(n) && r.opts.ConvergeLimit < r.opts.StartLimit {
		return r.opts.ConvergeLimit, "--settle"
	}
	return r.opts.StartLimit, "--startup"
}

// healTimeAfterShutdown postpones the end of a rollback that has shut its nodes down to copy their
// data. The fault lasts its planned time from when they serve again, because a node that is still
// starting has no new data to lose.
func (r *loadPhase) healTimeAfterShutdown(
	ctx context.Context, f harness.Fault, stop time.Duration, over <-chan struct{},
) time.Duration {
	if f.Disk == nil || !f.Disk.Stopped || r.opts.Recovery != Observed {
		return stop
	}

	began := r.now()
	for _, n := range f.Nodes {
		limit, _ := r.restartLimit(n)
		for err := r.checkReady(ctx, n, r.opts.ReadyLimit); err != nil; err = r.checkReady(ctx, n, r.opts.ReadyLimit) {
			_, overdue := r.recoveries.overdueNodes.Load(n)
			waited := r.now() - began
			if overdue || errors.Is(err, harness.ErrEnded) || waited >= limit ||
				!r.sleepUntil(ctx, r.now()+pollPause(waited, readinessPollEvery), over) {
				return stop
			}
		}
	}
	return max(stop, r.now()+f.Stop-f.Start)
}

// checkReady asks once whether a node serves.
func (r *loadPhase) checkReady(ctx context.Context, n harness.NodeID, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return panics.Catch(func() error { return r.opts.Target.Ready(ctx, r.opts.Cluster, n) })
}

// DefaultStartup is the startup limit of a third-party store that states none. The limit is
// generous, to suit slow stores. Under this default, a restarted node that already answers clients
// therefore gets a shorter time to become ready.
const DefaultStartup = 5 * time.Minute

// readinessPause returns the pause between two checks of a restarted node. It is short if the
// node's copies are to be read, because repair may refill the node soon after it serves. But a node
// that an active fault keeps from serving would be asked hundreds of times.
func (r *loadPhase) readinessPause(waited time.Duration, noActiveFault bool) time.Duration {
	if r.opts.Workload.CrashReads && (noActiveFault || waited < readinessPollEvery) {
		return pollPause(waited, crashReadPollEvery)
	}
	return pollPause(waited, readinessPollEvery)
}

// awaitRestartedNode returns nil once a restarted node serves. The startup limit counts from the
// end of the other active faults. awaitRestartedNode does not wait for a node that has missed the
// limit before, or has exited.
func (r *loadPhase) awaitRestartedNode(ctx context.Context, n harness.NodeID) error {
	began, noted := r.now(), false
	nextReminder := began + notReadyNoteEvery
	_, overdue := r.recoveries.overdueNodes.Load(n)
	startup, flag := r.restartLimit(n)

	for deadline := began + startup; ; {
		noActiveFault := r.recoveries.activeFaults.Load() == 0
		err := r.checkReady(ctx, n, min(r.opts.ReadyLimit, max(deadline-r.now(), r.opts.OpTimeout)))
		if !noActiveFault {
			deadline = r.now() + startup
		} else {
			r.endEarlyIfExitedForGood(n, err)
		}

		at, _ := r.recoveries.lastSuccessByNode.LoadOrStore(n, time.Duration(0))
		if r.opts.StartLimit == DefaultStartup && at.(time.Duration) > began {
			deadline = min(deadline, r.now()+r.recoveryLimit())
		}
		if err == nil || overdue || r.recoveries.givenUp.Load() || r.now() >= deadline || noActiveFault &&
			errors.Is(err, harness.ErrEnded) || r.allNodesFailPermanently(ctx, began) ||
			!ctxtime.Sleep(ctx, r.readinessPause(r.now()-began, noActiveFault)) {
			return err
		}
		if !noted && r.now() >= began+notReadyNoteAfter {
			noted = true
			r.progress.addNote(fmt.Sprintf("waiting for %s to serve again: %v", n, err))
		}
		if now := r.now(); noActiveFault && now >= nextReminder {
			nextReminder = now + notReadyNoteEvery
			note := fmt.Sprintf("%s has not served for %v after its restart (%s is %v): %v",
				n, (now - began).Round(time.Second), flag, startup, err)
			r.progress.addUndroppableNote(func(p *Progress) { p.NotServing, p.Note = n, note })
		}
	}
}
