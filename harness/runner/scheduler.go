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
	"cartwheel/harness/generator"
	"cartwheel/harness/history"
)

// scheduler asks the generator for operations and writes the clients' lines of the journal. Only
// one goroutine uses it.
type scheduler struct {
	*loadingRun
	gen      harness.Generator
	rand     *rand.Rand
	usedKeys map[string]bool
	threads  []thread
	results  chan outcome
	begun    time.Duration // when the last operation began
	workers  sync.WaitGroup
	err      error // the first error, which ends the load

	relief
	homes  []harness.NodeID // the nodes that clients use
	roster harness.Roster   // nil if the membership is fixed
}

// A request is a worker with its operation.
type request struct {
	worker *worker
	op     *harness.Op   // the operation in flight, or nil
	giveUp time.Duration // when op is abandoned
}

// A thread is one of the concurrent clients.
type thread struct {
	request
	process int
	stale   bool // the membership has changed since its worker started

	rereading bool          // op is not from the generator, see [rereads]
	failures  int           // consecutive operations that did not succeed
	refusals  int           // consecutive operations that failed within slowRequest
	restUntil time.Duration // it begins no operation before this time
}

// Requests to a dead node fail at once, so its clients would use up the rate, and CPU time. A
// thread therefore rests after consecutive failures, twice as long each time, until all threads
// together would send only slowRate operations a second.
const (
	restFirst = 2 * time.Millisecond
	slowRate  = 100 // also the rate after [Options.OpsUntil]
)

// rest decides how long a thread rests after an operation.
func (s *scheduler) rest(th *thread, op harness.Op) {
	th.failures++
	th.refusals++
	if op.Kind == harness.OK {
		th.failures = 0
	}
	if op.Kind == harness.OK || op.Time-th.op.Time > slowRequest {
		th.refusals = 0
	}
	switch most := time.Duration(len(s.threads)) * time.Second / slowRate; {
	case s.full(), s.restarts.long.Load() > 0:
		th.restUntil = op.Time + most
	case th.failures > 1 && s.o.Recovery == Observed:
		th.restUntil = op.Time + min(restFirst<<min(th.failures-2, 16), most)
	}
}

// serve starts operations until the time is up, the generator is done, ctx ends or something
// fails. Then it waits for the operations in flight.
func (s *scheduler) serve(ctx context.Context) error {
	for s.err == nil && ctx.Err() == nil && s.now() < s.end() {
		if done := s.draw(ctx); done {
			break
		}
	}
	hurried := false
	for s.busy() {
		// The calls were canceled, so wait for only the grace period.
		if ctx.Err() != nil && !hurried {
			hurried = true
			for r := range s.inFlight {
				r.giveUp = min(r.giveUp, s.now()+s.o.Grace)
			}
		}
		s.wait(ctx, s.nextGiveUp())
	}
	for t := range s.threads {
		s.threads[t].worker.dismiss()
	}
	s.dismissIdle()
	return s.err
}

// end returns when the load ends. The load is extended by the time that restarts take, and until
// all started faults have been active long enough. While the end is not yet known, it returns the
// time of the next check.
func (s *scheduler) end() time.Duration {
	now := s.now()
	delay, final := s.restarts.delay()
	planned := s.o.Time + delay
	if end, cut := s.restarts.cutEnd(); cut {
		planned = min(planned, end)
	}
	switch {
	case s.restarts.endsLoad():
		return 0
	case !final:
		return max(planned, now+pendingEvery)
	case now < planned || s.pending.Load() == 0:
		return planned
	}
	return min(now+pendingEvery, planned+s.o.Overtime)
}

// draw asks the generator for one operation, and starts it or waits.
func (s *scheduler) draw(ctx context.Context) (done bool) {
	now := s.now()
	// Operations begin at different instants, so that their deadlines are different, too.
	if now <= s.begun {
		s.wait(ctx, s.begun+1)
		return false
	}
	s.followMembers()
	s.dismissStale()
	c := s.context(now)
	if len(c.Free) == 0 {
		s.wait(ctx, min(s.relieve(now), s.nextGiveUp(), s.nextRested(now), s.end()))
		return false
	}
	if s.rereadAfterFailure(c) || s.reread(c) {
		return false
	}
	var d harness.Draw
	var next harness.Generator
	err := guarded(func() error {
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
		until := s.end()
		if d.At > now {
			until = min(until, d.At)
		}
		s.wait(ctx, min(until, s.nextGiveUp(), s.nextRested(now)))
	case d.At > now:
		s.wait(ctx, min(d.At, s.end(), s.nextGiveUp()))
	default:
		s.gen = next
		s.begin(d.Op)
	}
	return false
}

func (s *scheduler) context(now time.Duration) harness.GenContext {
	c := harness.GenContext{Time: now, All: make([]int, len(s.threads)), Rand: s.rand}
	for t, th := range s.threads {
		c.All[t] = th.process
		if th.op == nil && !th.worker.starting && now >= th.restUntil {
			c.Free = append(c.Free, th.process)
		}
	}
	slices.Sort(c.Free)
	return c
}

// begin writes an invocation to the journal and gives it to the thread's worker.
func (s *scheduler) begin(op harness.Op) {
	th := &s.threads[op.Process%len(s.threads)]
	op.Kind, op.Phase, op.Node = harness.Invoke, harness.Load, th.worker.node
	op, err := s.journal.Append(op)
	if err != nil {
		s.err = err
		return
	}
	s.begun = s.now()
	s.listed = s.listed || op.Page != nil
	keys := op.AllKeys()
	if len(keys) == 0 && s.o.Workload.FinalRead != nil {
		s.usedKeys[""] = true
	}
	s.mu.Lock()
	for _, key := range keys {
		s.usedKeys[key], s.latest = true, key
	}
	s.mu.Unlock()
	s.keyCount.Store(int64(len(s.usedKeys)))
	th.op, th.giveUp = &op, s.begun+s.o.OpTimeout+s.o.Grace
	s.update(th, op)
	th.worker.jobs <- op // never blocks: the worker is idle, and the channel is buffered
}

// wait returns after the next result, at the given time, or when ctx ends. It also abandons
// overdue operations.
func (s *scheduler) wait(ctx context.Context, until time.Duration) {
	timer := time.NewTimer(until - s.now())
	defer timer.Stop()
	var cancelled <-chan struct{}
	if ctx.Err() == nil { // if ctx has ended already, waiting for it would make callers spin
		cancelled = ctx.Done()
	}
	select {
	case out := <-s.results:
		s.complete(out)
	case <-timer.C:
	case <-cancelled:
	}
	for t := range s.threads {
		if th := &s.threads[t]; th.op != nil && s.now() >= th.giveUp {
			s.abandon(t)
		}
	}
	for i := len(s.slow) - 1; i >= 0; i-- {
		if r := s.slow[i]; s.now() >= r.giveUp {
			s.finishSlow(i, s.abandoned(*r.op))
		}
	}
}

// complete writes a worker's result to the journal, unless its operation was abandoned or it only
// says that a program has started.
func (s *scheduler) complete(out outcome) {
	out.worker.starting = out.starting
	if th := &s.threads[out.worker.thread]; th.worker == out.worker && th.op != nil {
		s.finish(th, s.completion(*th.op, out))
	}
	i := slices.IndexFunc(s.slow, func(r request) bool { return r.worker == out.worker })
	if i >= 0 {
		s.finishSlow(i, s.completion(*s.slow[i].op, out))
	}
}

// completion returns the line for the outcome of an operation.
func (s *scheduler) completion(op harness.Op, out outcome) harness.Op {
	if diff := history.Differences(op, out.op); len(diff) > 0 {
		out.problem = fmt.Sprintf("workload %s changed the operation it was to do: %s",
			s.o.Workload.Name, strings.Join(diff, ", "))
	} else if k := out.op.Kind; k != harness.OK && k != harness.Fail && k != harness.Info {
		out.problem = fmt.Sprintf("workload %s completed an operation with kind %q",
			s.o.Workload.Name, k)
	}
	if out.problem != "" { // the workload has a bug, so the outcome is unknown
		s.problem("%s", out.problem)
		out.op = op
		out.op.Kind, out.op.Error = harness.Info, out.problem
	}
	out.op.Phase = harness.Load
	return out.op
}

// abandon gives up an operation whose client does not return, and gives the thread a new worker.
// The old worker ends when its call returns.
func (s *scheduler) abandon(t int) {
	th := &s.threads[t]
	th.worker.dismiss()
	th.worker = s.hire(th.worker.ctx, t)
	s.finish(th, s.abandoned(*th.op))
}

func (s *scheduler) abandoned(op harness.Op) harness.Op {
	op.Kind = harness.Info
	op.Error = fmt.Sprintf("the client did not return within %v of its deadline", s.o.Grace)
	return op
}

func (s *scheduler) finish(th *thread, op harness.Op) {
	op = s.record(*th.op, op)
	s.rest(th, op)
	s.advance(th, op)
}

// record writes the completion of an invocation to the journal, and returns its line.
func (s *scheduler) record(invocation, op harness.Op) harness.Op {
	op, err := s.journal.Append(op)
	if err != nil && s.err == nil {
		s.err = err
	}
	s.noteTimeout(invocation, op)
	s.board.completed(op.Kind)
	s.restarts.observe(op)
	s.sampleWrite(op)
	if s.o.Workload.Rereads {
		s.rereads.note(op)
	}
	return op
}

// advance frees a thread, and tells the generator how its operation has ended.
func (s *scheduler) advance(th *thread, op harness.Op) {
	th.op = nil
	if op.Kind == harness.Info {
		th.process += len(s.threads)
	}
	s.update(th, op)
	th.rereading = false
}

func (s *scheduler) update(th *thread, op harness.Op) {
	if th.rereading {
		return
	}
	err := guarded(func() error {
		s.gen = s.gen.Update(s.context(s.now()), op)
		return nil
	})
	if err != nil && s.err == nil {
		s.err = fmt.Errorf("update generator: %w", err)
	}
}

// inFlight yields the requests that have not ended.
func (s *scheduler) inFlight(yield func(*request) bool) {
	for t := range s.threads {
		if th := &s.threads[t]; th.op != nil && !yield(&th.request) {
			return
		}
	}
	for i := range s.slow {
		if !yield(&s.slow[i]) {
			return
		}
	}
}

func (s *scheduler) busy() bool {
	for range s.inFlight {
		return true
	}
	return false
}

// nextGiveUp returns when the next operation becomes overdue, or a distant time if none is in
// flight.
func (s *scheduler) nextGiveUp() time.Duration {
	next := s.now() + time.Hour
	for r := range s.inFlight {
		next = min(next, r.giveUp)
	}
	return next
}

// nextRested returns when the next thread ends its rest, or a distant time if none rests.
func (s *scheduler) nextRested(now time.Duration) time.Duration {
	next := now + time.Hour
	for _, th := range s.threads {
		if th.restUntil > now {
			next = min(next, th.restUntil)
		}
	}
	return next
}

// join waits, up to a limit, for clients that did not return in time.
func (s *scheduler) join() {
	joined := make(chan struct{})
	var w sync.WaitGroup
	w.Go(func() {
		s.workers.Wait()
		close(joined)
	})
	timer := time.NewTimer(s.o.StopLimit)
	defer timer.Stop()
	select {
	case <-joined:
	case <-timer.C:
		s.problem("a client has not returned %v after the load", s.o.StopLimit)
	}
}
