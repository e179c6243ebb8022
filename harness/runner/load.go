package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"cartwheel/harness"
)

// A loadingRun is a run under its load and its faults.
type loadingRun struct {
	*run
	loadSummary
	pending atomic.Int32 // faults that have begun, but have not been active for long enough
	reached sync.Map     // by fault id: the *harness.Point at which the fault held a thread
	crashed atomic.Bool  // a crash has made the run invalid
	latest  string       // key of the latest operation; guarded by mu
	sampler sampler
	rereads rereads
}

// A loadSummary is what the end of a run needs to know of its load. Only one goroutine writes it.
type loadSummary struct {
	keys         []string               // the keys that clients used, sorted
	listed       bool                   // the load had scans
	readTimeouts map[harness.NodeID]int // 1 if the last read through the node has timed out
	overload     overload
}

// applyLoad runs the load, and meanwhile checks the history and restarts crashed nodes.
func applyLoad(ctx context.Context, shared *run) (loadSummary, error) {
	r := &loadingRun{run: shared}
	r.readTimeouts = make(map[harness.NodeID]int)
	r.begin()
	stopChecking := r.preview(ctx)
	stopSupervising := r.supervise(ctx)
	stopWatching := r.watchResources(ctx)
	err := r.load(ctx)
	stopWatching()
	stopSupervising()
	stopChecking()
	if err == nil && ctx.Err() != nil {
		err = fmt.Errorf("load was interrupted: %w", context.Cause(ctx))
	}
	return r.loadSummary, err
}

// load runs clients and faults. If it returns nil, every operation has a completion in the
// journal, and every fault was healed.
func (r *loadingRun) load(ctx context.Context) error {
	var gen harness.Generator
	if err := guarded(func() error {
		gen = r.o.Workload.Generator(r.setup())
		return nil
	}); err != nil {
		return fmt.Errorf("make generator: %w", err)
	}
	s := &scheduler{
		loadingRun: r,
		gen:        gen,
		rand:       Stream(r.o.Seed, "generator"),
		results:    make(chan outcome),
		usedKeys:   make(map[string]bool),
		begun:      -1,
		homes:      r.clientNodes(),
		roster:     r.roster(),
	}
	for t := range s.o.Concurrency {
		s.threads = append(s.threads, thread{process: t, request: request{worker: s.hire(ctx, t)}})
	}
	s.awaitStarted()
	if _, slow := gen.(io.Closer); slow || r.clientStartLimit() > 0 {
		r.begin() // starting a user's program is not part of the load
	}
	stopMeasuring := r.measureOverload(ctx)
	defer func() { r.overload = stopMeasuring() }()
	defer r.watchOutage(ctx)()
	r.board.enter(harness.Load, r.o.Time, "load began")
	over := make(chan struct{})
	stopSampling := r.startSampling(ctx)
	var faults sync.WaitGroup
	for i, f := range r.rec.Plan.Schedule {
		faults.Go(func() { r.fault(ctx, i, f, over) })
	}
	err := s.serve(ctx)
	close(over)
	faults.Wait()
	stopSampling()
	s.join()
	r.keys = slices.AppendSeq(make([]string, 0, len(s.usedKeys)), maps.Keys(s.usedKeys))
	slices.Sort(r.keys)
	err = errors.Join(err, r.amendSchedule())
	if c, ok := gen.(io.Closer); ok { // a user's generator program reports its failure here
		if err := guarded(c.Close); err != nil {
			r.problem("%v", err)
		}
	}
	return err
}

func (r *loadingRun) setup() harness.Setup {
	return harness.Setup{
		Nodes: r.clientNodes(), Concurrency: r.o.Concurrency,
		Time: r.o.Time, Rate: r.o.Rate, Seed: Stream(r.o.Seed, "setup").Uint64(),
	}
}
