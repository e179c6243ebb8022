package runner_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator"
	"cartwheel/harness/runner"
	"cartwheel/nemesis"
)

// joiningStore is a store and its nemesis. n5 is a member only while a membership fault is active,
// and other faults do nothing.
type joiningStore struct {
	*store
	nemesis.None
	joined atomic.Bool
	boots  time.Duration // how long n5 takes to start
}

func (j *joiningStore) Name() string { return "joining" }

func (j *joiningStore) Members(c harness.Cluster) []harness.NodeID {
	if j.joined.Load() {
		return c.Nodes()
	}
	return c.Nodes()[:4]
}

func (j *joiningStore) Running(string) harness.NodeID {
	if j.joined.Load() {
		return "n5"
	}
	return ""
}

func (j *joiningStore) Inject(
	_ context.Context, _ harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	if f.Kind == nemesis.MembershipKind {
		time.Sleep(j.boots)
		j.joined.Store(true)
		time.Sleep(3 * time.Second)
	}
	return harness.Evidence{Injected: now(), Probes: []harness.Probe{{Want: true, Got: true}}}, nil
}

func (j *joiningStore) Heal(
	_ context.Context, _ harness.Cluster, _ harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	e.Healed = now()
	return nil
}

// newJoinFixture has an outage from 1 s to 9 s, and a join at 10 s.
func newJoinFixture(t *testing.T) *fixture {
	fx := newFixture(storeBugs{}, 1)
	o, j := &fx.options, &joiningStore{store: fx.store}
	o.Target, o.Nemesis = j, j
	o.Schedule = []harness.Fault{
		{ID: "f1", Kind: nemesis.PauseKind, Name: "one", Start: time.Second, Stop: 9 * time.Second},
		{ID: "f2", Kind: nemesis.MembershipKind, Name: "join", Start: 10 * time.Second, Stop: 14 * time.Second},
	}
	o.Time = 15 * time.Second
	o.Workload.Generator = func(harness.Setup) harness.Generator {
		return generator.Stagger(80, 1, putGenerator{t})
	}
	return fx
}

func TestKeysThatAReplicaMissedAreReadThroughANewMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newJoinFixture(t)
		fx.options.Workload.Rereads = true
		_, h, err := fx.run(t)
		if err != nil {
			t.Fatal(err)
		}

		missed, read := 0, map[string]bool{}
		for _, op := range h {
			switch {
			case op.Kind != harness.OK:
			case op.F == harness.Put && time.Second < op.Time && op.Time < 9*time.Second:
				missed++
			case op.F == harness.Get && op.Node == "n5" && 10*time.Second < op.Time && op.Time < 13*time.Second:
				read[op.Key] = true
			}
		}

		if len(read) < missed*2/5 {
			t.Errorf("%d of %d keys were read through the new member", len(read), missed)
		}
	})
}

func TestEarlierKeysAreReadThroughANewMemberWithoutAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newJoinFixture(t)
		fx.options.Workload.Rereads, fx.options.Schedule = true, fx.options.Schedule[1:]
		_, h, err := fx.run(t)
		if err != nil {
			t.Fatal(err)
		}

		join := fx.options.Schedule[0].Start
		isEarlier, read := map[string]bool{}, map[string]bool{}
		for _, op := range h {
			switch {
			case op.Kind != harness.OK:
			case op.F == harness.Put:
				isEarlier[op.Key] = op.Time < join
			case op.F == harness.Get && op.Time < join:
				t.Errorf("%s was read at %v, before any fault", op.Key, op.Time)
			case op.F == harness.Get && op.Node == "n5" && isEarlier[op.Key]:
				read[op.Key] = true
			}
		}

		if len(read) < 100 {
			t.Errorf("%d earlier keys were read through the new member, want the latest 100", len(read))
		}
	})
}

func TestThreadThatMovesToANewMemberIsANewProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newJoinFixture(t)
		fx.options.Workload = newFixture(storeBugs{}, 1).options.Workload // it uses all threads
		_, h, err := fx.run(t)
		if err != nil {
			t.Fatal(err)
		}

		nodeOf, hasMoved := map[int]harness.NodeID{}, false
		for _, op := range h {
			if op.Process < 0 {
				continue
			}
			if n, seen := nodeOf[op.Process]; seen && n != op.Node {
				t.Fatalf("process %d called %s and then %s, want one node for a session", op.Process, n, op.Node)
			}
			nodeOf[op.Process], hasMoved = op.Node, hasMoved || op.Node == "n5"
		}

		if !hasMoved {
			t.Error("no thread moved to the new member")
		}
	})
}

func TestClusterIsFilledOnceForFaultsThatAreAimedAtATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		series, filled := &runner.Series{}, newStore(storeBugs{})
		var counts []int
		for _, aimed := range []bool{false, true, true} {
			fx := newJoinFixture(t)
			o := &fx.options
			o.Series = series
			o.Connect = func(harness.Plan) harness.Target { return filled }
			o.Workload.Terms.Can = []string{harness.Get, harness.Put}
			if aimed {
				o.Schedule[0].On = &harness.Trigger{During: nemesis.MembershipKind, Within: time.Second}
			}
			if _, _, err := fx.run(t); err != nil {
				t.Fatal(err)
			}
			counts = append(counts, filled.writes)
		}

		if want := []int{0, 8000, 8000}; !slices.Equal(counts, want) {
			t.Errorf("the cluster had %v further keys, want %v", counts, want)
		}
	})
}

func TestMemberStaysAwayUntilASlowChangeHasBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newJoinFixture(t)
		o := &fx.options
		o.Nemesis.(*joiningStore).boots = 6 * time.Second
		o.Recovery = runner.Observed
		o.Schedule[0].Stop = 12 * time.Second
		o.Schedule = append(o.Schedule, harness.Fault{
			ID: "f3", Kind: nemesis.PauseKind, Name: "one", Start: 10 * time.Second,
			Stop: 11 * time.Second,
			On:   &harness.Trigger{During: nemesis.MembershipKind, Within: time.Minute},
		})
		res, _, err := fx.run(t)
		if err != nil {
			t.Fatal(err)
		}
		if healed := res.Faults[0].Evidence.Healed; healed.Round(time.Second) != 18*time.Second {
			t.Errorf("the node returned at %v, want 2 s after the change began at 16 s", healed)
		}
	})
}

func TestSlowChangeThatIsUndoneStillOutlastsTheTombstones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newJoinFixture(t)
		o := &fx.options
		o.Nemesis.(*joiningStore).boots = 6 * time.Second
		o.Recovery = runner.Observed
		o.Workload.Terms.TimeLimits.Tombstones = 3 * time.Second
		o.Schedule[0].On = &harness.Trigger{During: nemesis.MembershipKind, Within: time.Second}
		o.Schedule[1].Then = harness.ChangeIsUndone
		res, _, err := fx.run(t)
		if err != nil {
			t.Fatal(err)
		}
		if e := res.Faults[1].Evidence; (e.Healed - e.Injected).Round(time.Second) != 5*time.Second {
			t.Errorf("the change lasted from %v to %v, want 5s", e.Injected, e.Healed)
		}
	})
}
