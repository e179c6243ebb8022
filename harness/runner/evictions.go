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
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/panics"
)

// evictionPollEvery is the interval between checks for an evicted pod, and for its return.
const evictionPollEvery = 250 * time.Millisecond

// An evictionWatch records each pod that is evicted or deleted from outside the run as a kill. All
// checkers then allow what a kill allows.
type evictionWatch struct {
	*runState
	count    atomic.Int32 // of recorded evictions
	underway atomic.Int32 // evictions whose nodes do not serve yet
	cancel   func()
	watching sync.WaitGroup
}

// watchEvictions begins to record evictions. It does nothing if no process is polled.
func (r *runState) watchEvictions(ctx context.Context) {
	m := r.monitor.Load()
	if m == nil || m.Process == nil {
		return
	}
	w := &evictionWatch{runState: r}
	ctx, w.cancel = context.WithCancel(ctx)
	for _, n := range r.nodes {
		w.watching.Go(func() { w.recordNodeEvictions(ctx, m, n) })
	}
	r.evictions.Store(w)
}

// awaitEvictedNodes waits until the evicted nodes serve again, or have used up their time to start.
func (w *evictionWatch) awaitEvictedNodes(ctx context.Context) {
	for w != nil && w.underway.Load() > 0 && ctxtime.Sleep(ctx, evictionPollEvery) {
	}
}

// extraTime returns how much longer the run may take because of evictions.
func (w *evictionWatch) extraTime() time.Duration {
	if w == nil {
		return 0
	}
	return time.Duration(w.count.Load()) * w.opts.StartLimit
}

// close ends the watch. An eviction that is still under way is recorded as not healed.
func (w *evictionWatch) close() {
	if w != nil {
		w.cancel()
		w.watching.Wait()
	}
}

func (w *evictionWatch) recordNodeEvictions(ctx context.Context, m *monitor.Monitor, n harness.NodeID) {
	for next := 0; ctxtime.Sleep(ctx, evictionPollEvery); {
		all := m.Evictions(n)
		if next == len(all) || w.progress.snapshot().Phase == Starting {
			continue // the clock of the history starts with the load
		}
		epoch := *w.epoch.Load()
		after, seen := all[next].After.Sub(epoch), all[next].Seen.Sub(epoch)
		if !w.isCoveredByFault(n, after, seen) {
			w.recordAndAwaitRecovery(ctx, n, max(1, after), func() bool {
				all := m.Evictions(n) // the new pod may be evicted, too
				return all[len(all)-1].Replaced
			})
		}
		next++
	}
}

// isCoveredByFault reports whether a recorded fault was keeping a node down between two times.
func (w *evictionWatch) isCoveredByFault(n harness.NodeID, from, to time.Duration) bool {
	return slices.ContainsFunc(timeline.Attempts(w.faultLines.all()), func(f timeline.Window) bool {
		return f.Fault.Does(harness.KillsNodes) && slices.Contains(f.Fault.Nodes, n) &&
			f.Begun <= to && from <= f.Healed
	})
}

// recordAndAwaitRecovery writes an eviction into the history, and waits until its node serves
// again.
func (w *evictionWatch) recordAndAwaitRecovery(
	ctx context.Context, n harness.NodeID, began time.Duration, replaced func() bool,
) {
	for _, counter := range []*atomic.Int32{&w.underway, &w.recoveries.activeFaults, &w.recoveries.underway} {
		counter.Add(1)
		defer counter.Add(-1)
	}
	f := harness.Fault{
		ID: fmt.Sprint("e", w.count.Add(1)), Kind: "kill", Name: crash.EvictionFaultName,
		Nodes: []harness.NodeID{n}, Start: began, Stop: began,
	}
	e := harness.Evidence{Injected: began, Probes: []harness.Probe{
		{When: "during", What: string(n) + " has its pod", Time: w.now()},
	}}
	// The lines have no phase, because an eviction may come in any phase.
	appendLine := func(action string, kind harness.Kind, e *harness.Evidence) {
		op := harness.Op{
			Process: harness.NemesisProcess, Kind: kind, F: f.Kind, Action: action, Fault: &f,
			Evidence: e,
		}
		if kind == harness.Info {
			op.Error = e.Problems[0]
		}
		w.appendNemesisLine(op)
	}
	appendLine(timeline.Inject, harness.Invoke, nil)
	appendLine(timeline.Inject, harness.OK, new(e))
	w.progress.addNote("the pod of " + string(n) + " was evicted or deleted from outside the run")

	ctx, cancel := context.WithTimeout(ctx, w.opts.StartLimit)
	defer cancel()
	for !replaced() && ctxtime.Sleep(ctx, evictionPollEvery) {
	}
	appendLine(timeline.Heal, harness.Invoke, nil)
	for ctx.Err() == nil && !w.isServing(ctx, n) {
		ctxtime.Sleep(ctx, evictionPollEvery)
	}
	// If a new process has had its time to start, the checkers decide whether it has recovered.
	if !replaced() || errors.Is(ctx.Err(), context.Canceled) {
		e.Problems = []string{"the pod of " + string(n) + " was evicted or deleted from outside " +
			"the run, and did not return in time"}
		w.recordProblem(doubt.NotServing, "%s", e.Problems[0])
		appendLine(timeline.Heal, harness.Info, &e)
		return
	}
	e.Healed = w.now()
	appendLine(timeline.Heal, harness.OK, &e)
}

func (w *evictionWatch) isServing(ctx context.Context, n harness.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, w.opts.ReadyLimit)
	defer cancel()
	return panics.Catch(func() error { return w.opts.Target.Ready(ctx, w.opts.Cluster, n) }) == nil
}
