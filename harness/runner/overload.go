package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/ctxtime"
)

const (
	overloadSampleEvery = 100 * time.Millisecond // sampling interval
	overloadSamples     = 10                     // samples per average
	// The machine counts as overloaded if the harness's timers fire this late (lag), or if there
	// are this many runnable threads per core (queue).
	timerLagBusy, timerLagSevere = 50 * time.Millisecond, 500 * time.Millisecond
	queueBusy, queueSevere       = 2, 8
	// If the CPUs were idle for at least this share of the time, a long run queue was only a burst
	// in which no thread waited for long. The queue then does not count as severe.
	burstIdleShareMin = 0.1
)

// An overloadPeriods lists the times in which this machine was short of CPU.
type overloadPeriods []uptime.OverloadPeriod

// measureOverload samples the machine's load until stop is called. stop may be called twice.
// measureOverload does nothing in virtual time.
func (r *runState) measureOverload(ctx context.Context) (stop func() overloadPeriods) {
	if r.opts.StallAfter == 0 || r.opts.Recovery != Observed || monitor.IsTimeVirtual() {
		return func() overloadPeriods { return nil }
	}

	ctx, cancel := context.WithCancel(ctx)
	var all overloadPeriods
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for ctx.Err() == nil {
			before := monitor.MeasureMachine()
			from, queue, lag := r.now(), 0, time.Duration(0)
			for range overloadSamples {
				began := time.Now()
				ctxtime.Sleep(ctx, overloadSampleEvery)
				queue, lag = queue+countRunnableThreads(), max(lag, time.Since(began)-overloadSampleEvery)
			}
			queue /= overloadSamples * max(1, before.Cores)
			if idle, _ := monitor.MeasureMachine().IdleSince(before); idle >= burstIdleShareMin {
				queue = min(queue, queueBusy)
			}
			r.nearOverload.Store(lag >= timerLagSevere/2 || queue >= queueSevere/2)
			if lag >= timerLagBusy || queue >= queueBusy {
				all.add(uptime.OverloadPeriod{
					From: from, To: r.now(), Severe: lag >= timerLagSevere || queue >= queueSevere,
				})
			}
		}
	})

	return func() overloadPeriods {
		cancel()
		sampling.Wait()
		return all
	}
}

func (all overloadPeriods) severeDuration() (sum time.Duration) {
	for _, o := range all {
		if o.Severe {
			sum += o.To - o.From
		}
	}
	return sum
}

func (all *overloadPeriods) add(o uptime.OverloadPeriod) {
	if n := len(*all) - 1; n >= 0 && (*all)[n].Severe == o.Severe && o.From-(*all)[n].To < overloadSampleEvery {
		(*all)[n].To = o.To
		return
	}
	*all = append(*all, o)
}

// toJSON returns the list for the history, or nil if it is empty.
func (all overloadPeriods) toJSON() json.RawMessage {
	if len(all) == 0 {
		return nil
	}
	data, _ := json.Marshal(all) // numbers always marshal
	return data
}

// countRunnableThreads returns the number of runnable threads on Linux, see proc_loadavg(5).
// Elsewhere it returns 0, and only the harness's own lag counts.
func countRunnableThreads() (threads int) {
	data, _ := os.ReadFile("/proc/loadavg")
	var average float64
	_, _ = fmt.Sscanf(string(data), "%f %f %f %d/", &average, &average, &average, &threads)
	return threads
}
