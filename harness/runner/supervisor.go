package runner

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/ctxtime"
)

const (
	// superviseEvery is the interval between checks for crashed nodes.
	superviseEvery = 500 * time.Millisecond
	// crashDetectionLimit is how long it may take until a crash is recognized.
	crashDetectionLimit = 2 * time.Second
	// failedStartsMax is how often in a row a node is started without serving afterwards.
	failedStartsMax = 3
	// The load ends after meanRestartsPerNodeMax restarts per node on average, because a store that
	// crashes so often lets the run test little else.
	meanRestartsPerNodeMax = 2
)

// A crashRestarter restarts the nodes that crash under the load, so that the run goes on testing.
// It acts only once a crash has made the run invalid, because a restart can excuse an exit.
type crashRestarter struct {
	*loadPhase
	killer       harness.Killer
	examined     int // how many exits and fault lines the crash checker has seen
	restarts     int // of restarts
	starting     sync.WaitGroup
	failedStarts map[harness.NodeID]*atomic.Int32 // starts since a node last served
}

// startCrashRestarter restarts crashed nodes until stop is called. Only the run's own nodes are
// restarted.
func (r *loadPhase) startCrashRestarter(ctx context.Context) (stop func()) {
	m := r.monitor.Load()
	killer, able := r.opts.Cluster.(harness.Killer)
	if r.opts.Recovery != Observed || m == nil || m.Data == nil || !able {
		return func() {}
	}

	s := &crashRestarter{loadPhase: r, killer: killer, failedStarts: map[harness.NodeID]*atomic.Int32{}}
	for _, n := range r.allClientNodes() {
		s.failedStarts[n] = new(atomic.Int32)
	}

	waiting, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctxtime.Sleep(waiting, superviseEvery) {
			s.restartCrashed(ctx)
		}
	})

	return func() {
		cancel()
		watching.Wait()
		// A node that starts may need its peers, which may crash meanwhile.
		for quiet := time.Duration(0); quiet < crashDetectionLimit; quiet += superviseEvery {
			s.restartCrashed(ctx)
			if !r.supervised.Load() || !ctxtime.Sleep(ctx, superviseEvery) {
				break
			}
			if r.recoveries.underway.Load() > 0 {
				quiet = 0
			}
		}
		s.starting.Wait()
		r.supervised.Store(false)
	}
}

// restartCrashed begins to restart the nodes that are down after a crash.
func (s *crashRestarter) restartCrashed(ctx context.Context) {
	exits, watched := s.exitsSoFar()
	if !watched || s.recoveries.givenUp.Load() || ctx.Err() != nil {
		return
	}

	faults := s.faultLines.all()
	down := slices.DeleteFunc(exits.DownNodes(), func(n harness.NodeID) bool {
		if s.isDamaged(n) || mayKeepDown(timeline.Attempts(faults), n) {
			return true
		}
		alive, err := s.killer.Alive(ctx, n) // the monitor may not have seen a restart yet
		return alive || err != nil
	})

	news := exits.Count() + len(faults)
	if len(down) > 0 && !s.supervised.Load() && news > s.examined {
		s.examined = news
		s.supervised.Store(s.announceFirstCrashes(ctx, exits, faults))
	}

	for _, n := range down {
		switch {
		case !s.supervised.Load():
		case s.failedStarts[n].Add(1) > failedStartsMax, s.restarts > 2*meanRestartsPerNodeMax*len(s.nodes):
			s.endEarly(string(n) + " keeps crashing")
		default:
			s.restart(ctx, n)
		}
	}
}

// isAnyCrashLooping reports whether one of the nodes has crashed again and again, which no fault
// excuses. A node that exits without a crash report does not count, because it may be waiting for a
// lease or a peer.
func (r *loadPhase) isAnyCrashLooping(ctx context.Context, nodes []harness.NodeID) bool {
	exits, watched := r.exitsSoFar()
	if !watched {
		return false
	}

	h := concatAndRenumber(r.faultLines.all(), exits.Lines(ctx, true))
	if crash.Checker().Check(ctx, h).Counts[crash.Crash] < failedStartsMax {
		return false
	}

	incidents, _ := crash.Incidents(h) // the checker has read them
	reports := map[harness.NodeID]int{}
	for _, in := range incidents {
		if in.Type == crash.Fatal || in.Type == crash.Exception {
			reports[in.Node] += 1 + in.Repeats
		}
	}

	isLooping := func(n harness.NodeID) bool { return reports[n] >= failedStartsMax }
	return slices.ContainsFunc(nodes, isLooping)
}

// mayKeepDown reports whether a fault is under way that may rightly keep a node from running.
func mayKeepDown(faults []timeline.Window, n harness.NodeID) bool {
	return slices.ContainsFunc(faults, func(w timeline.Window) bool {
		f := w.Fault
		if w.Healed != timeline.Forever {
			return f.Does(harness.ChangesMembers) && w.HealFailed || f.Stays() && f.Removes(n)
		}
		return slices.Contains(f.Nodes, n) && f.Does(harness.MayRestart|harness.FreezesNodes) ||
			f.Does(harness.RunsUserCode)
	})
}

// restart begins to restart a node. The crash and the restart are recorded as a kill, because they
// have the same effects. Checkers then allow what a kill allows, and a later failure is not
// reported as having happened without any fault.
func (s *crashRestarter) restart(ctx context.Context, n harness.NodeID) {
	s.restarts++
	if s.restarts == meanRestartsPerNodeMax*len(s.nodes) {
		s.progress.addNote("the load ends early, because nodes keep crashing")
		s.recoveries.outage.Store(true)
	}

	now := s.now()
	f := harness.Fault{
		ID: fmt.Sprint("r", s.restarts), Kind: "kill", Name: harness.OwnCrash,
		Nodes: []harness.NodeID{n}, Start: now, Stop: now,
	}

	e := harness.Evidence{
		Injected: now, Probes: []harness.Probe{{When: "during", What: string(n) + " alive", Time: now}},
	}
	s.recoveries.underway.Add(1)
	s.runAndRecordFaultAction(f, timeline.Inject, &e, func() error { return nil })
	s.progress.addNote("restarting " + string(n) + " after a crash")
	s.starting.Go(func() {
		defer s.recoveries.underway.Add(-1)
		s.runAndRecordFaultAction(f, timeline.Heal, &e, func() error {
			start, cancel := context.WithTimeout(ctx, s.opts.FaultLimit)
			defer cancel()
			if err := s.killer.Restart(start, n); err != nil {
				return err
			}
			if s.awaitRestartedNode(ctx, n) == nil {
				s.failedStarts[n].Store(0)
			}
			e.Healed = s.now()
			return nil
		})
	})
}
