package runner_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/history/timeline"
	"cartwheel/nemesis"
)

// slowRestartCluster is a cluster whose nodes serve some time after a restart, and only with a
// majority.
type slowRestartCluster struct {
	*fake.Cluster
	takes func(harness.NodeID) time.Duration

	mu sync.Mutex
	up map[harness.NodeID]time.Time
}

func (c *slowRestartCluster) Restart(ctx context.Context, n harness.NodeID) error {
	c.mu.Lock()
	c.up[n] = time.Now().Add(c.takes(n))
	c.mu.Unlock()
	return c.Cluster.Restart(ctx, n)
}

// startedNodes lists the nodes that run and have finished starting.
func (c *slowRestartCluster) startedNodes(ctx context.Context) []harness.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(c.Nodes(), func(n harness.NodeID) bool {
		alive, _ := c.Alive(ctx, n)
		paused, _ := c.Paused(ctx, n)
		return !alive || paused || time.Now().Before(c.up[n])
	})
}

// slowRestartStore is the test store on a sluggish cluster.
type slowRestartStore struct {
	*store
	nodes *slowRestartCluster
}

func (s slowRestartStore) Ready(ctx context.Context, _ harness.Cluster, n harness.NodeID) error {
	if up := s.nodes.startedNodes(ctx); !slices.Contains(up, n) || len(up) < 3 {
		return errors.New("starting")
	}
	return nil
}

func (s slowRestartStore) Open(ctx context.Context, _ harness.Cluster, n harness.NodeID) (harness.Client, error) {
	return s.store.Open(ctx, s.nodes.Cluster, n)
}

// runWithSlowRestarts runs faults on a sluggish cluster, and checks that all are verified, that the
// load outlasts them and that the run is complete.
func runWithSlowRestarts(
	t *testing.T, n harness.Nemesis, schedule []harness.Fault, takes func(harness.NodeID) time.Duration,
) []timeline.Window {
	t.Helper()
	fx := newFixture(storeBugs{}, 1)
	c := &slowRestartCluster{Cluster: fx.cluster, takes: takes, up: make(map[harness.NodeID]time.Time)}
	o := &fx.options
	o.Cluster, o.Target = c, struct{ harness.Target }{slowRestartStore{fx.store, c}}
	o.Nemesis, o.Schedule, o.ConvergeLimit = n, schedule, time.Nanosecond
	o.Time, o.Rate, o.StartLimit, o.StallAfter = 20*time.Second, 1, time.Minute, time.Minute
	res, h, err := fx.run(t)
	if err != nil || h[len(h)-1].F != harness.EndOp || len(res.Faults) != len(res.Plan.Schedule) {
		t.Fatalf("got error %v and %d of %d faults, want a complete run: %s",
			err, len(res.Faults), len(res.Plan.Schedule), joinReasons(res))
	}

	for _, f := range res.Faults {
		if !f.Evidence.IsVerified() || f.Evidence.Healed+2*time.Second > res.Phases[1].Start {
			t.Errorf("%s, in a load until %v: %+v; want it verified, and healed at least 2s before the end",
				f.Fault.ID, res.Phases[1].Start, f.Evidence)
		}
	}
	return timeline.Windows(h)
}

func TestKillLastsUntilItsNodesServe(t *testing.T) {
	const takes = 40 * time.Second
	for _, name := range []string{"rolling", "upgrade", "all", "majority"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all := runWithSlowRestarts(t, &nemesis.Kill{Names: []string{name}}, nil,
					func(harness.NodeID) time.Duration { return takes })
				for i, w := range all {
					if down := w.To - w.From - (w.Fault.Stop - w.Fault.Start); down < takes-time.Millisecond ||
						down > takes+time.Second {
						t.Errorf("%v was healed %v after the restart, want %v to %v", w, down, takes, takes+time.Second)
					}
					if i > 0 && w.From-all[i-1].To < w.Fault.Start-all[i-1].Fault.Stop-time.Millisecond {
						t.Errorf("%v began too soon after %v, want at least the planned gap", w, all[i-1])
					}
				}
			})
		})
	}
}

func TestFaultsAreHealedWhileARestartIsPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const s = time.Second
		nodes := fake.New(5).Nodes()
		all := runWithSlowRestarts(t, nemesis.Compose(&nemesis.Kill{}, &nemesis.Pause{}), []harness.Fault{
			{ID: "f1", Kind: "kill", Start: s, Stop: 3 * s, Nodes: nodes[:1]},
			{ID: "f2", Kind: "pause", Start: 2 * s, Stop: 10 * s, Nodes: nodes[2:]},
			{ID: "f3", Kind: "pause", Start: 12 * s, Stop: 15 * s, Nodes: nodes[:1]},
		}, func(harness.NodeID) time.Duration { return s })
		var got []time.Duration
		for _, w := range all {
			got = append(got, w.From.Round(s), w.To.Round(s))
		}
		if want := []time.Duration{s, 10 * s, 2 * s, 10 * s, 19 * s, 22 * s}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestRunGoesOnWithoutANodeThatNeverServes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := runWithSlowRestarts(t, &nemesis.Kill{Names: []string{"n2"}}, nil,
			func(harness.NodeID) time.Duration { return time.Hour })
		if len(all) < 2 || all[0].To-all[0].From < time.Minute || all[1].To-all[1].From > 7*time.Second {
			t.Errorf("only the first kill should wait for the startup limit: %v", all)
		}
	})
}

func TestSlowRestartsAddFewOperations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes, rate, load = 15 * time.Second, 200, 10 * time.Second

		fx := newFixture(storeBugs{}, 1)
		c := &slowRestartCluster{
			Cluster: fx.cluster, up: make(map[harness.NodeID]time.Time),
			takes: func(harness.NodeID) time.Duration { return takes },
		}

		o := &fx.options
		o.Cluster, o.Target = c, struct{ harness.Target }{slowRestartStore{fx.store, c}}
		o.Nemesis, o.Time, o.Rate, o.ConvergeLimit = new(nemesis.Kill), load, rate, time.Nanosecond
		for i, n := range c.Nodes()[:4] {
			start := time.Duration(1+2*i) * time.Second
			o.Schedule = append(o.Schedule, harness.Fault{
				ID: string(n), Kind: "kill", Nodes: []harness.NodeID{n}, Start: start, Stop: start + time.Second,
			})
		}

		res, _, err := fx.run(t)
		if err != nil {
			t.Fatal(err)
		}

		// The planned load, as much again during the first restart, and 20 a second for the other 50 s.
		const planned = rate * int(load/time.Second)
		if got := res.Stats.OK + res.Stats.Fail + res.Stats.Info; got < planned || got > 2*planned+1200 {
			t.Errorf("got %d operations, want %d to %d", got, planned, 2*planned+1200)
		}
	})
}
