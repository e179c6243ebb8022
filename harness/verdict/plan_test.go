package verdict

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/exemption"
)

func thirdPartyPlan(workload string, change func(*harness.Terms)) harness.Plan {
	p := harness.Plan{Workload: workload, Nodes: []harness.NodeID{"n1", "n2", "n3"}}
	p.Terms.Model, p.Terms.Can = harness.Quorum, []string{harness.CAS, harness.Scan, harness.GetLocal}
	change(&p.Terms)
	return p
}

func TestNoStatedClaimVanishes(t *testing.T) {
	for name, c := range map[string]struct {
		state    func(*harness.Terms)
		says     string
		isMissed bool
	}{
		"atomic conditional writes":    {func(t *harness.Terms) { t.AtomicConditions = true }, "--workload cas-register", false},
		"listings":                     {func(t *harness.Terms) { t.Listings.Ordered = true }, "--workload scan", false},
		"merging by field":             {func(t *harness.Terms) { t.MergesFields = true }, "has no put-fields", false},
		"no stale reads within a zone": {func(t *harness.Terms) { t.LocalQuorum = true }, "--zones", false},
		"availability":                 {func(t *harness.Terms) { t.Availability = "live" }, "no checker", false},
		"starts on damaged files":      {func(t *harness.Terms) { t.StartsOnDamage = true }, "no checker", false},
		"durable replicas":             {func(t *harness.Terms) { t.DurableReplicas = true }, "no checker", false},
		"convergence":                  {func(t *harness.Terms) { t.Repair = harness.RepairNever }, "never repairs", false},
		"N = 5":                        {func(t *harness.Terms) { t.Replication.N = 5 }, "needs 5 nodes", false},
		"N = 3":                        {func(t *harness.Terms) { t.Replication.N = 3 }, "no checker", true},
		"convergence without reads":    {func(t *harness.Terms) { t.Replication.Converges = true }, "no checker", true},
		"W = 2": {
			func(t *harness.Terms) { t.Replication = harness.Replication{W: 2, Sloppy: true} }, "sloppy quorum", false,
		},
	} {
		got := planClaims(thirdPartyPlan("unique", c.state), harness.Workload{CrashReads: true}, false).complete(nil)
		if len(got) != 1 || got[0].Name != name || !strings.Contains(got[0].Detail, c.says) ||
			got[0].Missed() != c.isMissed {
			t.Errorf("got %+v, want only %s with %q, missed: %t", got, name, c.says, c.isMissed)
		}
	}
}

func TestRunWithTooFewNodesCanViolateAClaimButNotConfirmIt(t *testing.T) {
	p := thirdPartyPlan("unique", func(t *harness.Terms) { t.Replication = harness.Replication{N: 5, W: 4} })
	got := planClaims(p, harness.Workload{CrashReads: true}, false).complete([]harness.ClaimResult{
		{Name: "N = 5", Outcome: harness.ClaimHeld, Checked: 1}, {Name: "W = 4", Outcome: harness.ClaimViolated},
	})
	if got[0].Outcome != harness.ClaimNotChecked || got[0].Missed() || got[1].Outcome != harness.ClaimViolated {
		t.Errorf("got %+v, want N as not checked, and W as violated", got)
	}
}

func TestClaimOfConditionsBelongsToTheWorkloadThatChecksIt(t *testing.T) {
	p := thirdPartyPlan("unique", func(t *harness.Terms) { t.AtomicConditions = true })
	if got := planClaims(p, harness.Workload{}, false).complete(nil); got[0].Workload != "cas-register" {
		t.Errorf("got %+v, want a claim of cas-register", got)
	}
}

func TestKindOfRunDecidesWhichUncheckedClaimsAreMissed(t *testing.T) {
	results := func(name string) map[string]harness.ClaimResult {
		allExempt := claim.CaseCounter{Name: name}
		allExempt.Exempt(exemption.LostDisk)
		return map[string]harness.ClaimResult{
			"no cases": claim.NotChecked(name, ""), "exempt": allExempt.Result(""), "undecided": claim.Undecided(name, ""),
			"partly": claim.PartlyChecked(harness.ClaimResult{Name: name, Checked: 1}, ""),
		}
	}

	for _, c := range []struct {
		kind, claim string
		missed      []string
	}{
		{"load", "no stale reads", []string{"no cases", "exempt", "undecided"}},
		{"episode", "no stale reads", []string{"no cases", "undecided"}},
		{"script", "no stale reads", nil},
		{"load", "no early expiry", []string{"exempt", "undecided"}},
		{"load", "no replica rollbacks", []string{"undecided"}},
		{"load", "a claim that the plan does not know", []string{"no cases", "exempt", "undecided"}},
	} {
		p := thirdPartyPlan("register", func(*harness.Terms) {})
		if c.kind == "episode" {
			p.Episode = "pause"
		}

		plan := planClaims(p, harness.Workload{}, c.kind == "script")
		for why, result := range results(c.claim) {
			if got, want := plan.decide(result).Missed(), slices.Contains(c.missed, why); got != want {
				t.Errorf("%s, %s, %s: got missed %t, want %t", c.kind, c.claim, why, got, want)
			}
		}
	}
}
