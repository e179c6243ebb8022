package runner_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/runner"
	"cartwheel/nemesis"
	"cartwheel/nemesis/episode"
)

// unstartableCluster is a cluster whose node n1 may exit when it is started.
type unstartableCluster struct {
	*fake.Cluster
	exits  func() bool
	down   error // what a dead node's readiness check returns
	starts int
}

func (c *unstartableCluster) Restart(ctx context.Context, n harness.NodeID) error {
	if n == "n1" {
		if c.starts++; c.exits() {
			return harness.ErrEnded
		}
	}
	return c.Cluster.Restart(ctx, n)
}

// deadNodeStore is the test store, whose dead nodes neither are ready nor answer final reads.
type deadNodeStore struct {
	harness.Target
	harness.ReplicaReader
	nodes *unstartableCluster
}

func (s deadNodeStore) Ready(ctx context.Context, _ harness.Cluster, n harness.NodeID) error {
	if alive, _ := s.nodes.Alive(ctx, n); !alive {
		return s.nodes.down
	}
	return nil
}

func (s deadNodeStore) Open(ctx context.Context, _ harness.Cluster, n harness.NodeID) (harness.Client, error) {
	if err := s.Ready(ctx, nil, n); err != nil {
		return nil, err
	}
	return s.Target.Open(ctx, s.nodes.Cluster, n)
}

func (s deadNodeStore) ReadReplica(
	ctx context.Context, c harness.Cluster, n harness.NodeID, key string,
) (harness.Reading, error) {
	if err := s.Ready(ctx, c, n); err != nil {
		return harness.Reading{}, err
	}
	return s.ReplicaReader.ReadReplica(ctx, s.nodes.Cluster, n, key)
}

// newDoubleKillFixture returns a run that kills n1 and n2 twice, with a startup limit of 30 s.
func newDoubleKillFixture() (*fixture, *unstartableCluster) {
	const s = time.Second
	fx := newFixture(storeBugs{}, 1)
	c, o := &unstartableCluster{Cluster: fx.cluster, down: harness.ErrEnded}, &fx.options
	o.Cluster, o.Target = c, deadNodeStore{fx.store, fx.store, c}
	o.Nemesis = nemesis.Compose(&nemesis.Kill{}, &nemesis.Pause{})
	o.Time, o.Rate, o.StartLimit, o.ConvergeLimit = 100*s, 2, 30*s, 600*s
	o.Schedule = []harness.Fault{
		{ID: "f1", Kind: "kill", Start: 2 * s, Stop: 3 * s, Nodes: c.Nodes()[:2]},
		{ID: "f2", Kind: "kill", Start: 80 * s, Stop: 81 * s, Nodes: c.Nodes()[:2]},
	}
	return fx, c
}

func TestRunEndsWhenANodeCannotStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx, c := newDoubleKillFixture()
		c.exits = func() bool { return true }
		fx.options.Progress = func(p runner.Progress) {
			if strings.Contains(p.Note, "healed") {
				t.Errorf("the progress says %q, want no mention of \"healed\"", p.Note)
			}
		}
		res, h, err := fx.run(t)
		if took := h[len(h)-1].Time; err != nil || took > 40*time.Second || c.starts > 12 ||
			len(res.Plan.Schedule) != 1 || res.Verdict == harness.Valid || !res.Faults[0].Evidence.IsVerified() {
			t.Errorf(
				"got error %v and %d starts in %v, want at most 12 in 40 s, one verified fault and no valid run: %s",
				err, c.starts, took, joinReasons(res))
		}
	})
}

// The fault is verified, and a target without final reads shows nothing of the node.
func TestRunWithoutANodeIsNeverValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx, c := newDoubleKillFixture()
		c.exits = func() bool { return true }
		fx.options.Target = struct{ harness.Target }{fx.options.Target}
		res, _, err := fx.run(t)
		if err != nil || res.Verdict != harness.Unknown ||
			!strings.Contains(joinReasons(res), "a node does not start after f1") {
			t.Errorf("got error %v and verdict %s, want unknown because a node does not start after f1: %s",
				err, res.Verdict, joinReasons(res))
		}
	})
}

// n1 needs n2, which is killed with it, and n3, which is paused for longer than the startup limit.
func TestNodeMayExitUntilItsPeersAreBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx, c := newDoubleKillFixture()
		fx.options.Schedule = append(fx.options.Schedule, harness.Fault{
			ID: "f3", Kind: "pause", Start: time.Second, Stop: time.Minute, Nodes: c.Nodes()[2:3],
		})
		c.exits = func() bool {
			alive, _ := c.Alive(t.Context(), "n2")
			paused, _ := c.Paused(t.Context(), "n3")
			return !alive || paused
		}
		res, _, err := fx.run(t)
		if err != nil || len(res.Faults) != 3 || strings.Contains(joinReasons(res), "not verified") {
			t.Errorf("got error %v and %d faults, want 3 verified faults: %s", err, len(res.Faults), joinReasons(res))
		}
	})
}

func TestFinalReadsWaitForADeadNodeWithoutRereading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx, c := newDoubleKillFixture()
		fx.options.Nemesis, fx.options.Schedule = nil, nil
		c.down = errors.New("connection refused") // a supervisor may start it again
		time.AfterFunc(time.Minute, func() { _ = c.Kill(t.Context(), "n1") })
		_, h, err := fx.run(t)
		reads, most := map[string]int{}, 0
		for _, op := range h {
			if op.F == harness.ReplicaRead && op.Kind == harness.Invoke && op.Node == "n1" {
				reads[op.Key]++
				most = max(most, reads[op.Key])
			}
		}
		if err != nil || most != 2 {
			t.Errorf("%v: %d keys were read up to %d times, want twice", err, len(reads), most)
		}
	})
}

// unreadyTarget is a target whose node n1 answers clients, but fails its readiness check after a
// restart.
type unreadyTarget struct{ deadNodeStore }

func (u unreadyTarget) Ready(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	err := u.deadNodeStore.Ready(ctx, c, n)
	if err == nil && n == "n1" && u.nodes.starts > 0 {
		return errors.New("no link to the primary")
	}
	return err
}

func TestRunEndsWhenARestartedNodeExits(t *testing.T) {
	for serves, limit := range map[bool]time.Duration{false: 15 * time.Second, true: 2 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			fx, c := newDoubleKillFixture()
			c.exits, fx.options.Schedule = func() bool { return false }, fx.options.Schedule[:1]
			if !serves {
				fx.options.Target = unreadyTarget{fx.options.Target.(deadNodeStore)}
			}
			time.AfterFunc(5*time.Second, func() { _ = c.Kill(t.Context(), "n1") })
			res, h, err := fx.run(t)
			if took := h[len(h)-1].Time; err != nil || took > limit || res.Verdict == harness.Valid {
				t.Errorf("serves %t: got error %v after %v (%s), want no valid run and an end within %v",
					serves, err, took, joinReasons(res), limit)
			}
		})
	}
}

func TestNodeThatAnswersClientsDoesNotGetTheWholeStartupLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx, c := newDoubleKillFixture()
		o := &fx.options
		c.exits, o.Target = func() bool { return false }, unreadyTarget{o.Target.(deadNodeStore)}
		o.StartLimit, o.ConvergeLimit = runner.DefaultStartup, 30*time.Second
		res, _, err := fx.run(t)
		if at := res.Faults[0].Evidence.Healed; err != nil || at < 30*time.Second || at > 70*time.Second {
			t.Errorf("%v: the wait ended at %v; want no error, and 30s to 70s", err, at)
		}
	})
}

// slowCreationCluster is a cluster on a busy host.
type slowCreationCluster struct{ *unstartableCluster }

func (c slowCreationCluster) Start(ctx context.Context) error {
	time.Sleep(5 * time.Minute)
	return c.Cluster.Start(ctx)
}

func TestSlowCreationOfNodesIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx, c := newDoubleKillFixture()
		o := &fx.options
		o.Cluster, o.Nemesis, o.Schedule, o.StallAfter = slowCreationCluster{c}, nil, nil, 30*time.Second
		if _, _, err := fx.run(t); err != nil {
			t.Error(err)
		}
	})
}

// unresumableCluster reports an error for each resume, although the node goes on.
type unresumableCluster struct{ *fake.Cluster }

func (c unresumableCluster) Resume(ctx context.Context, n harness.NodeID) error {
	return errors.Join(c.Cluster.Resume(ctx, n), errors.New("the engine does not answer"))
}

func TestViolationAfterAFailedHealIsUnknown(t *testing.T) {
	for _, want := range []harness.Verdict{harness.Invalid, harness.Unknown} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{forgets: true}, 1)
			if want == harness.Unknown {
				fx.options.Cluster = unresumableCluster{fx.cluster}
				fx.options.Target = deadNodeStore{fx.store, fx.store, &unstartableCluster{Cluster: fx.cluster}}
			}
			fx.options.Time = 6 * time.Second
			fx.options.Schedule = []harness.Fault{
				{ID: "f1", Kind: "pause", Start: 2 * time.Second, Stop: 6 * time.Second, Nodes: fx.cluster.Nodes()[:1]},
			}

			res, _, err := fx.run(t)
			isExcused := strings.Contains(joinReasons(res), "cartwheel has failed in fault f1")
			if err != nil || res.Verdict != want || isExcused != (want == harness.Unknown) {
				t.Errorf("got error %v and verdict %s, want %s: %s", err, res.Verdict, want, joinReasons(res))
			}
		})
	}
}

func TestFailedHealExcusesTheStoreWhoeverInjects(t *testing.T) {
	pause := harness.Fault{Kind: "pause", Nodes: []harness.NodeID{"n1"}}
	useEpisode := func(name string) func(*runner.Options) {
		e, err := episode.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		return func(o *runner.Options) {
			o.Episode, o.Nemesis = &e, nemesis.Compose(&nemesis.Pause{}, &nemesis.Kill{})
			o.Workload.RoundsGenerator = o.Workload.Generator
		}
	}

	for caller, configure := range map[string]func(*runner.Options){
		"schedule": func(o *runner.Options) {
			f := pause
			f.ID, f.Start, f.Stop = "f1", time.Second, 2*time.Second
			o.Schedule = []harness.Fault{f}
		},
		"script": func(o *runner.Options) {
			o.Script = func(d *runner.Driver) ([]string, error) {
				d.Do(harness.Op{F: harness.Put, Key: "k", Value: "v", Node: "n2"})
				heal := d.Inject(pause)
				time.Sleep(time.Second)
				heal()
				return nil, d.Err()
			}
		},
		"episode":    useEpisode("pause"),
		"redundancy": useEpisode(episode.Redundancy),
	} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{forgets: true}, 1)
			fx.options.Cluster, fx.options.Time = unresumableCluster{fx.cluster}, 6*time.Second
			fx.options.Target = deadNodeStore{fx.store, fx.store, &unstartableCluster{Cluster: fx.cluster}}
			configure(&fx.options)

			res, _, _ := fx.run(t)
			hasFailed := slices.ContainsFunc(res.Faults, func(f harness.FaultRecord) bool {
				return f.Evidence.FailedAt > 0
			})
			if !hasFailed || res.Verdict != harness.Unknown {
				t.Errorf("%s: got %s, and a failed fault: %t; want unknown: %s", caller, res.Verdict, hasFailed, joinReasons(res))
			}
		})
	}
}
