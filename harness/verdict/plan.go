package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/redundancy"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/field"
	"cartwheel/workloads/together"
)

// A need says for which reasons an unchecked claim makes a run unknown.
type need uint8

const (
	needsCases       need = 1 << iota // the run had no case of the claim
	limitsExemptions                  // nearly all cases were exempt

	notRequired need = 0 // only certain faults, or chance, exercise the claim
	required         = needsCases | limitsExemptions
)

// A plannedClaim says what a run owes to one claim.
type plannedClaim struct {
	name     string
	workload string // empty: any
	need     need
	// obstacle says why this run cannot confirm the claim, although it may violate it.
	obstacle string
	// isStated lists the claim even if no checker reports on it.
	isStated bool
	// isExcluded lists the claim as not claimed, unless a checker has decided it.
	isExcluded bool
}

// A claimPlan says which claims a run lists, and which of them it must check. A claim that a checker
// reports is required unless a row says otherwise. The first row with its name counts.
type claimPlan struct {
	rows    []plannedClaim
	allowed need // the most that this kind of run needs of any claim
	// A script tests what its author has chosen, so not even an undecided claim makes it unknown.
	isScript bool
}

// planClaims fixes the claims of a run. It sees neither the history nor the findings.
func planClaims(p harness.Plan, w harness.Workload, isScript bool) claimPlan {
	plan := claimPlan{allowed: required, isScript: isScript}
	if p.Episode != "" { // it ends with its faults, so they may exempt all cases whatever the store does
		plan.allowed = needsCases
	}

	var checkers []harness.Finding // with only their names
	for _, c := range w.Checkers {
		checkers = append(checkers, batch.NamedFinding(c))
	}

	if p.ThirdParty() {
		plan.rows = slices.Concat(planModel(p), planCopies(p, w), planAvailability(p),
			planWorkloadClaims(p.Terms, strings.Split(p.Workload, together.Separator)),
			planLocalQuorum(p.Terms, checkers))
	}
	plan.rows = append(plan.rows, planFurtherCheckers(p.Terms, checkers)...)
	return plan
}

// planFurtherCheckers returns the claims that are only named after their checkers, such as those of
// the reference store and of users. Their workloads state as required events what a run must have.
func planFurtherCheckers(t harness.Terms, checkers []harness.Finding) (rows []plannedClaim) {
	for _, f := range checkers {
		for _, name := range []string{label.StoredClaim(f), label.StoredChecker(label.OwnChecker(f))} {
			if !slices.Contains(property.OfModel(t.Model), property.Property(name)) && name != redundancy.Name {
				rows = append(rows, plannedClaim{name: name, need: notRequired})
			}
		}
	}
	return rows
}

// planModel returns the claims of the consistency model that not every run must check.
func planModel(p harness.Plan) (rows []plannedClaim) {
	t := p.Terms
	repairs := t.Repair != harness.RepairNever
	if !repairs {
		isOfModel := slices.Contains(property.OfModel(t.Model), property.Convergence)
		rows = append(rows, plannedClaim{name: string(property.Convergence), isStated: isOfModel, isExcluded: true},
			plannedClaim{name: property.ConvergentListingsClaim, isExcluded: true})
	}

	convergence := plannedClaim{name: finalstate.ClaimName(repairs), need: required}
	if len(p.Layout.ClientNodes(p.Nodes)) < 2 {
		convergence.need = notRequired
	}

	// A lifetime is checked only if a read happens to come late enough, and expiry needs no scan.
	return append(rows, convergence, plannedClaim{name: property.NoEarlyExpiryClaim, need: limitsExemptions},
		plannedClaim{name: property.ListedKeysClaim(t), workload: "ttl", need: limitsExemptions})
}

// planCopies returns the claims about the nodes' own copies.
func planCopies(p harness.Plan, w harness.Workload) (rows []plannedClaim) {
	t, nodes := p.Terms, p.Layout.ClientNodes(p.Nodes)
	claimed, names, zones := t.Replication, property.ClaimsOfCopies(t.Replication), len(t.Zones.Among(nodes))

	unsampled := obstacleIf(t.Has(harness.GetLocal) && !w.CrashReads, "this workload reads no local copies")
	add := func(isStated bool, name string, need need, obstacles ...string) {
		if isStated {
			obstacle := cmp.Or(cmp.Or(obstacles...), unsampled)
			rows = append(rows, plannedClaim{name: name, need: need, obstacle: obstacle, isStated: true})
		}
	}
	fewerNodesThan := func(least int) string {
		return obstacleIf(len(nodes) < least, fmt.Sprintf("it needs %d nodes, and the run has %d", least, len(nodes)))
	}

	add(claimed.N > 0, names.N, required, fewerNodesThan(claimed.N))
	add(claimed.W > 0, names.W, required, fewerNodesThan(claimed.W),
		obstacleIf(claimed.Sloppy, "hints count towards a sloppy quorum, and get-local need not show them"))
	add(claimed.Zones > 0, names.Zones, required, obstacleIf(zones < 2, "it needs two zones: pass --zones"),
		obstacleIf(zones < claimed.Zones, "the nodes are in fewer zones: pass --zones"))
	add(claimed.WPerZone > 0, names.WPerZone, required, obstacleIf(zones == 0, noZones))
	add(claimed.Converges, names.Converges, required, fewerNodesThan(2))
	add(t.DurableReplicas, names.Durable, notRequired)

	rows = append(rows, plannedClaim{name: names.NoRollbacks}, plannedClaim{name: names.Readable})
	if claimed.N == 0 && claimed.W == 0 { // no claim depends on the owners
		rows = append(rows, plannedClaim{name: names.Owners})
	}
	return rows
}

const noZones = "the nodes have no zones: pass --zones"

// planAvailability returns the claims of service, which only the kinds and lengths of faults exercise.
func planAvailability(p harness.Plan) (rows []plannedClaim) {
	claimed, _ := uptime.Parse(p.Terms.Availability) // the checker reports an error
	for _, name := range claimed.Names() {
		rows = append(rows, plannedClaim{name: name, need: notRequired, isStated: true})
	}
	if p.Terms.StartsOnDamage {
		rows = append(rows, plannedClaim{name: crash.StartsOnDamageClaim, need: notRequired, isStated: true})
	}
	return rows
}

// planWorkloadClaims returns the claims that only some workloads check.
func planWorkloadClaims(t harness.Terms, parts []string) (rows []plannedClaim) {
	add := func(r property.Requirement, workload string, need need, obstacle string) {
		if obstacle = cmp.Or(r.WhyUnexercised(t, parts), obstacle); r.IsStated(t) {
			rows = append(rows, plannedClaim{
				name: r.Claim, workload: workload, need: need, obstacle: obstacle, isStated: true,
			})
		}
	}

	// Its workload lets a hunt count this claim together with the runs that check it.
	conditions := property.AtomicConditionsRequirement
	add(conditions, conditions.Workload, required,
		obstacleIf(t.Model.Base() == harness.SiblingsKept, "a store with siblings gets only conditions that cannot hold"))

	hasRows := slices.Contains(parts, field.Workload)
	if listsOnlyRows := hasRows && t.Listings.Rows && !slices.Contains(parts, "scan"); !listsOnlyRows {
		add(property.ListingsRequirement, "", notRequired, "") // it sums up the claims of the listings' checker
	}

	add(property.FieldMergeRequirement, "", notRequired, "")
	if hasRows && !t.MergesFields {
		rows = append(rows, plannedClaim{
			name: property.FieldMergeClaim, isStated: true, obstacle: "only one field of each row changed: if " +
				"replicas merge rows field by field, state merges-fields in the target file",
		})
	}
	return rows
}

func planLocalQuorum(t harness.Terms, checkers []harness.Finding) []plannedClaim {
	if !t.LocalQuorum {
		return nil
	}

	hasChecker := slices.ContainsFunc(checkers, func(f harness.Finding) bool {
		return label.OwnChecker(f) == property.ZoneRecencyName
	})
	obstacle := cmp.Or(obstacleIf(len(t.Zones) == 0, noZones),
		obstacleIf(t.Model == harness.Linearizable || t.Model == harness.QuorumSiblings, "the consistency model claims more"),
		obstacleIf(!hasChecker, "this workload does not check it"))
	return []plannedClaim{
		{name: string(property.NoStaleReadsInZone), need: required, obstacle: obstacle, isStated: true},
	}
}

func obstacleIf(condition bool, obstacle string) string {
	if condition {
		return obstacle
	}
	return ""
}

func (plan claimPlan) hasRow(name string) bool {
	return slices.ContainsFunc(plan.rows, func(row plannedClaim) bool { return row.name == name })
}

// exercises reports whether the store makes a claim, and this run can check it.
func (plan claimPlan) exercises(name string) bool {
	return slices.ContainsFunc(plan.rows, func(row plannedClaim) bool {
		return row.name == name && row.isStated && row.obstacle == ""
	})
}

// complete returns the reported claims and the stated ones that nothing has reported on. It marks
// those that the run need not have checked.
func (plan claimPlan) complete(reported []harness.ClaimResult) []harness.ClaimResult {
	all := slices.Clone(reported)
	for _, row := range plan.rows {
		if row.isStated && !slices.ContainsFunc(all, row.matches) {
			all = append(all, harness.ClaimResult{
				Name: row.name, Workload: row.workload, Outcome: harness.ClaimNotChecked,
				Detail: "no checker of this run has reported on it",
			})
		}
	}

	for i, c := range all {
		all[i] = plan.decide(c)
	}
	return all
}

func (row plannedClaim) matches(c harness.ClaimResult) bool {
	return row.name == c.Name && (row.workload == "" || row.workload == c.Workload)
}

// decide applies the plan to one result.
func (plan claimPlan) decide(c harness.ClaimResult) harness.ClaimResult {
	row := plannedClaim{need: required}
	if i := slices.IndexFunc(plan.rows, func(row plannedClaim) bool { return row.matches(c) }); i >= 0 {
		row = plan.rows[i]
	}

	switch {
	case c.Outcome == harness.ClaimViolated, c.Outcome == harness.ClaimNotClaimed:
		return c
	case row.obstacle != "" && !c.Undecided:
		c.Outcome, c.Detail, row.need = harness.ClaimNotChecked, row.obstacle, notRequired
	case c.Outcome == harness.ClaimHeld && c.Checked > 0:
		return c
	case c.Outcome == harness.ClaimHeld:
		c.Outcome, c.Detail = harness.ClaimNotChecked, "nothing in the run could have violated it: raise --time"
	case row.isExcluded && !c.Undecided:
		excluded := claim.NotClaimed(c.Name)
		excluded.Checker, excluded.Workload = c.Checker, c.Workload
		return excluded
	}

	isMissed := c.Undecided || row.need&plan.allowed&shortfallOf(c) != 0
	c.Unexercised = c.Unexercised || plan.isScript || !isMissed
	return c
}

// shortfallOf says why a claim was not checked. It is 0 if enough cases were, but not of every sort.
func shortfallOf(c harness.ClaimResult) need {
	switch {
	case claim.HasEnoughCases(c.Checked, c.Exempt):
		return 0
	case len(c.Exempt) > 0:
		return limitsExemptions
	}
	return needsCases
}
