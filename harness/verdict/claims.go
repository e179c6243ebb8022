package verdict

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/field"
)

// collectClaims returns the claims of a run: those of its findings, and those that its target
// recorded. No claim holds without a count of the cases that could have violated it.
func collectClaims(res harness.Result, h *batch.History) []harness.ClaimResult {
	var recorded []harness.ClaimResult
	for _, op := range h.Shared() {
		if op.Process == harness.FinalProcess && op.F == harness.EndOp && len(op.Result) > 0 {
			_ = json.Unmarshal(op.Result, &recorded) // other tools may put anything there
		}
	}

	all := claimsOfAllFindings(res)
	for _, c := range recorded {
		all = append(all, decideRecordedClaim(c, res, h)...)
	}

	terms := res.Plan.Terms
	if terms.Repair == harness.RepairNever && slices.Contains(property.OfModel(terms.Model), property.Convergence) {
		all = append(all, claim.NotClaimed(string(property.Convergence)))
	}

	for i, c := range all {
		if c.Outcome == harness.ClaimHeld && c.Checked == 0 {
			all[i].Outcome = harness.ClaimNotChecked
			all[i].Detail = "nothing in the run could have violated it: raise --time"
		}
		// An episode ends with its faults, so they may excuse all its cases whatever the store does.
		if res.Plan.Episode != "" && (len(c.Exempt) > 0 || c.Name == finalstate.UndisturbedConvergence) {
			all[i].Unexercised = all[i].Outcome == harness.ClaimNotChecked
		}
	}
	return all
}

// decideRecordedClaim returns the result of a claim that the target has recorded. The target knows
// only that the run has used a feature, which it records as held. The findings decide the outcome.
func decideRecordedClaim(c harness.ClaimResult, res harness.Result, h *batch.History) []harness.ClaimResult {
	findings := func(keep func(harness.Finding) bool) []harness.Finding {
		return slices.DeleteFunc(slices.Clone(res.Findings), func(f harness.Finding) bool { return !keep(f) })
	}
	switch {
	case c.Outcome != harness.ClaimHeld:
	case c.Name == property.FieldMergeClaim:
		c = property.FieldMergeResult(res.Plan.Terms, h, findings(func(f harness.Finding) bool {
			return !slices.Contains(wholeRunCheckers, f.Checker) &&
				cmp.Or(f.Workload, res.Plan.Workload) == field.Workload
		}))
	case c.Name == property.ListingsClaim:
		c = combinedClaim(c.Name, findings(func(f harness.Finding) bool {
			return label.OwnChecker(f) == c.Name
		}))
	case slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
		return f.Verdict != harness.Valid
	}):
		// A form of keys may or may not have caused the run's failure, so the claim gets no result.
		return nil
	}
	return []harness.ClaimResult{c}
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

	// The finding already makes the run unknown, so the claim need not do so again.
	c.Unexercised = c.Outcome == harness.ClaimNotChecked
	c.Detail = cmp.Or(c.Detail, "checked "+story.Count(c.Checked, "case", "cases"))
	return c
}

// wholeRunCheckers are the checkers whose claims belong to no single workload.
var wholeRunCheckers = []string{"availability", "crashes", "earlier", "liveness", "replicas"}

// claimsOfAllFindings returns the claims of a run's findings.
func claimsOfAllFindings(res harness.Result) (all []harness.ClaimResult) {
	for _, f := range res.Findings {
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
	}

	switch {
	case f.Verdict == harness.Invalid:
		c.Outcome = harness.ClaimViolated
	case f.Verdict != harness.Valid:
	case !f.Unchecked:
		c.Outcome = harness.ClaimHeld
	case len(f.Properties) == 0: // the claim is not part of the consistency model
		c.Unexercised = true
	case isVerifiedByOthers(f, all):
		return nil
	}
	return []harness.ClaimResult{c}
}

// claimsListedByChecker returns the claims that a checker has listed itself. If the checker's
// verdict is unknown, none of its claims counts as violated. They count as held only if the checker
// names another claim as the one that it could not check.
func claimsListedByChecker(f harness.Finding) []harness.ClaimResult {
	claims := slices.Clone(f.Claims)
	if f.Verdict != harness.Unknown {
		return claims
	}
	explained := slices.ContainsFunc(claims, harness.ClaimResult.Missed)
	for i, c := range claims {
		if c.Outcome == harness.ClaimViolated || c.Outcome == harness.ClaimHeld && !explained {
			claims[i] = claim.NotChecked(c.Name, label.FindingSummary(f))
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
