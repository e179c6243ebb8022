package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
)

// thirdPartyCluster is the cluster of a third-party store, whose nodes may refuse to run on damaged
// files.
type thirdPartyCluster struct {
	*fake.Cluster
	refuses    bool
	unrepaired bool // a restored file does not help
	damaged    map[harness.NodeID]bool
}

func (c thirdPartyCluster) DamagedNodes() int { return 2 }

func (c thirdPartyCluster) RefusesDisk(name string) error {
	if name == harness.DiskBackup {
		return errors.New("it is not fair")
	}
	return nil
}

func (c thirdPartyCluster) InjectDiskFault(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	c.damaged[n] = c.damaged[n] || f.HarmsFile()
	return c.Cluster.InjectDiskFault(ctx, n, f)
}

func (c thirdPartyCluster) HealDiskFault(ctx context.Context, n harness.NodeID) error {
	c.damaged[n] = c.damaged[n] && c.unrepaired
	return c.Cluster.HealDiskFault(ctx, n)
}

func (c thirdPartyCluster) LeaveDamage(ctx context.Context, n harness.NodeID) error {
	return c.Cluster.HealDiskFault(ctx, n)
}

func (c thirdPartyCluster) Restart(ctx context.Context, n harness.NodeID) error {
	if c.refuses && c.damaged[n] {
		return harness.ErrEnded
	}
	return c.Cluster.Restart(ctx, n)
}

func TestDamageIsConfinedToOneMinority(t *testing.T) {
	c := thirdPartyCluster{Cluster: fake.New(5)}
	for seed := range uint64(200) {
		n := Compose(&Partition{}, &Pause{}, &Kill{}, &Disk{})
		if err := n.Check(c); err != nil {
			t.Fatal(err)
		}

		var damaged []harness.NodeID
		for _, f := range n.Plan(rand.New(rand.NewPCG(seed, 1)), c.Nodes(), 2*time.Minute) {
			intact := func(n harness.NodeID) bool { return !slices.Contains(damaged, n) }
			switch {
			case f.Name == harness.DiskReadErrors:
				t.Fatalf("seed %d: %+v was not named", seed, f)
			case f.Disk != nil && f.Disk.HarmsFile():
				if !f.Disk.Stays || len(f.Nodes) != 2 || damaged != nil && !slices.Equal(damaged, f.Nodes) {
					t.Fatalf("seed %d: %+v after damage to %v", seed, f, damaged)
				}
				damaged = f.Nodes
			case (f.Kind == PauseKind || f.Kind == DiskKind) && !slices.ContainsFunc(f.Nodes, intact):
				t.Fatalf("seed %d: %+v may find all its nodes down", seed, f)
			}
		}

		if damaged == nil {
			t.Fatalf("seed %d damages nothing", seed)
		}
	}

	err := (&Disk{Names: []string{harness.DiskRotten, harness.DiskBackup}}).Check(c)
	if err == nil || !strings.Contains(err.Error(), `cannot inject "backup": it is not fair`) {
		t.Errorf("got %v, want the cluster's reason", err)
	}
}

// injectAndHealAll injects and heals faults one after the other, and requires each to be verified.
func injectAndHealAll(
	t *testing.T, n harness.Nemesis, c harness.Cluster, now func() time.Duration, faults ...harness.Fault,
) {
	t.Helper()
	for _, f := range faults {
		e, err := n.Inject(t.Context(), c, f, now)
		if err = errors.Join(err, n.Heal(t.Context(), c, f, &e, now)); err != nil || !e.IsVerified() {
			t.Fatalf("%s: %v: %s, want a verified fault", f.ID, err, joinProblems(e))
		}
	}
}

func TestNodeMayRefuseToRunOnDamagedFiles(t *testing.T) {
	first, two := []harness.NodeID{"n1"}, []harness.NodeID{"n1", "n2"}
	rotten := harness.DiskFault{Rotten: 0.5, Stays: true}
	rotting := harness.DiskFault{Rotting: 0.5, Stays: true}
	for name, tt := range map[string]struct {
		cluster        thirdPartyCluster
		damage         harness.DiskFault
		alive, damaged bool
	}{
		"it runs, and the damage stays":  {thirdPartyCluster{}, rotten, true, true},
		"it refuses, and gets its file":  {thirdPartyCluster{refuses: true}, rotten, true, false},
		"it refuses for good":            {thirdPartyCluster{refuses: true, unrepaired: true}, rotten, false, true},
		"it refuses at its next restart": {thirdPartyCluster{refuses: true}, rotting, false, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := tt.cluster
			var now func() time.Duration
			c.Cluster, now = startFakeCluster(t)
			c.damaged = map[harness.NodeID]bool{}
			injectAndHealAll(t, Compose(&Disk{}, &Kill{}, &Pause{}), c, now,
				harness.Fault{ID: "f1", Kind: DiskKind, Nodes: first, Disk: &tt.damage},
				harness.Fault{ID: "f2", Kind: KillKind, Nodes: two},
				harness.Fault{ID: "f3", Kind: PauseKind, Nodes: two})
			if alive, _ := c.Alive(t.Context(), "n1"); alive != tt.alive || c.damaged["n1"] != tt.damaged {
				t.Errorf("%s: alive %v, damaged %v; want %v, %v", name, alive, c.damaged["n1"], tt.alive, tt.damaged)
			}
		})
	}
}

func TestNodeThatExitsOnAFailingDiskIsStartedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, now := startFakeCluster(t)
		c, ctx := thirdPartyCluster{Cluster: inner, damaged: map[harness.NodeID]bool{}}, t.Context()
		n := Compose(&Disk{}, &Kill{})
		full := harness.Fault{ID: "f1", Kind: DiskKind, Nodes: c.Nodes()[:1], Disk: &harness.DiskFault{Full: true}}
		e, err := n.Inject(ctx, c, full, now)
		c.WriteToDisk("n1")
		if err := errors.Join(err, c.Kill(ctx, "n1")); err != nil {
			t.Fatal(err)
		}
		injectAndHealAll(t, n, c, now, harness.Fault{ID: "f2", Kind: KillKind, Nodes: c.Nodes()[:2]})
		err = n.Heal(ctx, c, full, &e, now)
		if alive, _ := c.Alive(ctx, "n1"); err != nil || !alive || !e.IsVerified() {
			t.Errorf("alive %v, %v: %s; want a live node and a verified fault", alive, err, joinProblems(e))
		}
	})
}
