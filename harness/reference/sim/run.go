package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/reference/sim/bubble"
	"cartwheel/harness/reference/sim/fate"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/harness/runner"
	"cartwheel/internal/ctxtime"
	"cartwheel/store"
)

// A Recording is the result of a simulated run.
type Recording struct {
	*runner.Recording
	Tally wire.Tally // checksum of all packets; equal for identical runs
}

// Run executes a run on the cluster that fresh returns. It uses a new synctest bubble, so virtual
// time passes as fast as possible. Nothing in o that blocks or draws random numbers may be shared
// with another run. That includes the target, whose clients must generate write IDs with
// [WriteIDSource]. The history then depends only on the seed and the options, not on the machine.
//
// The recording is nil only if the run never started. Check it afterwards, by passing it and o to
// runner.Conclude. If the run has a folder, its trace is saved there. Canceling ctx ends the run
// within a virtual second. If the store hangs without waiting for virtual time, Run hangs too, so
// supervise it from another process.
func Run(ctx context.Context, fresh func() (*Cluster, error), o runner.Options) (*Recording, error) {
	var rec *Recording
	var runErr error
	err := bubble.Run(func() {
		cluster, err := fresh()
		if err != nil {
			runErr = err
			return
		}

		if o.Cluster = cluster; cluster.opts.Extend != nil {
			o.Cluster = cluster.opts.Extend(cluster)
		}
		if o.Dir != "" { // a run that is saved gets a trace for its report
			cluster.Record()
		}
		inner, stop := ctxtime.Follow(context.Background(), ctx, time.Second)
		defer stop()

		var r *runner.Recording
		if r, runErr = runner.Record(inner, o); r != nil {
			rec = &Recording{Recording: r, Tally: cluster.Tally()}
			if o.Dir != "" {
				if lines := cluster.Trace(r.Epoch); lines != nil {
					r.Attach = newTraceSaver(r.Dir, lines)
				}
			}
		}
		if o.Script != nil {
			time.Sleep(scriptTimerHorizon)
		}
	})

	if err = errors.Join(err, runErr); err != nil {
		return rec, fmt.Errorf("simulate seed %d: %w", o.Seed, err)
	}
	return rec, nil
}

// scriptTimerHorizon is how long virtual time goes on after a scripted run, so that the deadlines of
// the script's contexts pass. The process would end if a test's cleanup, which runs outside the
// bubble, canceled such a context while its timer is pending.
const scriptTimerHorizon = 24 * time.Hour

// newTraceSaver returns a function that saves the trace in a run's folder. It runs after the check,
// so that the trace can be shortened around the anomaly.
func newTraceSaver(dir string, lines []trace.Line) func(harness.Result, []harness.Op) error {
	return func(res harness.Result, h []harness.Op) error {
		focus, _ := trace.FocusOf(res, h, lines)
		return trace.Write(dir, trace.Shorten(lines, focus, trace.LinesMax))
	}
}

// WriteIDSource returns the random source from which a run's clients generate write IDs.
func WriteIDSource(seed uint64) store.Rand {
	base := fate.Hash(seed, 'n')
	return func(names ...uint64) uint64 { return fate.Hash(base, fate.Hash(names...)) }
}
