package verdict

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/field"
)

// collectClaims returns the claims of a run: those of its findings, those that its target has
// recorded, and those that only its plan has.
func (a *Assessment) collectClaims(h *batch.History) []harness.ClaimResult {
	return a.claimPlan.complete(
		slices.Concat(claimsOfAllFindings(a.Result), a.claimsOfSeveralFindings(h), a.claimsOfForms()))
}

// claimsOfSeveralFindings returns the claims that no single checker decides.
func (a *Assessment) claimsOfSeveralFindings(h *batch.History) (all []harness.ClaimResult) {
	findings := func(keep func(harness.Finding) bool) []harness.Finding {
		return slices.DeleteFunc(slices.Clone(a.Findings), func(f harness.Finding) bool { return !keep(f) })
	}

	if a.claimPlan.exercises(property.FieldMergeClaim) {
		all = append(all, property.FieldMergeResult(a.Plan.Terms, h, findings(func(f harness.Finding) bool {
			return !slices.Contains(wholeRunCheckers, f.Checker) &&
				cmp.Or(f.Workload, a.Plan.Workload) == field.Workload
		})))
	}
	if a.claimPlan.exercises(crash.StartsOnDamageClaim) {
		all = append(all, crash.StartsOnDamageResult(a.outline, findings(func(f harness.Finding) bool {
			return f.Checker == crash.Name || label.OwnChecker(f) == "liveness"
		})))
	}
	if a.claimPlan.exercises(property.ListingsClaim) {
		all = append(all, combinedClaim(property.ListingsClaim, findings(func(f harness.Finding) bool {
			return label.OwnChecker(f) == property.ListingsClaim
		})))
	}
	return all
}

// combinedClaim returns one result for the findings of a checker in several workloads.
func combinedClaim(name string, findings []harness.Finding) harness.ClaimResult {
	c := harness.ClaimResult{Name: name, Outcome: harness.ClaimHeld}
	for _, f := range findings {
		c.Checked += f.Checked
		switch {
		case f.Verdict == harness.Invalid:
			c.Outcome, c.Detail = harness.ClaimViolated, label.FindingSummary(f)
		case f.Verdict != harness.Valid && c.Outcome == harness.ClaimHeld:
			c.Outcome, c.Detail = harness.ClaimNotChecked, label.FindingSummary(f)
		}
	}

	c.Detail = cmp.Or(c.Detail, "checked "+story.Count(c.Checked, "case", "cases"))
	return c
}

// wholeRunCheckers are the checkers whose claims belong to no single workload.
var wholeRunCheckers = []string{"availability", "crashes", "earlier", "liveness", "replicas"}

// claimsOfAllFindings returns the claims of a run's findings.
func claimsOfAllFindings(res harness.Result) (all []harness.ClaimResult) {
	for _, f := range res.Findings {
		if f.Checker == script.Function { // the expectations of a script are no claim of the store
			continue
		}

		// A user's own checker need not count its cases, and may object to any operation.
		if f.Checked == 0 && len(f.Properties) == 0 && !f.Unchecked {
			f.Checked = res.Stats.OK + res.Stats.Fail + res.Stats.Info
		}
		for _, c := range claimsOfFinding(f, res.Findings) {
			c.Checker, c.Workload = f.Checker, f.Workload
			if !slices.Contains(wholeRunCheckers, f.Checker) {
				c.Workload = cmp.Or(c.Workload, res.Plan.Workload)
			}
			sameName := func(other harness.ClaimResult) bool {
				return other.Name == c.Name && other.Workload == c.Workload
			}
			if slices.ContainsFunc(all, sameName) { // two checkers verify the same property
				c.Name = label.StoredChecker(label.OwnChecker(f))
			}
			all = append(all, c)
		}
	}
	return all
}

// claimsOfFinding returns the claims of finding f. all has every finding of the run.
func claimsOfFinding(f harness.Finding, all []harness.Finding) []harness.ClaimResult {
	if f.Claims != nil {
		return claimsListedByChecker(f)
	}

	c := harness.ClaimResult{
		Name:    cmp.Or(strings.Join(f.Properties, " and "), label.StoredClaim(f)),
		Outcome: harness.ClaimNotChecked,
		Detail:  label.FindingSummary(f),
		Checked: f.Checked,
		Exempt:  f.Exempt,
	}

	switch {
	case f.Verdict == harness.Invalid:
		c.Outcome = harness.ClaimViolated
	case f.Verdict != harness.Valid:
		c.Undecided = true
	case !f.Unchecked:
		c.Outcome = harness.ClaimHeld
	case len(f.Properties) > 0 && isVerifiedByOthers(f, all):
		return nil
	}
	return []harness.ClaimResult{c}
}

// claimsListedByChecker returns the claims that a checker has listed itself. If the checker's
// verdict is unknown, none of its claims counts as violated. All are undecided, unless the checker
// names those that are.
func claimsListedByChecker(f harness.Finding) []harness.ClaimResult {
	claims := slices.Clone(f.Claims)
	if f.Verdict != harness.Unknown {
		return claims
	}
	explained := slices.ContainsFunc(claims, func(c harness.ClaimResult) bool { return c.Undecided })
	for i, c := range claims {
		if c.Outcome == harness.ClaimViolated || !explained {
			claims[i] = claim.Undecided(c.Name, label.FindingSummary(f))
			claims[i].Exempt = c.Exempt
		}
	}
	return claims
}

// isVerifiedByOthers reports whether other checkers of the same workload have checked all
// properties of a finding.
func isVerifiedByOthers(f harness.Finding, all []harness.Finding) bool {
	for _, name := range f.Properties {
		verifies := func(other harness.Finding) bool {
			return other.Workload == f.Workload && !other.Unchecked &&
				slices.Contains(other.Properties, name)
		}
		if !slices.ContainsFunc(all, verifies) {
			return false
		}
	}
	return true
}

// uncheckedClaimDoubts returns doubts about the claims that the run should have checked but did
// not, with one doubt for each reason. It omits the claims of checkers whose verdict is unknown,
// because these checkers give their own reason.
func uncheckedClaimDoubts(res harness.Result) (doubts []string) {
	var reasons []string
	titles := make(map[string][]string)
	for _, c := range res.Claims {
		undecided := func(f harness.Finding) bool {
			return f.Checker == c.Checker && f.Verdict == harness.Unknown
		}
		if !c.Missed() || slices.ContainsFunc(res.Findings, undecided) {
			continue
		}
		if titles[c.Detail] == nil {
			reasons = append(reasons, c.Detail)
		}
		titles[c.Detail] = append(titles[c.Detail], label.Claim(c))
	}

	for _, why := range reasons {
		doubts = append(doubts, "not checked: "+strings.Join(titles[why], ", ")+": "+why)
	}
	return doubts
}
