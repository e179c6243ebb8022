package nemesis

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/nemesis/schedule"
)

func planPartitions(t *testing.T, names ...string) []harness.Fault {
	t.Helper()
	c := fake.New(5)
	p := &Partition{Names: names}
	if err := p.Check(c); err != nil {
		t.Fatal(err)
	}
	plan := p.Plan(rand.New(rand.NewPCG(1, 1)), c.Nodes(), time.Minute)
	if err := schedule.Validate(plan, c.Nodes(), time.Minute); err != nil || len(plan) == 0 {
		t.Fatalf("%d faults, %v; want a valid plan with faults", len(plan), err)
	}
	return plan
}

func TestFlappingLinkIsBlockedRepeatedly(t *testing.T) {
	plan := planPartitions(t, "flapping")
	again := 0
	for i, f := range plan {
		if f.Name != "flapping" || len(f.Links) != 2 || f.Stop-f.Start > flapInterval ||
			f.Stop-f.Start < flapInterval/2 {
			t.Errorf("got %+v, want two links that flap for %v to %v", f, flapInterval/2, flapInterval)
		}
		if i > 0 && slices.Equal(f.Links, plan[i-1].Links) {
			again++
			if f.Start-plan[i-1].Stop != flapInterval {
				t.Errorf("%s begins %v after the end of the one before", f.ID, f.Start-plan[i-1].Stop)
			}
		}
	}

	if again == 0 {
		t.Errorf("no link was cut twice: %+v", plan)
	}
}

func TestStutteringNodeIsPausedRepeatedly(t *testing.T) {
	plan := (&Pause{Names: []string{"stutter"}}).Plan(rand.New(rand.NewPCG(1, 1)), fake.New(5).Nodes(), time.Minute)
	again := 0
	for i, f := range plan {
		if f.Name != "stutter" || len(f.Nodes) != 1 || f.Stop-f.Start > stutterPauseTime {
			t.Errorf("got %+v, want one node that stutters for at most %v", f, stutterPauseTime)
		}
		if i > 0 && f.Start-plan[i-1].Stop == stutterRunTime && slices.Equal(f.Nodes, plan[i-1].Nodes) {
			again++
		}
	}
	if again < len(plan)/3 {
		t.Errorf("%d of %d stops follow another of the same node", again, len(plan))
	}
}

func TestExplicitGroupsArePartitioned(t *testing.T) {
	for _, f := range planPartitions(t, "n1-n2_n3") {
		want := []harness.Link{
			{From: "n1", To: "n3"},
			{From: "n2", To: "n3"},
			{From: "n3", To: "n1"},
			{From: "n3", To: "n2"},
		}
		if !slices.Equal(f.Links, want) {
			t.Errorf("%s cuts %v, want %v", f.ID, f.Links, want)
		}
	}
	if err := (&Partition{Names: []string{"n1_n9"}}).Check(fake.New(5)); err == nil ||
		!strings.Contains(err.Error(), `no node "n9"`) {
		t.Errorf("a map of strangers: %v; want an error that names n9", err)
	}
}

func TestClientPartitionsBlockOnlyClientLinks(t *testing.T) {
	for name, side := range map[string]int{
		"client-one": 1, "client-minority": 2,
		"client-majority": 3, "client-one-way": 1, "clients_n4-n5": 2,
	} {
		for _, f := range planPartitions(t, name) {
			to, from := map[harness.NodeID]bool{}, map[harness.NodeID]bool{}
			for _, l := range f.Links {
				switch harness.Clients {
				case l.From:
					to[l.To] = true
				case l.To:
					from[l.From] = true
				default:
					t.Errorf("%s cuts %v, which is between nodes", name, l)
				}
			}
			if name == "client-one-way" && len(to)+len(from) != 1 ||
				name != "client-one-way" && (len(to) != side || !maps.Equal(to, from)) {
				t.Errorf("%s cuts %v, want one link if one-way, or else %d in each direction", name, f.Links, side)
			}
		}
	}
}

func TestClientPartitionIsVerifiedOnClientLinks(t *testing.T) {
	for leak, want := range map[bool]string{
		false: "",
		true:  "during: 1 of 2 links were not blocked, among them clients->n2",
	} {
		synctest.Test(t, func(t *testing.T) {
			c, now := startFakeCluster(t)
			c.SetDefects(func(d *fake.Defects) { d.CutLeaks = leak })
			f := harness.Fault{
				ID: "f1", Kind: PartitionKind, Name: "client-one",
				Nodes: []harness.NodeID{"n2"}, Links: []harness.Link{
					{From: harness.Clients, To: "n2"}, {From: "n2", To: harness.Clients},
				},
			}

			p := &Partition{}
			e, err := p.Inject(t.Context(), c, f, now)
			if err != nil {
				t.Fatal(err)
			}
			if c.Send("n2", harness.Clients) || !c.Send("n2", "n1") || !c.Send(harness.Clients, "n1") {
				t.Error(
					"n2 answers clients, or nodes do not hear each other, or clients hear nobody",
				)
			}

			if err := p.Heal(t.Context(), c, f, &e, now); err != nil || !c.Healthy() {
				t.Fatalf("Heal() = %v, want nil and a healthy cluster", err)
			}
			if got := joinProblems(e); e.IsVerified() == leak || !strings.HasPrefix(got, want) {
				t.Errorf("leaks %v: problems %q, want %q", leak, got, want)
			}
		})
	}
}

// If dead nodes have no network, their links cannot be probed. That does not fail verification,
// whether one node or all are dead. The partition must still drop a packet.
func TestLinksOfDeadNodesWithoutANetworkAreNoFailures(t *testing.T) {
	for _, dead := range []int{1, 5} {
		synctest.Test(t, func(t *testing.T) {
			c, now := startFakeCluster(t)
			c.SetDefects(func(d *fake.Defects) { d.ProbeOmitsDead = true })
			all := func(do func(context.Context, harness.NodeID) error) {
				for _, n := range c.Nodes()[5-dead:] {
					if err := do(t.Context(), n); err != nil {
						t.Fatal(err)
					}
				}
			}

			all(c.Kill)
			f := harness.Fault{ID: "f1", Kind: PartitionKind, Name: "isolate", Nodes: []harness.NodeID{"n5"}}
			p := &Partition{}
			e, err := p.Inject(t.Context(), c, f, now)
			if err != nil || len(e.Problems) > 0 {
				t.Fatalf("%d dead: inject: %v, %+v; want no problems", dead, err, e)
			}

			all(c.Restart)
			c.Send("n1", "n5")
			all(c.Kill)
			if err := p.Heal(t.Context(), c, f, &e, now); err != nil || !e.IsVerified() {
				t.Errorf("%d dead: heal: %v, %+v; want it verified", dead, err, e)
			}
		})
	}
}

// A fault with nodes but no links, such as one whose role was resolved, isolates those nodes.
func TestSideWithoutLinksIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		f := harness.Fault{ID: "f1", Kind: PartitionKind, Name: "coordinator", Nodes: []harness.NodeID{"n2"}}
		p := &Partition{}
		e, err := p.Inject(t.Context(), c, f, now)
		if err != nil || c.Send("n2", "n1") || c.Send("n5", "n2") || !c.Send("n1", "n3") {
			t.Fatalf("%v: n2 is not cut off, or others are", err)
		}
		if err := p.Heal(t.Context(), c, f, &e, now); err != nil || !e.IsVerified() || !c.Healthy() {
			t.Fatalf("%v, %+v; want a verified fault and a healthy cluster", err, e)
		}
	})
}

// A fault affects exactly the named nodes. Duplicates in the name count once.
func TestFaultTargetsTheNamedNodes(t *testing.T) {
	for _, n := range []harness.Nemesis{
		&Pause{Names: []string{"n4-n2-n4", "one"}},
		&Kill{Names: []string{"n4-n2-n4", "rolling"}},
	} {
		named := 0
		for _, f := range n.Plan(rand.New(rand.NewPCG(1, 1)), fake.New(5).Nodes(), time.Minute) {
			if f.Name == "n4-n2-n4" {
				if named++; !slices.Equal(f.Nodes, []harness.NodeID{"n2", "n4"}) {
					t.Errorf("%s: %+v, want the nodes n2 and n4", n.Name(), f)
				}
			}
		}
		if named == 0 {
			t.Errorf("%s: nobody was struck by name", n.Name())
		}
	}
}

func TestOptInFaultsArePlannedOnlyByName(t *testing.T) {
	for _, f := range planPartitions(t) {
		if f.Role != nil || f.Name == "flapping" {
			t.Errorf("%s was planned without being asked for: %+v", f.ID, f)
		}
	}

	names := map[string]bool{}
	for _, f := range (&Kill{Names: []string{"coordinator", "replicas", "hint-holder"}}).Plan(
		rand.New(rand.NewPCG(1, 1)), fake.New(5).Nodes(), time.Minute) {
		if f.Role == nil || f.Role.Name != f.Name || len(f.Nodes) > 0 ||
			(f.Role.Count > 0) != (f.Name == harness.Replicas) {
			t.Errorf("got %+v, want a fault with the role of its name and no nodes", f)
		}
		names[f.Name] = true
	}

	if len(names) != 3 {
		t.Errorf("planned %v, want 3 names", names)
	}
}

func TestRoleOfAllNodesLeavesNothingToCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		f := harness.Fault{
			ID: "f1", Kind: PartitionKind, Name: harness.PreferenceList, Nodes: c.Nodes(),
			Role: &harness.Role{Name: harness.PreferenceList},
		}
		var p Partition
		e, err := p.Inject(t.Context(), c, f, now)
		if err == nil {
			err = p.Heal(t.Context(), c, f, &e, now)
		}
		if err != nil || !e.Missed || len(e.Problems) != 1 || !c.Healthy() {
			t.Errorf("%v, %+v, want a fault that has missed", err, e)
		}
	})
}
