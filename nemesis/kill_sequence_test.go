package nemesis

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
)

// deadAt lists the nodes that a plan keeps dead at a time.
func deadAt(plan []harness.Fault, at time.Duration) (dead []harness.NodeID) {
	for _, f := range plan {
		if f.Kind == KillKind && f.Start <= at && at < f.Stop {
			dead = append(dead, f.Nodes...)
		}
	}
	return dead
}

func TestSequencesOfKills(t *testing.T) {
	for seed := range uint64(50) {
		nodes := fake.New(3 + 2*int(seed%2)).Nodes()
		plan := func(name string) []harness.Fault {
			k := &Kill{Names: []string{name}}
			return k.Plan(rand.New(rand.NewPCG(seed, 0)), nodes, 20*time.Second)
		}
		p := plan(behindSequenceName)
		if dead := deadAt(p, p[0].Stop); len(p) != 2 || len(dead) != 1 || dead[0] == p[0].Nodes[0] ||
			p[0].Stop-p[0].Start < 8*time.Second {
			t.Errorf("behind: %v, want a kill of at least 8s that overlaps the kill of another node", p)
		}

		p = plan(absentSequenceName)
		for _, f := range p[1:] {
			if dead := deadAt(p, f.Start); len(p) != len(nodes) || len(dead) != 2 || dead[0] != p[0].Nodes[0] {
				t.Errorf("absent: %v, want the first node dead during each other kill", p)
			}
		}

		p = plan(Promote)
		running := slices.DeleteFunc(slices.Clone(nodes), func(n harness.NodeID) bool {
			return slices.Contains(deadAt(p, p[1].Stop), n) || slices.Contains(p[0].Nodes, n)
		})
		if len(deadAt(p, p[1].Stop)) != len(nodes)/2 || !slices.Equal(running, p[1].Nodes) {
			t.Errorf("promote: %v, want the promoted nodes to run while a minority is dead", p)
		}
	}
}

func TestLongAbsenceLeavesMostOfItsTimeForWrites(t *testing.T) {
	whole := harness.Fault{Name: absentSequenceName, Nodes: fake.New(3).Nodes(), Stop: 40 * time.Second}

	plan := planKillSequence(rand.New(rand.NewPCG(1, 0)), whole)
	if len(plan) != 3 || plan[1].Start != 28*time.Second || plan[2].Stop >= plan[0].Stop {
		t.Errorf("got %v, want the kills of the two other nodes between 28s and 40s", plan)
	}
}

func TestSequenceLastsAsLongAsTheLongestFault(t *testing.T) {
	k := &Kill{Names: []string{absentSequenceName}}
	k.Timing.FaultMin, k.Timing.FaultMax = 20*time.Second, 40*time.Second

	for seed := range uint64(20) {
		plan := k.Plan(rand.New(rand.NewPCG(seed, 0)), fake.New(3).Nodes(), 33*time.Second)
		if len(plan) != 3 || plan[0].Stop < 31*time.Second {
			t.Errorf("seed %d: got %v, want one absence until 31s of the load's 33s", seed, plan)
		}
	}
}

func TestDamagedNodeIsPromoted(t *testing.T) {
	nodes := fake.New(3).Nodes()
	for seed := range uint64(20) {
		plan := (&Kill{Names: []string{Promote}}).Plan(rand.New(rand.NewPCG(seed, 0)), nodes, 20*time.Second)
		for _, id := range []string{"d1", "d2"} {
			plan = append(plan, harness.Fault{
				ID: id, Kind: DiskKind, Nodes: nodes[:1], Start: time.Second, Stop: 2 * time.Second,
				Disk: &harness.DiskFault{Rotten: 0.5, Stays: true},
			})
		}
		p := moveDamageIntoPromotion(plan, harness.Layout{})
		all := slices.Sorted(slices.Values(deadAt(p, p[2].Start)))
		if len(p) != 4 || p[1].Nodes[0] != nodes[0] || p[3].Start <= p[1].Start || p[3].Stop >= p[1].Stop ||
			!slices.Equal(all, nodes) {
			t.Errorf("seed %d: %v, want the damage within the promotion", seed, p)
		}
	}
}
