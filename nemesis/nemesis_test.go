package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/schedule"
)

// startFakeCluster starts a fake cluster and returns it with a clock. Call it inside a synctest
// bubble.
func startFakeCluster(t *testing.T) (*fake.Cluster, func() time.Duration) {
	t.Helper()
	c := fake.New(5)
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	return c, func() time.Duration { return time.Since(start) + 1 }
}

var cutThree = harness.Fault{ID: "f1", Kind: PartitionKind, Name: "isolate", Links: []harness.Link{
	{From: "n1", To: "n2"}, {From: "n1", To: "n3"}, {From: "n2", To: "n1"},
}}

func joinProblems(e harness.Evidence) string { return strings.Join(e.Problems, "; ") }

func TestPartitionThatDropsPacketsIsVerified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		p := &Partition{}
		e, err := p.Inject(t.Context(), c, cutThree, now)
		if err != nil || len(e.Problems) > 0 || e.Injected == 0 || e.IsVerified() {
			t.Fatalf("inject: %v, %+v; want an injected fault that is not verified yet", err, e)
		}

		time.Sleep(time.Second)
		for range 7 {
			if c.Send("n1", "n2") {
				t.Fatal("a packet crossed the cut")
			}
		}

		if err := p.Heal(t.Context(), c, cutThree, &e, now); err != nil {
			t.Fatal(err)
		}
		if !e.IsVerified() || e.Dropped != 7 || e.Healed <= e.Injected || !c.Healthy() {
			t.Fatalf("healed %t: %+v, want a healed and verified fault with 7 dropped packets", c.Healthy(), e)
		}

		stages := map[string]int{}
		for _, pr := range e.Probes {
			stages[pr.When]++
			if pr.Want != pr.Got {
				t.Errorf("probe %+v, want Got to equal Want", pr)
			}
		}
		if !reflect.DeepEqual(stages, map[string]int{phaseBefore: 1, phaseDuring: 4, phaseAfter: 1}) {
			t.Errorf("probes %v: want one before, blocked and open twice during, one after", e.Probes)
		}
	})
}

// nonGossipingStore is a store whose nodes do not all talk to each other.
type nonGossipingStore struct{ harness.Target }

func (nonGossipingStore) Traits() optional.Traits { return optional.Traits{HasIdleLinks: true} }

// Each case gives the fake backend a defect, which verification must detect.
func TestPartitionFailuresAreDetected(t *testing.T) {
	for _, tt := range []struct {
		name    string
		defect  func(*fake.Defects) // from the start
		later   func(*fake.Defects) // from the heal on
		quiet   bool                // no traffic
		store   harness.Target      // passed to Meet, if set
		want    string              // problem
		injects bool                // Inject returns no error
		stays   bool                // the heal cannot undo it
	}{
		{name: "cut does nothing", defect: func(d *fake.Defects) {
			d.CutNoop = true
		}, want: "during: 3 of 3 links were not blocked", injects: true},
		{name: "cut leaks", defect: func(d *fake.Defects) {
			d.CutLeaks = true
		}, want: "during: 1 of 3 links were not blocked, among them n1->n2", injects: true},
		{name: "cut takes too much", defect: func(d *fake.Defects) {
			d.CutTooMuch = true
		}, want: "during: 17 of 17 links were not open", injects: true},
		{name: "cut fails half way", defect: func(d *fake.Defects) {
			d.Cut = errors.New("no such chain")
		}, want: "it was not cut: no such chain"},
		{name: "nothing was sent", quiet: true, want: "no packet met the rules", injects: true},
		{name: "nothing was sent, and nothing had to be", quiet: true, store: nonGossipingStore{}, injects: true},
		{name: "nothing was counted", defect: func(d *fake.Defects) {
			d.CutUncounted = true
		}, want: "no packet met the rules", injects: true},
		{name: "probes fail", defect: func(d *fake.Defects) {
			d.Probe = errors.New("exec refused")
		}, want: "before: links could not be probed: exec refused"},
		{name: "mend does nothing", later: func(d *fake.Defects) {
			d.MendNoop = true
		}, want: "after: 3 of 20 links were not open", injects: true, stays: true},
		{name: "mend fails for ever", later: func(d *fake.Defects) {
			d.Mend = 1e9
		}, want: "it was not healed: fake: mend refused", injects: true, stays: true},
		{name: "mend fails at first", later: func(d *fake.Defects) { d.Mend = 3 }, injects: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, now := startFakeCluster(t)
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				defer cancel()

				if tt.defect != nil {
					c.SetDefects(tt.defect)
				}

				p := &Partition{}
				if tt.store != nil {
					p.SetTarget(tt.store)
				}

				e, err := p.Inject(ctx, c, cutThree, now)
				if (err == nil) != tt.injects {
					t.Fatalf("inject: %v, want success: %t", err, tt.injects)
				}
				if !tt.quiet {
					c.Send("n1", "n3")
				}
				if tt.later != nil {
					c.SetDefects(tt.later)
				}

				err = p.Heal(ctx, c, cutThree, &e, now)
				if got := joinProblems(e); (tt.want == "") != (got == "") || !strings.Contains(got, tt.want) {
					t.Fatalf("problems %q, want %q (heal: %v)", got, tt.want, err)
				}
				if e.IsVerified() != (tt.want == "") {
					t.Fatalf("proven %t: %+v, want the problem %q", e.IsVerified(), e, tt.want)
				}
				if c.Healthy() == tt.stays {
					t.Fatalf("healthy %t after the heal", c.Healthy())
				}
			})
		})
	}
}

func TestNegativeControlNoticesLinksThatWereDownBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		if err := c.Cut(t.Context(), "stranger", []harness.Link{{From: "n4", To: "n5"}}); err != nil {
			t.Fatal(err)
		}
		e, err := (&Partition{}).Inject(t.Context(), c, cutThree, now)
		if err != nil || !strings.Contains(joinProblems(e), "before: 1 of 20 links were not open, among them n4->n5") {
			t.Fatalf("%v, problems %q; want n4->n5 reported as not open before", err, joinProblems(e))
		}
	})
}

func TestOverlappingPartitionsDoNotConfuseEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		second := harness.Fault{
			ID: "f2", Kind: PartitionKind,
			Links: []harness.Link{{From: "n1", To: "n2"}, {From: "n4", To: "n5"}},
		}

		p := &Partition{}
		inject := func(f harness.Fault) harness.Evidence {
			e, err := p.Inject(t.Context(), c, f, now)
			if err != nil {
				t.Fatal(err)
			}
			return e
		}

		heal := func(f harness.Fault, e *harness.Evidence) {
			c.Send("n1", "n2")
			c.Send("n4", "n5")
			if err := p.Heal(t.Context(), c, f, e, now); err != nil || !e.IsVerified() {
				t.Fatalf("%s: %v, %+v; want a verified fault", f.ID, err, e)
			}
		}

		a := inject(cutThree)
		b := inject(second)
		heal(cutThree, &a)
		if c.Send("n1", "n2") {
			t.Fatal("n1->n2 is open, but f2 still cuts it")
		}

		heal(second, &b)
		if !c.Healthy() {
			t.Fatal("links stay cut")
		}
	})
}

func TestConcurrentPartitionsAreVerified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		p := &Partition{}
		faults := p.Plan(rand.New(rand.NewPCG(1, 1)), c.Nodes(), time.Minute)
		done := make(chan harness.Evidence, len(faults))
		var wg sync.WaitGroup
		for _, f := range faults { // all at the same time
			wg.Go(func() {
				e, err := p.Inject(t.Context(), c, f, now)
				if err != nil {
					t.Error(err)
				}
				time.Sleep(time.Second)
				for _, l := range f.Links {
					c.Send(l.From, l.To)
				}
				if err := p.Heal(t.Context(), c, f, &e, now); err != nil {
					t.Error(err)
				}
				done <- e
			})
		}

		wg.Wait()
		close(done)
		for e := range done {
			// If two partitions block a link, only one of them counts its dropped packets.
			e.Problems = slices.DeleteFunc(e.Problems, func(s string) bool {
				return strings.Contains(s, "no packet met")
			})
			if !e.IsVerified() {
				t.Errorf("%+v, want a verified fault", e)
			}
		}

		if !c.Healthy() {
			t.Error("links stay cut")
		}
	})
}

var pauseTwo = harness.Fault{ID: "f1", Kind: PauseKind, Name: "minority", Nodes: []harness.NodeID{"n2", "n4"}}

func TestPauseFailuresAreDetected(t *testing.T) {
	for _, tt := range []struct {
		name          string
		defect, later func(*fake.Defects)
		want          string
	}{
		{name: "none"},
		{name: "pause does nothing", defect: func(d *fake.Defects) {
			d.PauseNoop = true
		}, want: "during: n2 is not paused"},
		{name: "pause takes all", defect: func(d *fake.Defects) {
			d.PauseAll = true
		}, want: "during: n1 is paused"},
		{name: "resume does nothing", later: func(d *fake.Defects) {
			d.ResumeNoop = true
		}, want: "after: n2 is paused"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, now := startFakeCluster(t)
				if tt.defect != nil {
					c.SetDefects(tt.defect)
				}

				p := &Pause{}
				e, err := p.Inject(t.Context(), c, pauseTwo, now)
				if err != nil {
					t.Fatal(err)
				}
				if tt.later != nil {
					c.SetDefects(tt.later)
				}

				if err := p.Heal(t.Context(), c, pauseTwo, &e, now); err != nil {
					t.Fatal(err)
				}
				if got := joinProblems(e); (tt.want == "") != (got == "") || !strings.Contains(got, tt.want) {
					t.Fatalf("problems %q, want %q", got, tt.want)
				}
				if e.IsVerified() != (tt.want == "") {
					t.Fatalf("proven %t: %+v, want the problem %q", e.IsVerified(), e, tt.want)
				}
			})
		})
	}
}

func TestPauseThatWasLiftedTooSoonIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		p := &Pause{}
		e, err := p.Inject(t.Context(), c, pauseTwo, now)
		if err != nil || len(e.Problems) > 0 {
			t.Fatalf("got %v, %+v; want no problems", err, e)
		}
		if err := c.Resume(t.Context(), "n4"); err != nil {
			t.Fatal(err)
		}
		if err := p.Heal(t.Context(), c, pauseTwo, &e, now); err != nil ||
			!strings.Contains(joinProblems(e), "n4 is not paused") {
			t.Fatalf("%v, problems %q; want \"n4 is not paused\"", err, joinProblems(e))
		}
	})
}

func TestOverlappingPausesHoldUntilTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		p := &Pause{}
		second := harness.Fault{ID: "f2", Kind: PauseKind, Nodes: []harness.NodeID{"n4", "n5"}}
		a, err := p.Inject(t.Context(), c, pauseTwo, now)
		b, err2 := p.Inject(t.Context(), c, second, now)
		if err = errors.Join(err, err2, p.Heal(t.Context(), c, pauseTwo, &a, now)); err != nil {
			t.Fatal(err)
		}
		if paused, _ := c.Paused(t.Context(), "n4"); !paused || !a.IsVerified() {
			t.Fatalf("n4 paused %t by f2; f1 %+v", paused, a)
		}
		if err := p.Heal(t.Context(), c, second, &b, now); err != nil || !b.IsVerified() || !c.Healthy() {
			t.Fatalf("%v, healthy %t, %+v; want a verified fault and a healthy cluster", err, c.Healthy(), b)
		}
	})
}

func TestHealAfterAFailedInject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		if err := c.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, tt := range []struct {
			n harness.Nemesis
			f harness.Fault
		}{{&Partition{}, cutThree}, {&Pause{}, pauseTwo}, {&Kill{}, killTwo}} {
			e, err := tt.n.Inject(t.Context(), c, tt.f, now)
			if err == nil || len(e.Problems) == 0 {
				t.Errorf("%s on a dead cluster: %v, %+v", tt.n.Name(), err, e)
			}
			if err := tt.n.Heal(t.Context(), c, tt.f, &e, now); err != nil || e.IsVerified() {
				t.Errorf("%s: heal %v, proven %t; want no error, false", tt.n.Name(), err, e.IsVerified())
			}
		}
	})
}

// minimalCluster is a cluster without optional capabilities.
type minimalCluster struct{ harness.Cluster }

func TestCheckRefusesUnsupportedFaults(t *testing.T) {
	for _, tt := range []struct {
		name    string
		nemesis harness.Nemesis
		cluster harness.Cluster
		want    string
	}{
		{"partition", &Partition{}, fake.New(5), ""},
		{"pause", &Pause{}, fake.New(1), ""},
		{"none", None{}, minimalCluster{fake.New(5)}, ""},
		{"no partitions", &Partition{}, minimalCluster{fake.New(5)}, "cannot cut links"},
		{"no pauses", &Pause{}, minimalCluster{fake.New(5)}, "cannot pause nodes"},
		{"one node", &Partition{}, fake.New(1), "more nodes than the cluster's 1"},
		{
			"two nodes in a ring", &Partition{Names: []string{"majorities-ring"}}, fake.New(2),
			"more nodes than the cluster's 2",
		},
		{"misspelt shape", &Partition{Names: []string{"halfs"}}, fake.New(5), `there is no "halfs"`},
		{"no kills", &Kill{}, minimalCluster{fake.New(5)}, "cannot kill nodes"},
		{"kills", &Kill{}, fake.New(1), ""},
		{"no machines", membershipFor(&fake.Store{}), minimalCluster{fake.New(5)}, "cannot add machines"},
		{"a target with fixed members", &Membership{}, fake.New(5), "the target's members cannot change"},
		{"members", membershipFor(&fake.Store{}), fake.New(5), ""},
		{"misspelt kill", &Kill{Names: []string{"few"}}, fake.New(5), `there is no "few"`},
		{"misspelt pause", &Pause{Names: []string{"few"}}, fake.New(5), `there is no "few"`},
		{
			"nodes by their names",
			Compose(&Pause{Names: []string{"n1-n3", "n5"}}, &Kill{Names: []string{"n2"}}),
			fake.New(5),
			"",
		},
		{"a stranger among them", &Kill{Names: []string{"n2-n6"}}, fake.New(5), `there is no "n2-n6"`},
		{"all of them", Compose(&Partition{}, &Pause{}), minimalCluster{fake.New(5)}, "cannot pause"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := tt.nemesis.Check(tt.cluster)
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Fatalf("got %v, want %q", err, tt.want)
			}
		})
	}
}

func TestComposePlansOverlappingFaultsAndDispatchesThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		n := Compose(&Partition{}, &Pause{})
		if n.Name() != "partition,pause" || Compose(None{}).Name() != "none" || Compose().Name() != "none" {
			t.Errorf("name %q, want \"partition,pause\", and \"none\" without parts", n.Name())
		}

		faults := n.Plan(rand.New(rand.NewPCG(2, 2)), c.Nodes(), time.Minute)
		if err := schedule.Validate(faults, c.Nodes(), time.Minute); err != nil {
			t.Fatal(err)
		}

		again := n.Plan(rand.New(rand.NewPCG(2, 2)), c.Nodes(), time.Minute)
		if diff := cmp.Diff(faults, again); diff != "" {
			t.Fatalf("second plan with the same seed (-want +got):\n%s", diff)
		}

		kinds := map[string]int{}
		overlaps := 0
		for i, f := range faults {
			kinds[f.Kind]++
			if i > 0 && f.Start < faults[i-1].Stop {
				overlaps++
			}
			e, err := n.Inject(t.Context(), c, f, now)
			if err != nil {
				t.Fatal(err)
			}
			for _, l := range f.Links {
				c.Send(l.From, l.To)
			}
			if err := n.Heal(t.Context(), c, f, &e, now); err != nil || !e.IsVerified() {
				t.Fatalf("%s %s: %v, %+v; want a verified fault", f.Kind, f.Name, err, e)
			}
		}

		if kinds[PartitionKind] < 5 || kinds[PauseKind] < 5 || overlaps == 0 {
			t.Fatalf("%v, %d overlaps; want at least 5 faults of each kind, and an overlap", kinds, overlaps)
		}
		if _, err := n.Inject(t.Context(), c, harness.Fault{ID: "f9", Kind: "meteor"}, now); err == nil ||
			!strings.Contains(err.Error(), "meteor") {
			t.Fatalf("an unknown kind: %v; want an error that names it", err)
		}
	})
}
