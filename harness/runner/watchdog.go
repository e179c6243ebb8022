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
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/runner/final"
	"cartwheel/nemesis"
)

// ErrStalled reports that a run was aborted because it made no progress, or because it exceeded the
// sum of its time limits.
var ErrStalled = errors.New("stalled")

// stackDumpBytesMax limits the size of the saved stack traces of a stalled run.
const stackDumpBytesMax = 16 << 20

// machineCreationTimeout is how long a cluster may take to create its machines, beyond the store's
// time to start. That depends on the host and on images to pull, and not on the store.
const machineCreationTimeout = 15 * time.Minute

// A watchdog is a run with a watchdog, which detects a stall in any phase.
type watchdog struct{ *runState }

// runPhasesUntilStall calls runPhases, and ends it when it stalls. Each step of a run has a time
// limit, but code that ignores its context can exceed that limit. In that case runPhasesUntilStall
// saves the stacks of all goroutines, cancels the run and returns [ErrStalled]. If runPhases still
// does not return, runPhasesUntilStall stops the cluster itself.
func (r watchdog) runPhasesUntilStall(ctx context.Context) error {
	if r.opts.StallAfter == 0 {
		return r.runPhases(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	var running sync.WaitGroup // waited for through done, unless runPhases never returns
	done := make(chan error, 1)
	running.Go(func() { done <- r.runPhases(ctx) })
	stallErr := r.awaitEndOrStall(done)
	if stallErr == nil {
		return <-done
	}

	r.recordProblem(doubt.Other, "%v", stallErr)
	r.saveStacks()
	cancel(stallErr)
	if err, ended := awaitWithTimeout(r.opts.FaultLimit+2*r.opts.StopLimit, done); ended {
		if errors.Is(err, ErrStalled) {
			return err // the run was interrupted because of the stall
		}
		return errors.Join(stallErr, err)
	}

	stopped := make(chan error, 1)
	running.Go(func() { stopped <- errors.Join(r.journal.Close(), r.saveLogsAndStop(ctx, true)) })
	err, ended := awaitWithTimeout(2*r.opts.StopLimit, stopped)
	if !ended {
		err = errors.New("the cluster was not stopped: 'cartwheel clean' removes it")
	}
	return errors.Join(stallErr, err)
}

// awaitWithTimeout waits for a result up to a limit.
func awaitWithTimeout(limit time.Duration, done <-chan error) (err error, ended bool) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case err := <-done:
		return err, true
	case <-timer.C:
		return nil, false
	}
}

// awaitEndOrStall returns why the run has stalled, or nil when it has ended. In the second case the
// run's result is left in done for the caller.
func (r watchdog) awaitEndOrStall(done chan error) error {
	const looks = 20 // checks per StallAfter
	tick := time.NewTicker(max(r.opts.StallAfter/looks, time.Millisecond))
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

		now, n, p := time.Now(), r.journal.Len(), r.progress.snapshot().Phase
		if n != lines || p != phase {
			lines, phase, since = n, p, now
		}
		if read := r.parsed.steps.Load(); phase == harness.Final && read != steps {
			steps, since = read, now
		}

		slack := r.monitorAllowance() + r.evictions.Load().extraTime() + r.opts.StallAfter
		if creating && r.clusterStarted.Load() {
			creating, began, since = false, now, now
		} else if creating {
			slack += machineCreationTimeout
		}
		if phase != Starting || r.hasClientStartingSince(r.now()) {
			slack += r.clientStartTimeout()
		}

		if silent := now.Sub(since); silent > r.stallLimit(phase)+slack {
			return fmt.Errorf("%w: nothing was recorded for %v in the phase %q, after %d lines",
				ErrStalled, silent.Round(time.Second), phase, lines)
		}
		if took := now.Sub(began); took > r.maxRunTime()+slack {
			return fmt.Errorf("%w: the run has not ended after %v, in the phase %q",
				ErrStalled, took.Round(time.Second), phase)
		}
	}
}

// stallLimit returns how long a phase may record nothing, according to the limits of its steps.
func (r watchdog) stallLimit(p harness.Phase) time.Duration {
	switch p {
	case Starting:
		return 2*r.opts.StartLimit + prefillTimeLimit // once for starting, and once for readiness
	case harness.Load: // at its end, faults are healed and clients are waited for
		return max(r.opts.OpTimeout+r.opts.Grace+r.opts.FaultLimit+r.opts.StopLimit, r.maxOperationGap()) +
			time.Duration(min(1, len(r.recoveries.all)))*r.opts.StartLimit
	case harness.Settle:
		return r.opts.SettleLimit
	}
	// The final phase may be silent between two responses, and while the cluster stops.
	return max(final.AuditTimeoutFactor*r.opts.OpTimeout+time.Second, 2*r.opts.StopLimit, r.opts.ConvergeLimit)
}

// maxOperationGap returns a generous bound on the gap between two operations, at the configured
// rate.
func (r watchdog) maxOperationGap() time.Duration {
	if r.opts.Script != nil { // it may sleep
		return r.opts.Time
	}
	if r.opts.Episode != nil { // it waits until the store has detected a fault, collected tombstones, or settled
		return 2*r.opts.Workload.Terms.TimeLimits.Notice + max(nemesis.TombstoneLifetimeMax, r.opts.SettleLimit)
	}
	if r.opts.Rate == 0 {
		return 0
	}
	return min(r.opts.Time, time.Duration(10/r.opts.Rate*float64(time.Second)))
}

// maxRunTime returns how long the whole run may take, according to its limits.
func (r watchdog) maxRunTime() time.Duration {
	o := r.opts
	// A restart may wait for other faults to be healed, and then for its nodes.
	o.Time += time.Duration(len(r.recoveries.all)) * (o.Time + o.FaultLimit + o.StartLimit + o.ConvergeLimit)
	audits := time.Duration(len(r.nodes)) * final.AuditTimeoutFactor * o.OpTimeout
	return 2*o.StartLimit + o.Time + 2*o.Overtime + o.OpTimeout + o.Grace + o.FaultLimit +
		o.SettleLimit + r.finalOptions().ReadsLimit(int(r.keyCount.Load())) + audits + 3*o.StopLimit
}

// saveStacks saves the stacks of all goroutines of the harness.
func (r watchdog) saveStacks() {
	if r.recording.Dir == "" {
		return
	}
	stacks := make([]byte, stackDumpBytesMax)
	stacks = stacks[:runtime.Stack(stacks, true)]
	if err := saveFile(filepath.Join(r.recording.Dir, stacksFile), stacks); err != nil {
		r.opts.Logger.Warn("goroutines were not kept", "err", err)
	}
}
