package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/doubt"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/panics"
)

// A loadPhase is a run under its load and its faults.
type loadPhase struct {
	*runState
	loadSummary
	pendingFaults  atomic.Int32 // faults that have begun, but have not been active for long enough
	reachedPoints  sync.Map     // by fault id: the *harness.Point at which the fault held a thread
	crashed        atomic.Bool  // a crash has made the run invalid
	latestKey      string       // key of the latest operation; guarded by mu
	sampler        copySampler
	rereads        rereadState
	hasSkippedRest bool // a check of redundancy has not needed its remaining faults

	faultsOver chan struct{} // closed when active faults must be healed, and no further one may begin
	endFaults  func()        // closes faultsOver; may be called again
}

// A loadSummary is what the end of a run needs to know of its load. Only one goroutine writes it.
type loadSummary struct {
	keys             []string               // the keys that clients used, sorted; see keys.go
	hadScans         bool                   // the load had scans
	lastReadTimedOut map[harness.NodeID]int // 1 if the last read through the node has timed out
	overload         overloadPeriods
}

// runLoadPhase runs the load, and meanwhile checks the history and restarts crashed nodes.
func runLoadPhase(ctx context.Context, shared *runState) (loadSummary, error) {
	r := &loadPhase{runState: shared, faultsOver: make(chan struct{})}
	r.endFaults = sync.OnceFunc(func() { close(r.faultsOver) })
	r.lastReadTimedOut = make(map[harness.NodeID]int)
	if err := r.chooseEpisodeNodes(ctx); err != nil {
		return r.loadSummary, err
	}

	r.resetEpoch()
	if r.opts.Script != nil {
		return r.runScript(ctx)
	}

	stopChecking := r.startPreviewChecks(ctx)
	stopSupervising := r.startCrashRestarter(ctx)
	stopWatching := r.endLoadOnLowResources(ctx)
	var err error
	if r.checksRedundancy() {
		r.runRedundancyCheck(ctx)
	} else {
		err = r.runClientsAndFaults(ctx)
	}
	stopWatching()
	stopSupervising()
	stopChecking()

	// This changes the plan, so it must follow the end of all goroutines that read the plan.
	err = errors.Join(err, r.recordActualSchedule(ctx))
	if err == nil && ctx.Err() != nil {
		err = fmt.Errorf("load was interrupted: %w", context.Cause(ctx))
	}
	return r.loadSummary, err
}

// runClientsAndFaults runs clients and faults. If it returns nil, every operation has a completion
// in the journal, and every fault was healed.
func (r *loadPhase) runClientsAndFaults(ctx context.Context) error {
	var gen harness.Generator
	if err := panics.Catch(func() error {
		gen = r.opts.generator()(r.workloadSetup())
		return nil
	}); err != nil {
		return fmt.Errorf("make generator: %w", err)
	}

	s := &scheduler{
		loadPhase:      r,
		gen:            gen,
		rand:           RandomStream(r.opts.Seed, "generator"),
		results:        make(chan workerResult),
		lastInvocation: -1,
		homeNodes:      r.initialClientNodes(),
		roster:         r.rosterIfMembersChange(),
	}

	for t := range s.opts.Concurrency {
		s.threads = append(s.threads, clientThread{
			process: t, worker: s.startWorker(ctx, t),
		})
	}

	s.awaitClientsStarted()
	if _, slow := gen.(io.Closer); slow || r.clientStartTimeout() > 0 {
		r.resetEpoch() // starting a user's program is not part of the load
	}

	stopMeasuring := r.measureOverload(ctx)
	defer func() { r.overload = stopMeasuring() }()
	defer r.endLoadOnTotalOutage(ctx)()

	r.progress.enterPhase(harness.Load, r.opts.Time, "load began")
	stopFollowing := r.endLoadOnRequest(ctx)
	stopSampling := r.startCopySampling(ctx)
	var faults sync.WaitGroup
	if r.opts.Episode != nil {
		s.runEpisode(ctx)
	} else {
		for i, f := range r.recording.Plan.Schedule {
			faults.Go(func() { r.runFault(ctx, i, f, r.faultsOver) })
		}
		s.runOperations(ctx)
	}

	err := s.finishOperations(ctx)
	stopFollowing()
	r.endFaults()
	faults.Wait()
	stopSampling()
	s.awaitWorkers()
	r.keys = s.usedKeys.list()
	if err == nil && ctx.Err() == nil {
		clients := r.newDirectClients(ctx, s.unusedProcess())
		r.readBeforeRepair(clients)
		clients.close()
	}

	if c, ok := gen.(io.Closer); ok { // a user's generator program reports its failure here
		if err := panics.Catch(c.Close); err != nil {
			r.recordProblem(doubt.Other, "%v", err)
		}
	}
	return err
}

func (r *runState) checksRedundancy() bool {
	return r.opts.Episode != nil && r.opts.Episode.ChecksRedundancy()
}

// hasLoadEnded reports whether the load has ended early, or must do so.
func (r *loadPhase) hasLoadEnded(ctx context.Context) bool {
	return ctx.Err() != nil || r.recoveries.shouldEndLoad() || r.recoveries.loadEndedAt.Load() != nil
}

// endLoadOnRequest ends the load if the caller of the run asks for that before stop is called, see
// package interrupt. A simulation cannot wait for anything outside of its virtual time.
func (r *loadPhase) endLoadOnRequest(ctx context.Context) (stop func() bool) {
	load := ctx
	if !harness.Simulated(r.recording.Plan.Backend) {
		load = interrupt.BeginLoad(ctx)
	}

	return context.AfterFunc(load, func() {
		if ctx.Err() == nil { // or else the whole run is being stopped
			r.endLoadEarly(doubt.LoadEndedEarly, context.Cause(load).Error())
		}
	})
}

// endLoadEarly heals the active faults and skips the others. The rest of the run goes on as usual.
func (r *loadPhase) endLoadEarly(kind harness.DoubtKind, cause string) {
	now := r.now()
	if !r.recoveries.loadEndedAt.CompareAndSwap(nil, &now) {
		return
	}

	delay, _ := r.recoveries.scheduleDelay()
	length := now.Round(time.Second).String()
	if planned := (r.opts.Time + delay).Round(time.Second); planned > now.Round(time.Second) {
		length += " of " + planned.String()
	}

	reason := fmt.Sprintf("the load ended after %s, because %s", length, cause)
	r.progress.addNote(reason)
	r.recordProblem(kind, "%s", reason)
	r.endFaults()
}

func (r *loadPhase) workloadSetup() harness.Setup {
	s := harness.Setup{
		Nodes: r.initialClientNodes(), Concurrency: r.opts.Concurrency,
		Time: r.opts.Time, Rate: r.opts.Rate, Seed: RandomStream(r.opts.Seed, "setup").Uint64(),
	}
	if r.opts.Episode != nil {
		s.Rounds = r.opts.Episode.Rounds()
	}
	return s
}

// noteLastReadTimeout records whether the latest read of the load through a node has timed out.
// done is the completion of op.
func (s *scheduler) noteLastReadTimeout(op, done harness.Op) {
	switch {
	case op.Changes():
	case nodestate.TimedOut(done, done.Time-op.Time):
		// Count at most one timeout, because earlier timeouts may all have been of the same key.
		s.lastReadTimedOut[op.Node] = 1
	default:
		s.lastReadTimedOut[op.Node] = 0
	}
}
