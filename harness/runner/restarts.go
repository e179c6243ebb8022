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
)

// killKind is the kind of the faults that are healed by a restart.
const killKind = "kill"

// restarts stretch a schedule by the time that nodes take to serve again after a kill. A fault that
// is planned after a kill's heal waits for that kill's nodes, and then for the planned gap. Faults
// that have begun are healed on time, because a node may need the others in order to serve.
type restarts struct {
	all     []*restart   // not changed during the load
	active  atomic.Int32 // faults that have begun and have not been undone
	overdue sync.Map     // nodes that have not served since they missed the startup limit
}

// A restart is the heal of one kill.
type restart struct {
	id      string
	planned time.Duration
	done    chan struct{} // closed when the kill is over
	delay   time.Duration // how much later than planned that was; read it after done
}

// expect notes the kills of a plan. The nodes of our own store serve at once in a simulation.
// Elsewhere its plans rely on overlaps of kills with other faults, so only kills alone are delayed.
func (s *restarts) expect(p harness.Plan) {
	other := func(f harness.Fault) bool { return f.Kind != killKind }
	if p.Terms.Promise == "" &&
		(harness.Simulated(p.World) || slices.ContainsFunc(p.Schedule, other)) {
		return
	}
	for _, f := range p.Schedule {
		if f.Kind == killKind {
			s.all = append(s.all, &restart{id: f.ID, planned: f.Stop, done: make(chan struct{})})
		}
	}
}

// of returns the restart of a fault, or nil.
func (s *restarts) of(f harness.Fault) *restart {
	if i := slices.IndexFunc(s.all, func(g *restart) bool { return g.id == f.ID }); i >= 0 {
		return s.all[i]
	}
	return nil
}

// before waits for the restarts that are planned before a fault, and returns its delay.
func (s *restarts) before(f harness.Fault) (delay time.Duration) {
	for _, g := range s.all {
		if g.planned <= f.Start && g.planned < f.Stop {
			<-g.done
			delay = max(delay, g.delay)
		}
	}
	return delay
}

// delay returns how far the schedule is behind, and whether it can fall behind any further.
func (s *restarts) delay() (delay time.Duration, final bool) {
	final = true
	for _, g := range s.all {
		select {
		case <-g.done:
			delay = max(delay, g.delay)
		default:
			final = false
		}
	}
	return delay, final
}

const (
	serveEvery = 250 * time.Millisecond // between two questions to a node that does not serve yet
	serveNote  = 5 * time.Second        // until the progress says why it does not
)

// awaitNodes ends a kill when its nodes serve again. A node that does not is no problem of the
// fault: the history and the final reads show it.
func (r *run) awaitNodes(ctx context.Context, f harness.Fault, e *harness.Evidence) {
	probes := make([]harness.Probe, len(f.Nodes))
	var waiting sync.WaitGroup
	for i, n := range f.Nodes {
		waiting.Go(func() {
			err := r.awaitNode(ctx, n)
			if err == nil {
				r.restarts.overdue.Delete(n)
			} else if ctx.Err() == nil {
				r.restarts.overdue.Store(n, true)
				r.board.note(fmt.Sprintf("the run goes on without %s (see --startup): %v", n, err))
			}
			probes[i] = harness.Probe{
				When: "after", What: fmt.Sprintf("%s serves", n), Want: true, Got: err == nil,
				Time: r.now(),
			}
		})
	}
	waiting.Wait()
	e.Probes, e.Healed = append(e.Probes, probes...), r.now()
}

// awaitNode returns nil once a restarted node serves. The startup limit counts from the end of the
// other active faults. It does not wait for a node that has missed the limit before, or has exited.
func (r *run) awaitNode(ctx context.Context, n harness.NodeID) error {
	began, noted := r.now(), false
	_, overdue := r.restarts.overdue.Load(n)
	for deadline := began + r.o.StartLimit; ; {
		alone := r.restarts.active.Load() == 0
		limit := min(r.o.ReadyLimit, max(deadline-r.now(), r.o.OpTimeout))
		attempt, cancel := context.WithTimeout(ctx, limit)
		err := guarded(func() error { return r.o.Target.Ready(attempt, r.o.Cluster, n) })
		cancel()
		if !alone {
			deadline = r.now() + r.o.StartLimit
		}
		if err == nil || overdue || r.now() >= deadline ||
			alone && errors.Is(err, harness.ErrEnded) || !sleep(ctx, serveEvery) {
			return err
		}
		if !noted && r.now() >= began+serveNote {
			noted = true
			r.board.note(fmt.Sprintf("waiting for %s to serve again: %v", n, err))
		}
	}
}
