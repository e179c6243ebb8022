package property_test

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/runner"
	"cartwheel/internal/testmark"
)

var repairSeeds = flag.Uint64("repair-seeds", 150, "runs of TestVerdictIsTrueInEveryModeOfRepair")

// drawRepairCase returns a store that repairs as it says, and has no bug.
func drawRepairCase(seed uint64) convergenceCase {
	c, r := drawConvergenceCase(seed), runner.RandomStream(seed, "repair")
	c.endLoadAt, c.stopAt = 0, 0
	c.declared = chooseFrom(r, harness.RepairAutomatic, harness.RepairByOperator, harness.RepairNever)

	c.repair = noRepair
	switch c.declared {
	case harness.RepairAutomatic:
		c.repair, c.repairTime = chooseFrom(r, readRepair, hintedHandoff, antiEntropy), min(c.repairTime, 20*s)
	case harness.RepairByOperator:
		c.repair = operatorRepair
	case harness.RepairNever:
	}

	if c.model == harness.EventuallyOne && c.workload != "scan" && r.IntN(2) == 0 {
		c.model, c.reads = harness.Quorum, overlappingQuorums
	}
	return c
}

func TestVerdictIsTrueInEveryModeOfRepair(t *testing.T) {
	testmark.Slow(t)
	seeds := *repairSeeds
	if !*allCases {
		seeds /= 10
	}

	outcomes := map[string]int{}
	for seed := range seeds {
		c, truth, wrong := drawRepairCase(seed), "correct", harness.Invalid
		// In these workloads no later write replaces a lost one.
		if seed%2 == 1 && slices.Contains([]string{"unique", "set", "cart"}, c.workload) {
			c.dropShare, truth, wrong = 0.2, "loses writes", harness.Valid
		}

		res, _ := c.run(t)
		outcomes[fmt.Sprintf("repair %q, %s: %s", c.declared, truth, res.Verdict)]++
		if res.Verdict == wrong {
			t.Errorf("%+v:\ngot %s for a store that is %q:\n%s", c, res.Verdict, truth, strings.Join(res.Reasons, "\n"))
		}
	}

	for _, outcome := range slices.Sorted(maps.Keys(outcomes)) {
		t.Logf("%5d %s", outcomes[outcome], outcome)
	}
	for _, mode := range []harness.RepairMode{harness.RepairAutomatic, harness.RepairByOperator, harness.RepairNever} {
		for _, outcome := range []string{"correct: valid", "loses writes: invalid"} {
			if outcomes[fmt.Sprintf("repair %q, %s", mode, outcome)] == 0 && *allCases {
				t.Errorf("repair %q: got no run with the outcome %q", mode, outcome)
			}
		}
	}
}

// quorumCase returns a correct store with R = W = 2 in which refused writes stay on one replica.
func quorumCase(declared harness.RepairMode, repair repairPolicy) convergenceCase {
	return convergenceCase{
		workload: "unique", model: harness.Quorum, declared: declared,
		reads: overlappingQuorums, repair: repair, outageStart: 2 * s, outageEnd: 4 * s,
	}
}

func expectResult(t *testing.T, res harness.Result, want harness.Verdict, phrases ...string) {
	t.Helper()
	text := strings.Join(res.Reasons, "\n")
	for _, f := range res.Findings {
		text += "\n" + strings.Join(f.Warnings, "\n")
		for _, a := range f.Anomalies[:min(1, len(f.Anomalies))] {
			text += "\n" + strings.Join(a.Story, "\n")
		}
	}

	if res.Verdict != want || slices.ContainsFunc(phrases, func(p string) bool { return !strings.Contains(text, p) }) {
		t.Errorf("got %s, want %s with %q:\n%s", res.Verdict, want, phrases, text)
	}
}

func TestUndeclaredLackOfRepairViolatesOnlyConvergence(t *testing.T) {
	res, _ := quorumCase(harness.RepairAutomatic, noRepair).run(t)
	expectResult(t, res, harness.Invalid, "fake violated convergence", "repair: COMMAND", "repair: never")

	for _, f := range res.Findings {
		if f.Verdict == harness.Invalid && !slices.Equal(f.Anomalies[0].Faults, []string{"f1"}) {
			t.Errorf("%s: got the faults %q, want the one during the write", f.Checker, f.Anomalies[0].Faults)
		}
	}
}

func TestRepairCommandMustMakeReplicasConverge(t *testing.T) {
	res, _ := quorumCase(harness.RepairByOperator, operatorRepair).run(t)
	expectResult(t, res, harness.Valid)

	res, _ = quorumCase(harness.RepairByOperator, noRepair).run(t)
	expectResult(t, res, harness.Invalid, "violated convergence", "repair command had succeeded")

	res, _ = quorumCase(harness.RepairByOperator, failingRepair).run(t)
	expectResult(t, res, harness.Unknown, "the repair command failed on n1", "no such keyspace")
	if !doubt.Has(res, doubt.RepairFailed) {
		t.Errorf("got %q, want the failed repair as a doubt", res.Reasons)
	}
}

func TestStoreWithoutRepairKeepsItsOtherClaims(t *testing.T) {
	c := quorumCase(harness.RepairNever, noRepair)
	res, _ := c.run(t)
	expectResult(t, res, harness.Valid, "apart from convergence", "not claimed: convergence")

	c.dropShare = 0.1
	res, _ = c.run(t)
	expectResult(t, res, harness.Invalid, "lost")

	c.dropShare, c.reads, c.workload = 0, ownReplica, "register"
	if res, _ = c.run(t); !slices.Contains(kindsOf(res), "stale-read") {
		t.Errorf("reads of one replica: got %s with %v, want stale reads", res.Verdict, kindsOf(res))
	}
}

func TestUnreadableKeysHideNoLostWrite(t *testing.T) {
	c := quorumCase(harness.RepairAutomatic, readRepair)
	c.isUnreadable = func(key string) bool { return len(key) == 3 && key[1] <= '4' } // u10 to u49
	c.dropShare = 0.1
	if res, _ := c.run(t); !slices.Contains(kindsOf(res), "lost-write") {
		t.Errorf("got %s with %v, want lost writes: %q", res.Verdict, kindsOf(res), res.Reasons)
	}
}

func TestVaryingAnswersAreNotBlamedOnReplicas(t *testing.T) {
	c := quorumCase(harness.RepairAutomatic, readRepair)
	c.model, c.blindShare = harness.EventuallyOne, 0.3
	res, _ := c.run(t)
	expectResult(t, res, harness.Invalid, "varying answers through the same node",
		"Possible causes: a node asks replicas whose copies differ, or the copies are equal")
}

func TestWriteOnUnreadReplicasIsNotCalledLost(t *testing.T) {
	c := unrepairedCase()
	c.declared, c.reads = harness.RepairNever, lastReplica
	for _, c.gateway = range []bool{false, true} {
		res, _ := c.run(t)
		expectResult(t, res, harness.Unknown, "missing from all final reads", "need not ask every replica")
	}
}

func TestStoreWithoutRepairMustListUndisturbedKeys(t *testing.T) {
	c := unrepairedCase()
	c.declared, c.workload, c.listsNothing = harness.RepairNever, "scan", true
	c.outageStart = 5 * s
	if res, _ := c.run(t); !slices.Contains(kindsOf(res), "unlisted-key") {
		t.Errorf("got %s with %v, want missing keys in listings: %q", res.Verdict, kindsOf(res), res.Reasons)
	}
}
