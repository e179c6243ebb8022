package runner

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"cartwheel/harness"
)

// ErrStalled reports that a run was aborted because it made no progress, or because it exceeded the
// sum of its time limits.
var ErrStalled = errors.New("stalled")

// stacksMax limits the size of the saved stack traces of a stalled run.
const stacksMax = 16 << 20

// createLimit is how long a cluster may take to create its machines, beyond the store's time to
// start. That depends on the host and on images to pull, and not on the store.
const createLimit = 15 * time.Minute

// A watchedRun is a run with a watchdog, which detects a stall in any phase.
type watchedRun struct{ *run }

// watched runs play, and ends it when it stalls. Each step of a run has a time limit, but code that
// ignores its context can exceed that limit. In that case watched saves the stacks of all
// goroutines, cancels the run and returns [ErrStalled]. If play still does not return, watched
// stops the cluster itself.
func (r watchedRun) watched(ctx context.Context) error {
	if r.o.StallAfter == 0 {
		return r.play(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var playing sync.WaitGroup // waited for through done, unless play never returns
	done := make(chan error, 1)
	playing.Go(func() { done <- r.play(ctx) })
	stalled := r.watch(done)
	if stalled == nil {
		return <-done
	}
	r.problem("%v", stalled)
	r.saveStacks()
	cancel(stalled)
	if err, ended := within(r.o.FaultLimit+2*r.o.StopLimit, done); ended {
		if errors.Is(err, ErrStalled) {
			return err // the run was interrupted because of the stall
		}
		return errors.Join(stalled, err)
	}
	stopped := make(chan error, 1)
	playing.Go(func() { stopped <- errors.Join(r.journal.Close(), r.stop(ctx, true)) })
	err, ended := within(2*r.o.StopLimit, stopped)
	if !ended {
		err = errors.New("the cluster was not stopped: 'cartwheel clean' removes it")
	}
	return errors.Join(stalled, err)
}

// within waits for a result up to a limit.
func within(limit time.Duration, done <-chan error) (err error, ended bool) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case err := <-done:
		return err, true
	case <-timer.C:
		return nil, false
	}
}

// watch returns why the run has stalled, or nil when it has ended. In the second case the run's
// result is left in done for the caller.
func (r watchedRun) watch(done chan error) error {
	const looks = 20 // checks per StallAfter
	tick := time.NewTicker(max(r.o.StallAfter/looks, time.Millisecond))
	defer tick.Stop()
	began := time.Now()
	lines, phase, since := 0, Starting, began
	creating := true
	var steps int64
	for {
		select {
		case err := <-done:
			done <- err
			return nil
		case <-tick.C:
		}
		now, n, p := time.Now(), r.journal.Len(), r.board.snapshot().Phase
		if n != lines || p != phase {
			lines, phase, since = n, p, now
		}
		if read := r.parsed.steps.Load(); phase == harness.Final && read != steps {
			steps, since = read, now
		}
		slack := r.monitorTime() + r.evictions.Load().extraTime() + r.o.StallAfter
		if creating && r.created.Load() {
			creating, began, since = false, now, now
		} else if creating {
			slack += createLimit
		}
		if phase != Starting || r.startingSince(r.now()) {
			slack += r.clientStartLimit()
		}
		if silent := now.Sub(since); silent > r.silence(phase)+slack {
			return fmt.Errorf("%w: nothing was recorded for %v in the phase %q, after %d lines",
				ErrStalled, silent.Round(time.Second), phase, lines)
		}
		if took := now.Sub(began); took > r.most()+slack {
			return fmt.Errorf("%w: the run has not ended after %v, in the phase %q", ErrStalled,
				took.Round(time.Second), phase)
		}
	}
}

// silence returns how long a phase may record nothing, according to the limits of its steps.
func (r watchedRun) silence(p harness.Phase) time.Duration {
	switch p {
	case Starting:
		return 2*r.o.StartLimit + fillFor // once for starting, and once for readiness
	case harness.Load: // at its end, faults are healed and clients are waited for
		return max(r.o.OpTimeout+r.o.Grace+r.o.FaultLimit+r.o.StopLimit, r.between()) +
			time.Duration(min(1, len(r.restarts.all)))*r.o.StartLimit
	case harness.Settle:
		return r.o.SettleLimit
	}
	// The final phase may be silent between two responses, and while the cluster stops.
	return max(auditOps*r.o.OpTimeout+time.Second, 2*r.o.StopLimit, r.o.ConvergeLimit)
}

// between returns a generous bound on the gap between two operations, at the configured rate.
func (r watchedRun) between() time.Duration {
	if r.o.Rate == 0 {
		return 0
	}
	return min(r.o.Time, time.Duration(10/r.o.Rate*float64(time.Second)))
}

// most returns how long the whole run may take, according to its limits.
func (r watchedRun) most() time.Duration {
	o := r.o
	// A restart may wait for other faults to be healed, and then for its nodes.
	o.Time += time.Duration(len(r.restarts.all)) *
		(o.Time + o.FaultLimit + o.StartLimit + o.ConvergeLimit)
	audits := time.Duration(len(r.nodes)) * auditOps * o.OpTimeout
	return 2*o.StartLimit + o.Time + 2*o.Overtime + o.OpTimeout + o.Grace + o.FaultLimit +
		o.SettleLimit + r.finalLimit() + o.EqualLimit + r.earlierLimit() +
		audits + 3*o.StopLimit
}

// saveStacks saves the stacks of all goroutines of the harness.
func (r watchedRun) saveStacks() {
	if r.rec.Dir == "" {
		return
	}
	stacks := make([]byte, stacksMax)
	stacks = stacks[:runtime.Stack(stacks, true)]
	if err := saveFile(filepath.Join(r.rec.Dir, stacksFile), stacks); err != nil {
		r.o.Logger.Warn("goroutines were not kept", "err", err)
	}
}
