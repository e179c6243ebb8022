package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
	retry "cartwheel/internal/fault/restart"
)

// superviseEvery is the interval between checks for crashed nodes.
const superviseEvery = 500 * time.Millisecond

// A supervisor restarts the nodes that crash under the load, so that the run goes on testing. It
// acts only once a crash has made the run invalid, because a restart can excuse an exit.
type supervisor struct {
	turn     chan struct{} // a lock for the other fields; nil if the nodes are not supervised
	crashed  bool
	examined int // exits and lines of faults that the checker of crashes has seen
	restarts int
}

// supervise restarts crashed nodes until stop is called. Only the run's own nodes are restarted.
func (r *run) supervise(ctx context.Context) (stop func()) {
	m := r.monitor.Load()
	_, able := r.o.Cluster.(harness.Killer)
	if r.o.Recovery != Observed || m == nil || m.Data == nil || !able {
		return func() {}
	}
	r.supervisor.turn = make(chan struct{}, 1)
	waiting, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for sleep(waiting, superviseEvery) {
			r.restartCrashed(ctx)
		}
	})
	return func() {
		cancel()
		watching.Wait()
		r.restartCrashed(ctx)
	}
}

// restartCrashed restarts the nodes that are down after a crash, and waits until they serve. It
// reports whether a node has exited too recently to tell why.
func (r *run) restartCrashed(ctx context.Context) (undecided bool) {
	s := &r.supervisor
	if s.turn == nil {
		return false
	}
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	exits, watched := r.exitsSoFar()
	if !watched || r.restarts.givenUp.Load() || ctx.Err() != nil {
		return false
	}
	faults := r.faultLines.all()
	down := slices.DeleteFunc(exits.Down(), func(n harness.NodeID) bool {
		if r.damaged(n) || mayKeepDown(timeline.Attempts(faults), n) {
			return true
		}
		alive, err := r.o.Cluster.(harness.Killer).Alive(ctx, n) // the news of a start may be late
		return alive || err != nil
	})
	if len(down) > 0 && !s.crashed && exits.Count()+len(faults) > s.examined {
		s.examined = exits.Count() + len(faults)
		s.crashed = len(crashes(ctx, exits, faults)) > 0
	}
	if len(down) > 0 && s.crashed {
		s.restarts++
		r.restartAsFault(ctx, harness.Fault{
			ID: fmt.Sprint("r", s.restarts), Kind: "kill", Name: harness.OwnCrash, Nodes: down,
			Start: r.now(), Stop: r.now(),
		})
	}
	return exits.Recent
}

// mayKeepDown reports whether a fault is under way that may rightly keep a node from running.
func mayKeepDown(faults []timeline.Window, n harness.NodeID) bool {
	return slices.ContainsFunc(faults, func(w timeline.Window) bool {
		f := w.Fault
		hit := slices.Contains(f.Nodes, n)
		return f.Does(harness.ChangesMembers) && w.HealFailed || w.Healed == timeline.Forever &&
			(hit && f.Does(harness.MayRestart|harness.FreezesNodes) ||
				f.Does(harness.ChangesMembers|harness.RunsUserCode))
	})
}

// restartAsFault records the restart of crashed nodes as a kill, because it has the same effects.
// Checkers then allow what a kill allows, and no failure that follows seems to need no fault.
func (r *run) restartAsFault(ctx context.Context, f harness.Fault) {
	r.restarts.underway.Add(1)
	defer r.restarts.underway.Add(-1)
	var e harness.Evidence
	r.act(f, Inject, &e, func() error {
		e.Injected = r.now()
		for _, n := range f.Nodes {
			e.Probes = append(e.Probes,
				harness.Probe{When: "during", What: string(n) + " alive", Time: e.Injected})
		}
		return nil
	})
	r.board.note("restarting " + story.Nodes(f.Nodes) + " after a crash")
	start := func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, r.o.FaultLimit)
		defer cancel()
		for _, n := range f.Nodes {
			err = errors.Join(err, r.o.Cluster.(harness.Killer).Restart(ctx, n))
		}
		return err
	}
	r.act(f, Heal, &e, func() error {
		policy := retry.Policy{Stop: ctx.Done()}
		policy.GivenUp = func() { r.endEarly("a node does not start after its crash") }
		err := policy.Retry(start, func(pause time.Duration) bool { return sleep(ctx, pause) })
		if err == nil {
			r.awaitNodes(ctx, f, &e)
		}
		return err
	})
}
