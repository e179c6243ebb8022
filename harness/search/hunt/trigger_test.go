package hunt

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/search/repro"
)

// FollowLog shows that n3 begins a handoff after two seconds.
func (s *fakeStore) FollowLog(ctx context.Context, n harness.NodeID, w io.Writer) (err error) {
	select {
	case <-time.After(2 * time.Second):
		_, err = fmt.Fprintf(w, "%100000s\nsending from %s\n", "a long line", n)
	case <-ctx.Done():
	}
	return err
}

func TestReplayedFaultWaitsForItsEvent(t *testing.T) {
	for within, want := range map[time.Duration]string{
		time.Minute: `[n3] at 3s for 1s, by "n3"`, time.Second: `[n1] at 2s for 1s, by ""`,
	} {
		synctest.Test(t, func(t *testing.T) {
			s, c := newFakeStore(), repro.Case{Failure: "a under kill"}
			c.Test = engine.Test{Nemesis: "kill", Time: 3 * time.Second, Rate: 30}
			c.Faults = []harness.Fault{{
				ID: "f1", Kind: "kill", Nodes: []harness.NodeID{"n1"}, Start: time.Second,
				Stop: 2 * time.Second, On: &harness.Trigger{Event: "handoff", Within: within, SameNode: true},
			}}

			store := s.describe()
			store.Crashes.Events = map[string]string{"handoff": "from n3$"}
			res, err := replay.RunCase(t.Context(), c.Encode(), replay.Options{
				Store: store, ExternalNodes: s,
			})
			if err != nil || res.Verdict != harness.Valid {
				t.Fatalf("got %v, %q; want a valid run", err, res.Reasons)
			}

			e := res.Faults[0].Evidence
			got := fmt.Sprintf("%v at %v for %v, by %q", res.Faults[0].Fault.Nodes,
				e.Injected.Round(time.Second), (e.Healed - e.Injected).Round(time.Second), e.TriggeredBy)
			if got != want || *res.Plan.Schedule[0].On != *c.Faults[0].On {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

// slowHealCluster takes long to heal a partition.
type slowHealCluster struct{ *fakeStore }

func (s slowHealCluster) Mend(ctx context.Context, fault string) error {
	time.Sleep(6 * time.Second)
	return s.Cluster.Mend(ctx, fault)
}

func TestRotatingPartitionHasNoGapOnASlowMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		res, err := launch.Run(t.Context(), launch.Job{
			Nemesis: "partition=rotating", Rate: 10,
			Store: s.describe(), ExternalNodes: slowHealCluster{s},
		})
		if err != nil || res.Verdict != harness.Valid {
			t.Fatalf("got %v, %q; want a valid run", err, res.Reasons)
		}
		for i, f := range res.Faults[1:4] {
			if last := res.Faults[i].Evidence; f.Evidence.Injected > last.Healed {
				t.Errorf("%s began at %v, after %v; want no gap", f.Fault.ID, f.Evidence.Injected, last.Healed)
			}
		}
	})
}

// slowRestartCluster takes long to restart a node.
type slowRestartCluster struct{ *fakeStore }

func (s slowRestartCluster) Restart(ctx context.Context, n harness.NodeID) error {
	time.Sleep(time.Second)
	return s.fakeStore.Restart(ctx, n)
}

func TestRotatingKillsHaveNoGapAndFindOnlyRealLosses(t *testing.T) {
	verdicts := map[string]harness.Verdict{"": harness.Valid, "d": harness.Invalid}
	for undeletes, want := range verdicts {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.undeletes = undeletes
			res, err := launch.Run(t.Context(), launch.Job{
				Nemesis: "kill=rotating", Workload: "delete",
				Store: s.describe(), ExternalNodes: slowRestartCluster{s},
			})
			if err != nil || res.Verdict != want {
				t.Fatalf("got %v, %q; want the verdict %s", err, res.Reasons, want)
			}
			for i, f := range res.Faults[1:4] {
				restarted := res.Faults[i].Evidence.Healed - time.Second
				if f.Evidence.Injected > restarted {
					t.Errorf("%s began at %v, after %v; want no gap", f.Fault.ID, f.Evidence.Injected, restarted)
				}
			}
		})
	}
}
