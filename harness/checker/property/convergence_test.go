package property_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
)

var convergenceSeeds = flag.Uint64("convergence-seeds", 500, "runs of TestVerdictMatchesTrueFinalState")

// A convergenceCase is a run of a [replicatedStore]: 6 s of load, and time to converge.
type convergenceCase struct {
	replicaDesign
	seed      uint64
	workload  string
	model     harness.ConsistencyModel
	declared  harness.RepairMode
	settle    time.Duration // 0: 30 s
	healFails bool
	// When a first signal ends the load, and when a second one stops the run; 0: never.
	endLoadAt, stopAt time.Duration
}

func chooseFrom[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func drawConvergenceCase(seed uint64) convergenceCase {
	r := runner.RandomStream(seed, "case")
	upTo := func(d time.Duration) time.Duration { return 1 + time.Duration(r.Int64N(int64(d))) }

	c := convergenceCase{
		seed: seed,
		reads: chooseFrom(r,
			ownReplica, randomReplica, roundRobin, fastestReplica, twoReplicas, rotatingReplica, stickyReplica),
		rotationPeriod: s/2 + upTo(3*s),
		repair:         chooseFrom(r, noRepair, noRepair, readRepair, rareReadRepair, hintedHandoff, antiEntropy),
		delay:          chooseFrom(r, time.Millisecond, s/10, 2*s),
		repairTime:     upTo(29 * s),
		outageStart:    s + upTo(4*s),
		outageEnd:      6 * s,
		failureShare:   chooseFrom(r, 0, 0, 0.03, 0.2),
	}
	c.gateway = c.reads != ownReplica && r.IntN(2) == 0
	c.workload = chooseFrom(r, "register", "unique", "delete", "set", "counter", "scan", "cart")
	c.model = chooseFrom(r, harness.EventuallyOne, harness.LastWriteWins, harness.SiblingsKept)

	switch {
	case c.workload == "cart":
		c.model = harness.SiblingsKept
	case c.workload == "scan":
		c.model = harness.EventuallyOne
		if c.repair == rareReadRepair { // its listings would stay wrong, because scans repair nothing
			c.repair = readRepair
		}
	}

	switch r.IntN(6) {
	case 0:
		c.endLoadAt, c.repairTime = upTo(10*s), min(c.repairTime, 23*s)
	case 1:
		c.stopAt = upTo(40 * s)
	}
	return c
}

// run returns the result, and the number of keys that truly diverged when the run ended.
func (c convergenceCase) run(t *testing.T) (res harness.Result, divergentKeys int) {
	data, terms := storeFor(c.workload, c.model)
	terms.Can = []string{harness.Get, harness.Put, harness.Delete, harness.Add, harness.Scan}
	terms.Repair = c.declared
	w, err := kv.New(c.workload, terms)
	if err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		store := &replicatedStore{
			replicaDesign: c.replicaDesign, data: data, started: time.Now(),
			takesProbes: c.declared == harness.RepairNever, // its load may last longer
			rand:        runner.RandomStream(c.seed, "store"), logs: map[string][]*replicatedWrite{},
		}
		described := thirdparty.Store{Name: "fake", Protocol: thirdparty.NewDriverProtocol(terms.Abilities, store.open)}
		described.Repair = func(map[string]string) thirdparty.Hook {
			return thirdparty.Hook{Run: func(harness.NodeID, map[harness.NodeID]string, map[string]string) []string {
				return []string{"admin", "repair"}
			}}
		}

		o := runner.Options{
			Seed: c.seed, Workload: w, Rate: 50, Concurrency: 6, Time: 6 * s, ConvergeLimit: cmp.Or(c.settle, 30*s),
			Cluster: fake.New(replicaCount),
			Target:  described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms, Shell: store}),
			Nemesis: new(nemesis.Pause), Schedule: []harness.Fault{{
				ID: "f1", Kind: "pause", Name: "one", Nodes: []harness.NodeID{"n1"},
				Start: c.outageStart, Stop: 5500 * time.Millisecond,
			}},
		}
		if c.healFails {
			o.Nemesis = new(lastingPause)
		}
		if c.gateway {
			o.Cluster = fake.New(1)
		}

		ctx, control := interrupt.ForRun(t.Context())
		defer control.Stop(nil)
		time.AfterFunc(cmp.Or(c.endLoadAt, never), func() { control.EndLoad(interrupt.ErrSignal) })
		time.AfterFunc(cmp.Or(c.stopAt, never), func() { control.Stop(interrupt.ErrSignal) })

		if res, err = runner.Run(ctx, o); err != nil && ctx.Err() == nil {
			t.Fatal(err)
		}
		time.Sleep(c.delay) // for the writes that are still on their way
		divergentKeys = store.divergentKeyCount()
	})
	return res, divergentKeys
}

// rareConvergenceSeeds always run. In them, a probe would repair a key, a late put appears
// between the final reads and the listings, and several probes in a row fail by chance.
var rareConvergenceSeeds = []uint64{999, 1616, 1733, 1887}

func TestVerdictMatchesTrueFinalState(t *testing.T) {
	testmark.Slow(t)
	seeds := *convergenceSeeds
	if !*allCases {
		seeds /= 20
	}

	all := slices.Clone(rareConvergenceSeeds)
	for seed := range seeds {
		if !slices.Contains(rareConvergenceSeeds, seed) {
			all = append(all, seed)
		}
	}

	outcomes := map[string]int{}
	for _, seed := range all {
		c := drawConvergenceCase(seed)
		res, divergentKeys := c.run(t)

		truth, allowed := c.allowedVerdicts(divergentKeys)
		verdict := res.Verdict
		if res.Thin && c.endLoadAt == 0 { // so short a load may lack a required event
			verdict = harness.Valid
		}
		outcomes[fmt.Sprintf("%s: %s", truth, verdict)]++

		isLoss := func(kind string) bool { return strings.HasPrefix(kind, "lost-") || kind == "buried-write" }
		if !slices.Contains(allowed, verdict) || slices.ContainsFunc(kindsOf(res), isLoss) {
			t.Errorf("%+v with %d divergent keys:\ngot %s with %v, want one of %v, and no loss:\n%s",
				c, divergentKeys, verdict, kindsOf(res), allowed, strings.Join(res.Reasons, "\n"))
		}
	}

	for _, outcome := range slices.Sorted(maps.Keys(outcomes)) {
		t.Logf("%5d %s", outcomes[outcome], outcome)
	}
	if outcomes["correct: valid"] == 0 || outcomes["five or more divergent keys: invalid"] == 0 {
		t.Error("got no valid run or no invalid run, want both")
	}
}

// allowedVerdicts names what is true of a run, and returns the verdicts that agree with that.
func (c convergenceCase) allowedVerdicts(divergentKeys int) (truth string, allowed []harness.Verdict) {
	switch {
	case c.repair == rareReadRepair, c.repair != noRepair && c.repairTime > 22*s && c.failureShare > 0:
		// The time may end before the last key has been repaired and read.
		truth, allowed = "correct, with slow repair", []harness.Verdict{harness.Valid, harness.Unknown}
	case c.repair != noRepair || divergentKeys == 0:
		truth, allowed = "correct", []harness.Verdict{harness.Valid}
	case divergentKeys >= 5:
		truth, allowed = "five or more divergent keys", []harness.Verdict{harness.Invalid}
	default:
		truth, allowed = "one to four divergent keys", []harness.Verdict{harness.Invalid, harness.Valid}
	}

	if c.endLoadAt > 0 || c.stopAt > 0 {
		return truth + ", interrupted", append(allowed, harness.Unknown)
	}
	return truth, allowed
}

// unrepairedCase returns a store in which about 50 keys stay stale on a replica that answers a third
// of the reads.
func unrepairedCase() convergenceCase {
	return convergenceCase{
		workload: "unique", model: harness.EventuallyOne,
		reads: randomReplica, repair: noRepair, outageStart: 2 * s, outageEnd: 4 * s,
	}
}

func TestUnsteadyKeysExcuseNoLostWrite(t *testing.T) {
	c := unrepairedCase()
	c.dropShare = 0.3
	for _, c.gateway = range []bool{false, true} {
		res, _ := c.run(t)
		if want := []string{"lost-write", "stale-replica"}; !slices.Equal(kindsOf(res), want) {
			t.Errorf("gateway %t: got %v, want %v: %q", c.gateway, kindsOf(res), want, res.Reasons)
		}
		if strings.Contains(res.Reasons[0], "through every node") == c.gateway {
			t.Errorf("gateway %t: got %q, want all nodes named only if they were read", c.gateway, res.Reasons[0])
		}
	}
}

func TestRepairAtTheDeadlineIsStillConverging(t *testing.T) {
	c := unrepairedCase()
	c.repair, c.repairTime = hintedHandoff, 2*time.Minute
	if res, _ := c.run(t); res.Verdict != harness.Unknown || !doubt.Has(res, doubt.StillConverging) {
		t.Errorf("got %s: %q, want unknown, because keys still converge", res.Verdict, res.Reasons)
	}
}

// With slow reads, the settle time ends after the first rounds of final reads. Keys converge in
// those rounds because the reads repair them, which says nothing about the keys that are left.
func TestSlowRoundsTellReadRepairFromSlowRepair(t *testing.T) {
	testmark.Slow(t)
	for _, slowdown := range []time.Duration{0, s / 200, s / 100, s / 50} {
		for _, reads := range []readPolicy{ownReplica, randomReplica, twoReplicas} {
			c := unrepairedCase()
			c.slowdown, c.reads, c.settle = slowdown, reads, 5*s

			c.repair, c.dropShare = readRepair, 0.25
			if res, _ := c.run(t); !slices.Equal(kindsOf(res), []string{"lost-write"}) {
				t.Errorf("%+v:\ngot %s with %v, want lost writes: %q", c, res.Verdict, kindsOf(res), res.Reasons)
			}

			c.repair, c.dropShare, c.repairTime = hintedHandoff, 0, 25*s
			if res, _ := c.run(t); res.Verdict == harness.Invalid {
				t.Errorf("%+v:\ngot %v, want no violation, because keys still converge: %q", c, kindsOf(res), res.Reasons)
			}
		}
	}
}

func TestFirstSignalKeepsTheCheckForLostWrites(t *testing.T) {
	c := unrepairedCase()
	c.repair, c.dropShare, c.endLoadAt = readRepair, 0.25, 3*s
	res, _ := c.run(t)
	if !slices.Equal(kindsOf(res), []string{"lost-write"}) || res.Phases[0].End > 4*s ||
		!res.Faults[0].Evidence.IsVerified() {
		t.Errorf("got %v after a load of %v: %q, want lost writes after 3s and a healed fault",
			kindsOf(res), res.Phases[0].End, res.Reasons)
	}
}

func TestSignalDuringTheWaitForRepair(t *testing.T) {
	c := unrepairedCase()
	c.repair, c.repairTime, c.endLoadAt = antiEntropy, 25*s, 15*s
	for stopAt, want := range map[time.Duration]harness.Verdict{0: harness.Valid, 20 * s: harness.Unknown} {
		c.stopAt = stopAt
		if res, _ := c.run(t); res.Verdict != want {
			t.Errorf("second signal at %v: got %s: %q, want %s", stopAt, res.Verdict, res.Reasons, want)
		}
	}
}

// The time is virtual.
func TestEndlessNewAnswersDoNotProlongTheFinalReads(t *testing.T) {
	c := unrepairedCase()
	c.inventsValues, c.slowdown, c.settle = true, s/50, 10*s
	res, _ := c.run(t)
	took := res.Phases[len(res.Phases)-1].End - res.Phases[0].End
	if res.Verdict != harness.Invalid || took > 4*c.settle {
		t.Errorf("got %s %v after the load, want invalid within %v", res.Verdict, took, 4*c.settle)
	}
}

// A lastingPause is a fault whose heal reports an error. Its nodes do run again, so that the run can
// read them.
type lastingPause struct{ nemesis.Pause }

func (p *lastingPause) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, _ *harness.Evidence, now func() time.Duration,
) error {
	return errors.Join(p.Pause.Heal(ctx, c, f, new(harness.Evidence), now), errors.New("cannot heal"))
}

func TestFaultThatWasNotHealedExplainsStaleReplicas(t *testing.T) {
	c := unrepairedCase()
	c.healFails = true
	for _, c.workload = range []string{"unique", "scan"} {
		res, _ := c.run(t)
		expectResult(t, res, harness.Unknown, "a fault could not be healed")
	}
}
