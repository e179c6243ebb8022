package runner

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/generator"
	"cartwheel/harness/history"
	"cartwheel/internal/panics"
)

// scheduler asks the generator for operations and writes the clients' lines of the journal. Only
// one goroutine uses it.
type scheduler struct {
	*loadPhase
	gen              harness.Generator
	rand             *rand.Rand
	usedKeys         keySet
	threads          []clientThread
	results          chan workerResult
	lastInvocation   time.Duration // when the last operation began
	lastGenerated    time.Duration // the same, without rereads
	undisturbedKeyAt time.Duration // see [scheduler.noteNewKey]
	workers          sync.WaitGroup
	err              error // the first error, which ends the load

	round *requestRound // nil unless the run is an episode

	detachedRequests
	homeNodes []harness.NodeID     // the nodes that clients use
	roster    harness.MemberLister // nil if the membership is fixed
}

// A requestRound is the current round of an episode.
type requestRound struct {
	number  int
	end     time.Duration
	threads []int // whose nodes run

	service     *serviceWatch // optional
	isProlonged bool
}

// A workerRequest is a worker with its operation.
type workerRequest struct {
	worker    *worker
	op        *harness.Op   // the operation in flight, or nil
	abandonAt time.Duration // when op is abandoned
}

// A clientThread is one of the concurrent clients.
type clientThread struct {
	workerRequest
	process           int
	membershipChanged bool // the membership has changed since its worker started

	rereading    bool          // op is not from the generator, see [rereadState]
	failures     int           // consecutive operations that did not succeed
	fastFailures int           // consecutive operations that failed within slowRequest
	backoffUntil time.Duration // it begins no operation before this time
}

// Requests to a dead node fail at once, so its clients would use up the rate, and CPU time. A
// thread therefore rests after consecutive failures, twice as long each time, until all threads
// together would send only slowRate operations a second.
const (
	backoffFirst = 2 * time.Millisecond
	slowRate     = 100 // also the rate after [Options.OpsUntil]
)

// throttledOpGap is the least time before the generator's next operation during a long recovery, see
// [loadPhase.throttleOnLongRecovery].
const throttledOpGap = 50 * time.Millisecond

// setBackoff decides how long a thread rests after an operation.
func (s *scheduler) setBackoff(th *clientThread, op harness.Op) {
	th.failures++
	th.fastFailures++
	if op.Kind == harness.OK {
		th.failures = 0
	}
	if op.Kind == harness.OK || op.Time-th.op.Time > slowRequest {
		th.fastFailures = 0
	}

	switch most := time.Duration(len(s.threads)) * time.Second / slowRate; {
	case s.hasReachedOpsLimit():
		th.backoffUntil = op.Time + most
	case th.failures > 1 && s.opts.Recovery == Observed:
		th.backoffUntil = op.Time + min(backoffFirst<<min(th.failures-2, 16), most)
	}
}

// runOperations starts operations until the time is up, the generator is done, ctx ends or
// something fails.
func (s *scheduler) runOperations(ctx context.Context) {
	for s.err == nil && ctx.Err() == nil && s.now() < s.loadEnd() {
		if done := s.startNextOp(ctx); done {
			break
		}
	}
}

// finishOperations waits for the operations in flight, and returns the first error of the load.
func (s *scheduler) finishOperations(ctx context.Context) error {
	hurried := false
	for s.hasOpsInFlight() {
		// The calls were canceled, so wait for only the grace period.
		if ctx.Err() != nil && !hurried {
			hurried = true
			for r := range s.inFlight {
				r.abandonAt = min(r.abandonAt, s.now()+s.opts.Grace)
			}
		}
		s.awaitResult(ctx, s.nextAbandonTime())
	}

	for t := range s.threads {
		s.threads[t].worker.stop()
	}
	s.stopIdleWorkers()
	return s.err
}

// loadEnd returns when the load ends. The load is extended by the time that restarts take, and
// until all started faults have been active long enough. While the end is not yet known, it returns
// the time of the next check. In an episode it returns the end of the round.
func (s *scheduler) loadEnd() time.Duration {
	if s.round != nil {
		return s.round.end
	}

	now := s.now()
	delay, final := s.recoveries.scheduleDelay()
	planned := s.opts.Time + delay
	if end, cut := s.recoveries.loadEndAfterSkippedFaults(); cut {
		planned = min(planned, end)
	}
	planned = max(planned, s.undisturbedLoadEnd())

	switch ended := s.recoveries.loadEndedAt.Load(); {
	case s.recoveries.shouldEndLoad(), ended != nil && s.pendingFaults.Load() == 0:
		return 0
	case ended != nil: // a fault that is being injected may need traffic to be verified
		return min(now+loadEndPollEvery, *ended+s.opts.Overtime)
	case !final:
		return max(planned, now+loadEndPollEvery)
	case now < planned || s.pendingFaults.Load() == 0:
		return planned
	}
	return min(now+loadEndPollEvery, planned+s.opts.Overtime)
}

// startNextOp asks the generator for one operation, and starts it or waits.
func (s *scheduler) startNextOp(ctx context.Context) (done bool) {
	now := s.now()
	// Operations begin at different instants, so that their deadlines are different, too.
	if now <= s.lastInvocation {
		s.awaitResult(ctx, s.lastInvocation+1)
		return false
	}

	s.reassignThreadsToMembers()
	s.stopIdleWorkersAfterHeal()
	c := s.generatorContext(now)
	if len(c.Free) == 0 {
		s.awaitResult(ctx, min(s.detachSlowRequests(now), s.nextAbandonTime(), s.nextBackoffEnd(now), s.loadEnd()))
		return false
	}
	if s.rereadAfterFailure(c) || s.rereadIfDue(c) {
		return false
	}
	if due := s.lastGenerated + throttledOpGap; now < due && s.recoveries.longRecoveries.Load() > 0 {
		s.awaitResult(ctx, due)
		return false
	}

	var d harness.Draw
	var next harness.Generator
	err := panics.Catch(func() error {
		d, next = s.gen.Next(c)
		return generator.Check(c, d)
	})

	switch {
	case err != nil:
		s.err = fmt.Errorf("ask generator: %w", err)
	case d.State == harness.Done:
		return true
	case d.State == harness.Pending:
		s.gen = next
		until := s.loadEnd()
		if d.At > now {
			until = min(until, d.At)
		} else if s.round != nil { // the remaining requests may be for a node whose clients all hang
			until = min(until, s.detachSlowRequests(now))
		}
		s.awaitResult(ctx, min(until, s.nextAbandonTime(), s.nextBackoffEnd(now)))
	case d.At > now:
		s.awaitResult(ctx, min(d.At, s.loadEnd(), s.nextAbandonTime()))
	default:
		s.gen = next
		s.beginOp(d.Op)
		s.lastGenerated = s.lastInvocation
	}
	return false
}

func (s *scheduler) generatorContext(now time.Duration) harness.GenContext {
	c := harness.GenContext{Time: now, All: make([]int, len(s.threads)), Rand: s.rand}
	if s.round != nil {
		c.Round, c.Only, c.IsProlonged = s.round.number, s.round.threads, s.round.isProlonged
	}

	for t, th := range s.threads {
		c.All[t] = th.process
		isAllowed := c.Only == nil || slices.Contains(c.Only, t)
		if isAllowed && th.op == nil && !th.worker.startingClient && now >= th.backoffUntil {
			c.Free = append(c.Free, th.process)
		}
	}
	slices.Sort(c.Free)
	return c
}

// beginOp writes an invocation to the journal and gives it to the thread's worker.
func (s *scheduler) beginOp(op harness.Op) {
	th := &s.threads[op.Process%len(s.threads)]
	op.Kind, op.Phase, op.Node = harness.Invoke, harness.Load, th.worker.node
	op, err := s.journal.Append(op)
	if err != nil {
		s.err = err
		return
	}

	s.lastInvocation = s.now()
	s.hadScans = s.hadScans || op.Page != nil
	keys := op.AllKeys()
	if len(keys) == 0 && s.opts.Workload.FinalRead != nil {
		s.usedKeys.add("")
	}

	for _, key := range keys {
		s.usedKeys.add(key)
	}
	if count := int64(s.usedKeys.len()); s.keyCount.Swap(count) < count {
		s.noteNewKey()
	}

	if len(keys) > 0 {
		s.mu.Lock()
		s.latestKey = keys[len(keys)-1]
		s.mu.Unlock()
	}

	th.op, th.abandonAt = &op, s.lastInvocation+s.opts.OpTimeout+s.opts.Grace
	s.updateGenerator(th, op)
	th.worker.jobs <- op // never blocks: the worker is idle, and the channel is buffered
}

// awaitResult returns after the next result, at the given time, or when ctx ends. It also abandons
// overdue operations.
func (s *scheduler) awaitResult(ctx context.Context, until time.Duration) {
	timer := time.NewTimer(until - s.now())
	defer timer.Stop()

	var cancelled <-chan struct{}
	if ctx.Err() == nil { // if ctx has ended already, waiting for it would make callers spin
		cancelled = ctx.Done()
	}

	var loadEnded <-chan struct{}
	if s.recoveries.loadEndedAt.Load() == nil { // likewise
		loadEnded = s.faultsOver
	}

	select {
	case <-loadEnded:
	case out := <-s.results:
		s.handleResult(out)
	case <-timer.C:
	case <-cancelled:
	}

	for t := range s.threads {
		if th := &s.threads[t]; th.op != nil && s.now() >= th.abandonAt {
			s.abandonOp(t)
		}
	}

	for i, r := range slices.Backward(s.detached) {
		if s.now() >= r.abandonAt {
			s.finishDetached(i, s.abandonedLine(*r.op))
		}
	}
}

// handleResult writes a worker's result to the journal, unless its operation was abandoned or it
// only says that a program has started.
func (s *scheduler) handleResult(out workerResult) {
	out.worker.startingClient = out.starting
	if th := &s.threads[out.worker.thread]; th.worker == out.worker && th.op != nil {
		s.finishOp(th, s.completionLine(*th.op, out))
	}
	i := slices.IndexFunc(s.detached, func(r workerRequest) bool { return r.worker == out.worker })
	if i >= 0 {
		s.finishDetached(i, s.completionLine(*s.detached[i].op, out))
	}
}

// completionLine returns the line for the outcome of an operation.
func (s *scheduler) completionLine(op harness.Op, out workerResult) harness.Op {
	if diff := history.Differences(op, out.op); len(diff) > 0 {
		out.problem = fmt.Sprintf("workload %s changed the operation it was to do: %s",
			s.opts.Workload.Name, strings.Join(diff, ", "))
	} else if k := out.op.Kind; k != harness.OK && k != harness.Fail && k != harness.Info {
		out.problem = fmt.Sprintf("workload %s completed an operation with kind %q", s.opts.Workload.Name, k)
	}
	if out.problem != "" { // the workload has a bug, so the outcome is unknown
		s.recordProblem(doubt.Other, "%s", out.problem)
		out.op = op
		out.op.Kind, out.op.Error = harness.Info, out.problem
	}
	out.op.Phase = harness.Load
	return out.op
}

// abandonOp gives up an operation whose client does not return, and gives the thread a new worker.
// The old worker ends when its call returns.
func (s *scheduler) abandonOp(t int) {
	th := &s.threads[t]
	th.worker.stop()
	th.worker = s.startWorker(th.worker.ctx, t)
	s.finishOp(th, s.abandonedLine(*th.op))
}

func (s *scheduler) abandonedLine(op harness.Op) harness.Op {
	op.Kind = harness.Info
	op.Error = fmt.Sprintf("the client did not return within %v of its deadline", s.opts.Grace)
	return op
}

func (s *scheduler) finishOp(th *clientThread, op harness.Op) {
	op = s.recordCompletion(*th.op, op)
	s.setBackoff(th, op)
	s.releaseThread(th, op)
}

// recordCompletion writes the completion of an invocation to the journal, and returns its line.
func (s *scheduler) recordCompletion(invocation, op harness.Op) harness.Op {
	op, err := s.journal.Append(op)
	if err != nil && s.err == nil {
		s.err = err
	}
	if op.AnswerDoubt() == harness.AnswerUnreadable {
		s.endLoadEarly(doubt.LoadEndedEarly, "the client cannot read an answer")
	}

	s.noteLastReadTimeout(invocation, op)
	s.progress.countCompletion(op.Kind)
	s.recoveries.noteClientCompletion(op)
	s.sampleWrite(op)
	if s.round != nil {
		s.round.service.noteCompletion(invocation, op)
	}
	if s.opts.Workload.Rereads {
		s.rereads.notePossiblyMissedWrite(op)
	}
	return op
}

// releaseThread frees a thread, and tells the generator how its operation has ended.
func (s *scheduler) releaseThread(th *clientThread, op harness.Op) {
	th.op = nil
	if op.Kind == harness.Info {
		th.process += len(s.threads)
	}
	s.updateGenerator(th, op)
	th.rereading = false
}

func (s *scheduler) updateGenerator(th *clientThread, op harness.Op) {
	if th.rereading {
		return
	}
	err := panics.Catch(func() error {
		s.gen = s.gen.Update(s.generatorContext(s.now()), op)
		return nil
	})
	if err != nil && s.err == nil {
		s.err = fmt.Errorf("update generator: %w", err)
	}
}

// unusedProcess returns a number that is higher than that of any process so far.
func (s *scheduler) unusedProcess() (process int) {
	for _, th := range s.threads {
		process = max(process, th.process+1)
	}
	return process
}

// inFlight yields the requests that have not ended.
func (s *scheduler) inFlight(yield func(*workerRequest) bool) {
	for t := range s.threads {
		if th := &s.threads[t]; th.op != nil && !yield(&th.workerRequest) {
			return
		}
	}
	for i := range s.detached {
		if !yield(&s.detached[i]) {
			return
		}
	}
}

func (s *scheduler) hasOpsInFlight() bool {
	for range s.inFlight {
		return true
	}
	return false
}

// nextAbandonTime returns when the next operation becomes overdue, or a distant time if none is in
// flight.
func (s *scheduler) nextAbandonTime() time.Duration {
	next := s.now() + time.Hour
	for r := range s.inFlight {
		next = min(next, r.abandonAt)
	}
	return next
}

// nextBackoffEnd returns when the next thread ends its rest, or a distant time if none rests.
func (s *scheduler) nextBackoffEnd(now time.Duration) time.Duration {
	next := now + time.Hour
	for _, th := range s.threads {
		if th.backoffUntil > now {
			next = min(next, th.backoffUntil)
		}
	}
	return next
}

// awaitWorkers waits, up to a limit, for clients that did not return in time.
func (s *scheduler) awaitWorkers() {
	joined := make(chan struct{})
	var w sync.WaitGroup
	w.Go(func() {
		s.workers.Wait()
		close(joined)
	})
	timer := time.NewTimer(s.opts.StopLimit)
	defer timer.Stop()
	select {
	case <-joined:
	case <-timer.C:
		s.recordProblem(doubt.Other, "a client has not returned %v after the load", s.opts.StopLimit)
	}
}
