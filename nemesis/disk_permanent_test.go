package nemesis

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
)

func TestDiskReplacesTheDataOfOneNode(t *testing.T) {
	names := []string{harness.DiskRollback, harness.DiskWipe, harness.DiskBackup}
	for seed := range uint64(50) {
		hit := map[harness.NodeID]bool{}
		n := Compose(&Disk{Names: names}, &Kill{}, &Partition{})
		for _, f := range n.Plan(rand.New(rand.NewPCG(seed, 1)), fake.New(5).Nodes(), 2*time.Minute) {
			if f.Disk != nil {
				hit[f.Nodes[0]] = true
			}
		}

		if len(hit) != 1 {
			t.Errorf("seed %d replaces the data of %v, want one node", seed, hit)
		}
	}
}

func TestDisasterEndsWithoutPartitions(t *testing.T) {
	pairs := 0
	for seed := range uint64(50) {
		n := Compose(&Disk{Names: []string{harness.DiskDisaster}}, &Partition{})
		plan := n.Plan(rand.New(rand.NewPCG(seed, 1)), fake.New(5).Nodes(), 2*time.Minute)
		for _, d := range plan {
			for _, p := range plan {
				if d.Kind != DiskKind || p.Kind != PartitionKind {
					continue
				}
				if pairs++; p.Start < d.Stop+runTimeOnOldDisk && d.Stop < p.Stop {
					t.Fatalf("seed %d: a partition from %v to %v overlaps the recovery at %v", seed, p.Start, p.Stop, d.Stop)
				}
			}
		}
	}

	if pairs == 0 {
		t.Error("no plan has both a disaster and a partition")
	}
}

// wipeSurvivingCluster runs a third-party store that claims to survive wipes, but not rollbacks.
type wipeSurvivingCluster struct{ *fake.Cluster }

func (wipeSurvivingCluster) LeaveDamage(context.Context, harness.NodeID) error { return nil }
func (wipeSurvivingCluster) RefusesDisk(string) error                          { return nil }
func (wipeSurvivingCluster) DamagedNodes() int                                 { return 1 }

func (wipeSurvivingCluster) OnlyByName(kind string) error {
	if kind == "disk=rollback" {
		return errors.New("it is not claimed")
	}
	return nil
}

func TestPlanMarksTheDiskLossesThatTheStoreClaimsToSurvive(t *testing.T) {
	c, d := wipeSurvivingCluster{fake.New(3)}, &Disk{Names: []string{"wipe", "rollback", "rotten"}}
	if err := d.Check(c); err != nil {
		t.Fatal(err)
	}

	got := map[string]bool{}
	for _, f := range d.Plan(rand.New(rand.NewPCG(1, 1)), c.Nodes(), time.Minute) {
		got[f.Name] = f.Disk.Tolerated
	}
	if want := map[string]bool{"wipe": true, "rollback": false, "rotten": false}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
