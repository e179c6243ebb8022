package nemesis_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
)

func TestEveryKindHasATurnAndOnlyAimedFaultsOverlapOthers(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	for seed := range uint64(100) {
		turns := nemesis.Turns{Windows: seed%2 == 0, Events: []string{"handoff"}}
		var parts []harness.Nemesis
		for _, k := range nemesis.Kinds() {
			parts = append(parts, k.New(nil, turns.Timing(k.Name)))
		}

		span := time.Duration(10+seed) * time.Second
		plan := turns.Of(nemesis.Compose(parts...)).Plan(rand.New(rand.NewPCG(seed, 0)), nodes, span)
		kinds, aimed := map[string]bool{}, 0
		for i, f := range plan {
			kinds[f.Kind] = true
			overlaps := slices.ContainsFunc(plan[:i], func(g harness.Fault) bool { return f.Start < g.Stop })
			if f.On != nil && f.Shape == nil {
				aimed++
			}
			change := turns.Windows && f.Kind == nemesis.MembershipKind // a member is away already
			if overlaps != (f.On != nil) && !change && (!turns.Windows || f.Shape == nil) {
				t.Fatalf("seed %d: overlaps: %t: %+v; want overlaps only for aimed faults, changes and windows",
					seed, overlaps, f)
			}
		}

		behind := slices.ContainsFunc(plan, func(away harness.Fault) bool {
			return away.On == nil && away.Shape == nil && len(away.Nodes) == 1 &&
				slices.ContainsFunc(plan, func(f harness.Fault) bool {
					return f.Kind == nemesis.MembershipKind && away.Start < f.Start &&
						f.Start < away.Stop && !slices.Equal(f.Nodes, away.Nodes)
				})
		})
		if behind != turns.Windows {
			t.Errorf("seed %d: a member is behind when a change begins: %t", seed, behind)
		}

		if err := schedule.Validate(plan, nodes, span); err != nil || len(kinds) != len(parts) ||
			turns.Windows != (aimed == 5) || plan[len(plan)-1].Kind != nemesis.DiskKind {
			t.Fatalf("seed %d: %v, %d aimed faults, kinds %v", seed, err, aimed, kinds)
		}
	}
}

func TestRotatingPartitionLeavesNoGap(t *testing.T) {
	p := nemesis.Partition{Names: []string{nemesis.Rotating}}
	plan := p.Plan(rand.New(rand.NewPCG(1, 0)), []harness.NodeID{"n1", "n2", "n3"}, time.Minute)
	isolated := map[harness.NodeID]bool{}
	for i, f := range plan[1:4] {
		isolated[f.Nodes[0]] = true
		if f.Start >= plan[i].Stop || len(isolated) != i+1 || len(f.Links) != 4 {
			t.Errorf("%+v follows %+v, want an overlapping isolation of another node", f, plan[i])
		}
	}
}

func TestTransfersAreResetWhileAMemberIsBehind(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	turns := nemesis.Turns{Windows: true}
	for seed := range uint64(20) {
		plan := turns.Of(nemesis.Compose(
			&nemesis.Membership{Timing: turns.Timing(nemesis.MembershipKind)},
			&nemesis.Kill{Names: []string{"one"}}, &nemesis.Packet{Names: []string{"reset"}},
		)).Plan(rand.New(rand.NewPCG(seed, 0)), nodes, 25*time.Second)
		away, change, aimed := plan[0], plan[1], plan[2]
		if away.Kind != nemesis.KillKind || change.Kind != nemesis.MembershipKind ||
			aimed.Name != "reset" || !aimed.On.SameNode || aimed.Start != change.Start {
			t.Errorf("seed %d: the plan begins with %+v", seed, plan[:3])
		}
	}
}

func TestFaultsForAChangeHaveNoTurnOfTheirOwn(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	turns := nemesis.Turns{Windows: true, Changes: true, Outage: time.Second, Tolerated: 1, Nodes: 5}
	if turns.Length("partition=isolate") != 0 || turns.Length("kill=one+all") == 0 {
		t.Error("the wrong kinds have a turn")
	}

	for seed := range uint64(20) {
		plan := turns.Of(nemesis.Compose(
			&nemesis.Kill{Names: []string{"one"}},
			&nemesis.Partition{Names: []string{"isolate"}, Timing: turns.Timing(nemesis.PartitionKind)},
			&nemesis.Membership{Timing: turns.Timing(nemesis.MembershipKind)},
		)).Plan(rand.New(rand.NewPCG(seed, 0)), nodes, 16*time.Second)
		if len(plan) != 4 || plan[1].Kind != nemesis.MembershipKind || plan[2].On == nil || plan[3].On == nil {
			t.Fatalf("seed %d: %+v, want 4 faults, ending with a change and two triggered faults", seed, plan)
		}
		cutOff := plan[3].Kind == nemesis.PartitionKind && plan[3].On.Lasts > 0
		if plan[0].Kind == nemesis.KillKind && !cutOff {
			t.Errorf("seed %d: no member is isolated while data moves: %+v", seed, plan)
		}
	}
}
