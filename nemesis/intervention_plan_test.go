package nemesis

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

func TestPlanInterventionsIsValidAndHasEveryAct(t *testing.T) {
	const span = 40 * time.Second
	nodes := []harness.NodeID{"n1", "n2", "n3"}

	seen := map[string]bool{}
	for seed := range uint64(300) {
		plan := planInterventions(rand.New(rand.NewPCG(seed, 0)), nodes, span, schedule.Timing{})
		if err := schedule.Validate(plan, nodes, span); err != nil || len(plan) < 2 {
			t.Fatalf("seed %d: got %d faults and the error %v, want a valid plan", seed, len(plan), err)
		}

		for i, f := range plan {
			if i > 0 && f.Start <= plan[i-1].Stop {
				t.Errorf("seed %d: %s begins at %v, want it after %v", seed, f.ID, f.Start, plan[i-1].Stop)
			}

			in := f.Intervention
			for act, happens := range map[string]bool{
				"all nodes are restored": len(in.Restore) == len(nodes),
				"two are wiped":          len(in.Wipe) == 2 && len(in.Down) == 1,
				"all disks are full":     len(in.Full) == len(nodes),
				"a copy joins":           f.Spare != "" && len(in.Restore) > 0,
				"a join is aborted":      in.Abort,
				"data is kept":           in.Answer == harness.KeepData,
				"data is discarded":      in.Answer == harness.DiscardData,
				"backups differ in age": slices.ContainsFunc(in.Restore, func(r harness.Restore) bool {
					return r.Age != in.Restore[0].Age
				}),
			} {
				seen[act] = seen[act] || happens
			}
		}
	}

	for act, happened := range seen {
		if !happened {
			t.Errorf("no plan has an intervention in which %s", act)
		}
	}
}

func TestPlanInterventionsRestoresNoBackupOfAnAbandonedHistory(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3"}
	checked := 0
	for seed := range uint64(300) {
		abandoned := map[int]bool{}
		for i, f := range planInterventions(rand.New(rand.NewPCG(seed, 0)), nodes, time.Minute, schedule.Timing{}) {
			newest, in := 0, f.Intervention
			for _, r := range in.Restore {
				backup := i + 1 - r.Age
				if newest, checked = max(newest, backup), checked+len(abandoned); abandoned[backup] {
					t.Errorf("seed %d: %s restores the abandoned backup %d", seed, f.ID, backup)
				}
			}

			for later := newest + 1; len(in.Restore) == len(nodes) && later <= i+1; later++ {
				abandoned[later] = true
			}
		}
	}

	if checked == 0 {
		t.Error("no plan has a restore after all nodes were restored")
	}
}

// A run whose nemesis has no fault is unknown.
func TestPlanInterventionsIsEmptyIfOperatorHasNoTime(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3"}
	if plan := planInterventions(rand.New(rand.NewPCG(1, 0)), nodes, 10*time.Second, schedule.Timing{}); len(plan) > 0 {
		t.Errorf("got %v, want no faults", plan)
	}
}

func TestInterventionsRefuseOtherFaultsThatStopNodes(t *testing.T) {
	interventions := &Operator{Names: []string{harness.TaskIntervention}}
	if err := checkInterventionsAlone([]harness.Nemesis{interventions, &Partition{}}); err != nil {
		t.Errorf("with partitions: got %v, want no error", err)
	}
	if err := checkInterventionsAlone([]harness.Nemesis{interventions, &Kill{}}); err == nil {
		t.Error("with kills: got no error, want one")
	}
}
