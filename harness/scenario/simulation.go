package scenario

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/gotest"
)

// A simulation is stuck if its clock has not advanced in so many checks. They are counted, so that
// a process that was suspended is not taken for stuck.
const (
	clockCheckInterval = 500 * time.Millisecond
	clockChecksMax     = 20
)

// Run is [launch.Run] for a run with a script. It also ends a simulation whose script waits for
// something outside it. That stops virtual time, and with it every limit within the simulation.
// Such a run is left behind, which is harmless because its faults are simulated too.
func Run(ctx context.Context, j launch.Job) (harness.Result, error) {
	if !launch.Simulated(j.Cluster) {
		gotest.DisableCache() // the store may change without any change to the module
		return launch.Run(ctx, j)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var clock virtualClock
	j.Script = clock.observe(j.Script)
	var res harness.Result
	done := make(chan error, 1)
	var simulation sync.WaitGroup
	simulation.Go(func() {
		var err error
		res, err = launch.Run(ctx, j)
		done <- err
	})

	check := time.NewTicker(clockCheckInterval)
	defer check.Stop()
	for {
		select {
		case err := <-done:
			simulation.Wait()
			return res, clock.explainLeak(res, err)
		case <-check.C:
		}

		if checks := clock.checksWithoutAdvance(); checks >= clockChecksMax || checks > 1 && ctx.Err() != nil {
			err := fmt.Errorf("%w: it has stopped virtual time at %s: in a simulation, a script cannot wait "+
				"for a mutex, for real input, or for a channel or a context from outside the script",
				script.ErrMistake, cmp.Or(clock.firstGoroutine().scriptLine(), unknownLine))
			return harness.Result{
				Verdict: harness.Unknown, Reasons: []string{err.Error()}, Plan: harness.Plan{Repeat: j.Repeat},
			}, err
		}
	}
}

// A virtualClock shows from outside a simulation whether its time advances while its script runs.
type virtualClock struct {
	bubble       atomic.Pointer[string] // nil until the script begins
	isScriptOver atomic.Bool
	checks       atomic.Int64 // since the time last advanced
}

func (c *virtualClock) observe(run runner.Script) runner.Script {
	return func(d *runner.Driver) ([]string, error) {
		c.bubble.Store(new(currentGoroutine().bubble))
		defer c.isScriptOver.Store(true)

		ctx, stop := context.WithCancel(context.Background())
		var ticking sync.WaitGroup
		ticking.Go(func() {
			for ctxtime.Sleep(ctx, PollInterval) {
				c.checks.Store(0)
			}
		})
		defer ticking.Wait()
		defer stop()

		return run(d)
	}
}

// checksWithoutAdvance counts a check, and returns how many in a row have found the script at the
// same time. After the script, a check counts only if one of its goroutines stops the time.
func (c *virtualClock) checksWithoutAdvance() int64 {
	if c.bubble.Load() == nil || c.isScriptOver.Load() && c.firstGoroutine().letsTimePass {
		c.checks.Store(0)
		return 0
	}
	return c.checks.Add(1)
}

// firstGoroutine returns the first of [usersGoroutinesIn], or else one without a line.
func (c *virtualClock) firstGoroutine() goroutine {
	if bubble := c.bubble.Load(); bubble != nil {
		if all := usersGoroutinesIn(*bubble); len(all) > 0 {
			return all[0]
		}
	}
	return goroutine{letsTimePass: true}
}

// explainLeak replaces the error of a simulation in which a goroutine of the script remains. That
// error has the stacks of all goroutines.
func (c *virtualClock) explainLeak(res harness.Result, err error) error {
	if err == nil {
		return nil
	}

	switch line := c.firstGoroutine().scriptLine(); {
	case line == "":
		return err
	case res.Verdict == harness.Valid:
		return fmt.Errorf("%w: it has returned without waiting for its goroutine at %s", script.ErrMistake, line)
	}
	return nil // the verdict says why the script was left behind
}
