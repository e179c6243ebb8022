package nemesis

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
)

var killTwo = harness.Fault{ID: "f1", Kind: KillKind, Name: "minority", Nodes: []harness.NodeID{"n2", "n4"}}

func TestKillFailuresAreDetected(t *testing.T) {
	for _, tt := range []struct {
		name          string
		defect, later func(*fake.Defects)
		signal        string
		want          string
		stays         bool
	}{
		{name: "none"},
		{name: "none, orderly", signal: SignalTerm},
		{name: "kill does nothing", defect: func(d *fake.Defects) {
			d.KillNoop = true
		}, want: "during: n2 is alive"},
		{name: "an orderly end does nothing", signal: SignalTerm, defect: func(d *fake.Defects) {
			d.KillNoop = true
		}, want: "during: n2 is alive"},
		{name: "kill takes all", defect: func(d *fake.Defects) {
			d.KillAll = true
		}, want: "during: n1 is not alive", stays: true},
		{name: "restart does nothing", later: func(d *fake.Defects) {
			d.RestartNoop = true
		}, want: "after: n2 is not alive", stays: true},
		{name: "restart fails at first", later: func(d *fake.Defects) { d.Restart = 5 }},
		{name: "restart fails for ever", later: func(d *fake.Defects) {
			d.Restart = 1e9
		}, want: "n2 was not started", stays: true},
		{name: "an unknown signal", signal: "HUP", want: `unknown signal "HUP"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, now := startFakeCluster(t)
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()

				if tt.defect != nil {
					c.SetDefects(tt.defect)
				}

				f, k := killTwo, &Kill{}
				f.Signal = tt.signal
				e, err := k.Inject(ctx, c, f, now)
				if (err != nil) != (tt.signal == "HUP") {
					t.Fatalf("got the error %v, want one only for the signal HUP", err)
				}
				if tt.later != nil {
					c.SetDefects(tt.later)
				}

				_ = k.Heal(ctx, c, f, &e, now) // the error is also recorded as a problem
				if got := joinProblems(e); (tt.want == "") != (got == "") || !strings.Contains(got, tt.want) {
					t.Fatalf("problems %q, want %q", got, tt.want)
				}
				if e.IsVerified() != (tt.want == "") || c.Healthy() == tt.stays {
					t.Fatalf("proven %t, healthy %t: %+v; want %t, %t",
						e.IsVerified(), c.Healthy(), e, tt.want == "", !tt.stays)
				}
			})
		})
	}
}

// A node may exit because of its disk. One live node is enough to show that the kill did not hit
// all nodes.
func TestKillIsVerifiedIfAnotherNodeExited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		k := &Kill{}
		if err := c.Kill(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		e, err := k.Inject(t.Context(), c, killTwo, now)
		if err == nil {
			err = k.Heal(t.Context(), c, killTwo, &e, now)
		}
		if err != nil || !e.IsVerified() {
			t.Errorf("%v, problems %q; want a verified fault", err, joinProblems(e))
		}
	})
}

func TestUnexpectedRestartIsDetected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		k := &Kill{}
		e, err := k.Inject(t.Context(), c, killTwo, now)
		if err != nil || len(e.Problems) > 0 {
			t.Fatalf("got %v, %+v; want no problems", err, e)
		}
		if err := c.Restart(t.Context(), "n4"); err != nil {
			t.Fatal(err)
		}
		if err := k.Heal(t.Context(), c, killTwo, &e, now); err != nil ||
			!strings.Contains(joinProblems(e), "during: n4 is alive") {
			t.Fatalf("%v, problems %q; want \"during: n4 is alive\"", err, joinProblems(e))
		}
	})
}

// Each case overlaps a kill f1 of n2 and n4 with a fault f2. In steps, "+f1" injects and "-f1"
// heals. Both faults must be verified in any order, and the evidence of f2 must contain words.
func TestKillsOverlapWithOtherFaultsOfTheirNodes(t *testing.T) {
	on := func(kind, signal string, nodes ...harness.NodeID) harness.Fault {
		return harness.Fault{ID: "f2", Kind: kind, Signal: signal, Nodes: nodes}
	}
	for _, tt := range []struct {
		name   string
		signal string // of f1
		other  harness.Fault
		steps  string
		words  string
		lost   bool // f2 affected no node, which is a problem
	}{
		{
			name: "a kill ends a pause", other: on(PauseKind, "", "n2", "n3"),
			steps: "+f2 +f1 -f1 -f2", words: "n2 paused until it was killed",
		},
		{
			name: "and the pause ends first", other: on(PauseKind, "", "n2", "n3"),
			steps: "+f2 +f1 -f2 -f1", words: "n2 paused until it was killed",
		},
		{
			name: "a paused node is asked to end", signal: SignalTerm, other: on(PauseKind, "", "n2"),
			steps: "+f2 +f1 -f2 -f1", words: "n2 paused until it was killed",
		},
		{
			name: "a pause leaves out the dead", other: on(PauseKind, "", "n2", "n3"),
			steps: "+f1 +f2 -f1 -f2", words: "n2 dead by f1, left out",
		},
		{
			name: "also when the kill lasts longer", other: on(PauseKind, "", "n2", "n3"),
			steps: "+f1 +f2 -f2 -f1", words: "n2 dead by f1, left out",
		},
		{
			name: "a pause of the dead alone", other: on(PauseKind, "", "n2", "n4"),
			steps: "+f1 +f2 -f1 -f2", words: "left out", lost: true,
		},
		{name: "two kills of a node", other: on(KillKind, "", "n4", "n5"), steps: "+f1 +f2 -f1 -f2"},
		{name: "two kills, the first lasts", other: on(KillKind, "", "n4", "n5"), steps: "+f1 +f2 -f2 -f1"},
		{name: "everyone is dead", other: on(KillKind, SignalTerm, "n1", "n3", "n5"), steps: "+f1 +f2 -f1 -f2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, now := startFakeCluster(t)
				n := Compose(&Pause{}, &Kill{})
				f1 := killTwo
				f1.Signal = tt.signal
				faults := map[string]harness.Fault{"f1": f1, "f2": tt.other}
				seen := map[string]*harness.Evidence{}
				for step := range strings.FieldsSeq(tt.steps) {
					f := faults[step[1:]]
					time.Sleep(time.Second)
					if step[0] == '+' {
						e, err := n.Inject(t.Context(), c, f, now)
						if err != nil {
							t.Fatalf("%s: %v", step, err)
						}
						seen[f.ID] = &e
					} else if err := n.Heal(t.Context(), c, f, seen[f.ID], now); err != nil {
						t.Fatalf("%s: %v", step, err)
					}
				}

				if !seen["f1"].IsVerified() || seen["f2"].IsVerified() == tt.lost || !c.Healthy() {
					t.Errorf("healthy %t; want a healthy cluster, f1 verified, and f2 verified: %t\nf1 %+v\nf2 %+v",
						c.Healthy(), !tt.lost, seen["f1"], seen["f2"])
				}
				if tt.lost && !strings.Contains(joinProblems(*seen["f2"]), "all of its nodes were dead") {
					t.Errorf("problems %q, want \"all of its nodes were dead\"", joinProblems(*seen["f2"]))
				}

				probed := slices.ContainsFunc(seen["f2"].Probes, func(p harness.Probe) bool {
					return strings.Contains(p.What, tt.words)
				})
				if tt.words != "" && !probed {
					t.Errorf("no word of %q in %+v", tt.words, seen["f2"].Probes)
				}
			})
		})
	}
}

func TestKillsArePlannedToBeVerifiable(t *testing.T) {
	nodes := fake.New(5).Nodes()
	names, pauses := map[string]int{}, 0
	for seed := range uint64(200) {
		plan := Compose(&Kill{}, &Pause{}).Plan(rand.New(rand.NewPCG(seed, 1)), nodes, time.Minute)
		for i, f := range plan {
			if f.Kind == PauseKind {
				pauses++
				for _, k := range plan {
					struck := slices.ContainsFunc(k.Nodes, func(n harness.NodeID) bool {
						return slices.Contains(f.Nodes, n)
					})
					if k.Kind == KillKind && struck && k.Start <= f.Start && f.Start <= k.Stop {
						t.Fatalf("seed %d: %+v strikes the dead of %+v", seed, f, k)
					}
				}
				continue
			}

			names[f.Name]++
			if f.Name == "all" && f.Stop-f.Start > fullOutageTimeMax {
				t.Fatalf("seed %d: nobody lives for %v", seed, f.Stop-f.Start)
			}
			if (f.Signal == SignalTerm) != (f.Name == "terminate" || f.Name == "upgrade") {
				t.Fatalf("seed %d: %s with signal %q; want SIGTERM exactly for terminate and upgrade",
					seed, f.Name, f.Signal)
			}
			if f.Name == "rolling" && len(f.Nodes) != 1 {
				t.Fatalf("seed %d: fault %d rolls over %v at once", seed, i, f.Nodes)
			}
		}
	}

	for _, m := range killFaults.selectMakers(nil) {
		name := m.Name
		if names[name] < 50 {
			t.Errorf("%d times %s: %v, want at least 50 times", names[name], name, names)
		}
	}
	if pauses < 500 {
		t.Errorf("only %d pauses are left", pauses)
	}
}

func TestRollingKillHitsEachNodeOnce(t *testing.T) {
	nodes := fake.New(5).Nodes()
	k := &Kill{Names: []string{"rolling"}}
	plan := k.Plan(rand.New(rand.NewPCG(3, 1)), nodes, 11*time.Second)
	var whom []harness.NodeID
	for i, f := range plan {
		whom = append(whom, f.Nodes...)
		if i > 0 && f.Start <= plan[i-1].Stop {
			t.Errorf("%s begins at %v, before the end of %s at %v", f.ID, f.Start, plan[i-1].ID, plan[i-1].Stop)
		}
	}

	slices.Sort(whom)
	if !slices.Equal(whom, nodes) {
		t.Errorf("killed %v, want each of %v once", whom, nodes)
	}
}

// evictingCluster records how pods were ended.
type evictingCluster struct {
	*fake.Cluster
	how string
}

func (e *evictingCluster) DeletePod(ctx context.Context, n harness.NodeID) error {
	e.how = "delete"
	return e.Terminate(ctx, n)
}

func (e *evictingCluster) Drain(ctx context.Context, n harness.NodeID) (bool, error) {
	if e.how == "" { // the budget refuses once
		e.how = "refused"
		return false, nil
	}
	e.how = "drain"
	return true, e.Terminate(ctx, n)
}

func TestOnlyPodsAreDeletedAndDrained(t *testing.T) {
	for _, name := range []string{"delete", "drain"} {
		k, c := &Kill{Names: []string{name}}, &evictingCluster{Cluster: fake.New(3)}
		if k.Check(c.Cluster) == nil || k.Check(c) != nil {
			t.Errorf("%s: without pods %v, with pods %v", name, k.Check(c.Cluster), k.Check(c))
		}
		if err := c.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		f := k.Plan(rand.New(rand.NewPCG(1, 1)), c.Nodes(), time.Minute)[0]
		_, err := k.Inject(t.Context(), c, f, func() time.Duration { return time.Second })
		if err != nil || c.how != name {
			t.Errorf("%s: got %q, %v; want %q", name, c.how, err, name)
		}
	}
}

// slowKiller takes a second for each kill.
type slowKiller struct{ *fake.Cluster }

func (c slowKiller) Kill(ctx context.Context, n harness.NodeID) error {
	time.Sleep(time.Second)
	return c.Cluster.Kill(ctx, n)
}

func TestNodesAreKilledAtTheSameTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		began := now()
		e, err := new(Kill).Inject(t.Context(), slowKiller{c}, killTwo, now)
		if took := e.Injected - began; err != nil || took.Round(time.Second) != time.Second {
			t.Errorf("two kills took %v: %v; want 1s", took, err)
		}
	})
}

// slowStartCluster takes a second for each restart, and fails the first restart of n2.
type slowStartCluster struct {
	*fake.Cluster
	anyOrder bool
	failed   atomic.Bool
}

func (c *slowStartCluster) StartsInAnyOrder() bool { return c.anyOrder }

func (c *slowStartCluster) Restart(ctx context.Context, n harness.NodeID) error {
	time.Sleep(time.Second)
	if n == "n2" && !c.failed.Swap(true) {
		return harness.ErrEnded
	}
	return c.Cluster.Restart(ctx, n)
}

func TestKillRestartsNodesConcurrentlyUnlessTheyNeedAnOrder(t *testing.T) {
	for anyOrder, want := range map[bool]time.Duration{true: 2 * time.Second, false: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			nodes, now := startFakeCluster(t)
			c, k := &slowStartCluster{Cluster: nodes, anyOrder: anyOrder}, &Kill{}
			e, err := k.Inject(t.Context(), c, killTwo, now)
			if err == nil {
				err = k.Heal(t.Context(), c, killTwo, &e, now)
			}

			if took := (e.Healed - e.Injected).Truncate(time.Second); err != nil || !e.IsVerified() || took != want {
				t.Errorf("in any order: %t: got %v, problems %q, after %v; want a verified fault after %v",
					anyOrder, err, joinProblems(e), took, want)
			}
		})
	}
}
