package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/nemesis/schedule"
)

// powerCutCluster is a fake cluster whose power cuts have a scripted result.
type powerCutCluster struct {
	*fake.Cluster
	cut      harness.PowerCut
	survives bool // processes do not end
	refusal  error
	failure  error
}

func (c powerCutCluster) World() string       { return "docker" }
func (c powerCutCluster) PreparePower() error { return c.refusal }

func (c powerCutCluster) CutPower(ctx context.Context, n harness.NodeID) (harness.PowerCut, error) {
	if c.survives {
		return c.cut, nil
	}
	return c.cut, errors.Join(c.Kill(ctx, n), c.failure)
}

func TestPowerLossFailuresAreDetected(t *testing.T) {
	good := harness.PowerCut{FilesBefore: 2, SyncedKept: true}
	both := harness.PowerCut{FilesBefore: 2, SyncedKept: true, UnsyncedKept: true}
	elsewhere := harness.PowerCut{FilesBefore: 2, SyncedKept: true, RecordsOutside: true, Outside: `"/kv"`}
	for want, cluster := range map[string]powerCutCluster{
		"":                                {cut: good},
		"kept a file that was not synced": {cut: both},
		"lost data that was synced":       {cut: harness.PowerCut{FilesBefore: 2}},
		"the data directory has no files": {cut: harness.PowerCut{SyncedKept: true}},
		`keeps records in "/kv"`:          {cut: elsewhere},
		"during: n1 is alive":             {cut: good, survives: true},
		"did not lose power: refused":     {cut: good, failure: errors.New("refused")},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, now := startFakeCluster(t)
			cluster.Cluster = c
			p, f := &Power{}, harness.Fault{ID: "f1", Kind: PowerKind, Nodes: c.Nodes()[:2]}
			e, _ := p.Inject(t.Context(), cluster, f, now)
			if err := p.Heal(t.Context(), cluster, f, &e, now); err != nil {
				t.Fatal(err)
			}
			if e.IsVerified() != (want == "") || !strings.Contains(joinProblems(e), want) {
				t.Errorf("got %q, want %q", joinProblems(e), want)
			}
			if alive, _ := c.Alive(t.Context(), "n1"); !alive {
				t.Errorf("%s: n1 was not started again", want)
			}
		})
	}
}

// tearRecordingCluster is a cluster that records the seeds with which its nodes tear writes.
type tearRecordingCluster struct {
	powerCutCluster
	seeds chan uint32
}

func (c tearRecordingCluster) TearPower(ctx context.Context, n harness.NodeID, seed uint32) (harness.PowerCut, error) {
	c.seeds <- seed
	return c.CutPower(ctx, n)
}

func TestMostPowerLossesTearWritesDifferentlyOnEachNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := startFakeCluster(t)
		plan := (&Power{Names: []string{"all"}}).Plan(rand.New(rand.NewPCG(1, 1)), c.Nodes(), time.Hour)
		intact := powerCutCluster{Cluster: c, cut: harness.PowerCut{SyncedKept: true}}
		cluster := tearRecordingCluster{intact, make(chan uint32, len(plan)*len(c.Nodes()))}
		torn := 0
		if plan[0].Tear != 0 {
			t.Error("the first power loss may keep all unsynced data, so a missing sync could pass")
		}

		for _, f := range plan {
			if _, err := new(Power).Inject(t.Context(), cluster, f, now); err != nil {
				t.Fatal(err)
			}
			torn += int(min(f.Tear, 1))
		}

		close(cluster.seeds)
		seeds := map[uint32]bool{}
		for seed := range cluster.seeds {
			seeds[seed] = true
		}
		if torn <= len(plan)/2 || torn == len(plan) || len(seeds) != torn*len(c.Nodes()) {
			t.Errorf("%d of %d faults tore writes, with %d seeds", torn, len(plan), len(seeds))
		}
	})
}

// optInPowerCluster is a cluster that allows power loss only if it is named explicitly.
type optInPowerCluster struct{ powerCutCluster }

func (optInPowerCluster) OnlyByName(kind string) error {
	if kind == PowerKind {
		return errors.New("no data directory")
	}
	return nil
}

func TestAllSaysWhyItLeavesPowerLossOut(t *testing.T) {
	c := fake.New(3)
	for want, cluster := range map[string]harness.Cluster{
		"no loop devices":   powerCutCluster{Cluster: c, refusal: errors.New("no loop devices")},
		"no data directory": optInPowerCluster{powerCutCluster{Cluster: c}},
		"use a target file": c,
	} {
		all := ComposeSupported(killFaults.New(nil, schedule.Timing{}), powerFaults.New(nil, schedule.Timing{}))
		err := all.Check(cluster)
		if left := skippedBy(all); err != nil || all.Name() != KillKind || len(left) != 1 ||
			!strings.Contains(left[0].Why, want) {
			t.Errorf("got %s without %+v, %v, want %q", all.Name(), left, err, want)
		}
	}
}
