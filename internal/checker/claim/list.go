package claim

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/report/label"
)

// wholeRun are the checkers whose claims belong to no single workload.
var wholeRun = []string{"availability", "crashes", "earlier", "liveness", "replicas"}

// List returns the claims of a run's findings. workload is that of the run.
func List(workload string, findings []harness.Finding) (all []harness.ClaimResult) {
	for _, f := range findings {
		for _, c := range of(f, findings) {
			c.Checker = f.Checker
			c.Workload = partOf(f)
			if !slices.Contains(wholeRun, f.Checker) {
				c.Workload = cmp.Or(c.Workload, workload)
			}
			all = append(all, c)
		}
	}
	return all
}

// partOf returns the workload of a finding in a run that has several, or else "".
func partOf(f harness.Finding) string {
	return f.Checker[:max(0, strings.LastIndexByte(f.Checker, ' '))]
}

// of returns the claims of one among all findings.
func of(f harness.Finding, all []harness.Finding) []harness.ClaimResult {
	if f.Claims != nil {
		return decided(f)
	}
	c := harness.ClaimResult{
		Name:    cmp.Or(strings.Join(f.Properties, " and "), label.Guarantee(f.Checker)),
		Outcome: harness.ClaimNotChecked,
		Detail:  label.Summary(f),
	}
	switch {
	case f.Verdict == harness.Invalid:
		c.Outcome = harness.ClaimViolated
	case f.Verdict != harness.Valid:
	case !f.Unchecked:
		c.Outcome = harness.ClaimHeld
	case len(f.Properties) == 0: // it is no part of the consistency model
		c.Unexercised = true
	case verifiedByOthers(f, all):
		return nil
	}
	return []harness.ClaimResult{c}
}

// decided returns the claims that a checker has listed itself, corrected by its verdict. A checker
// that is undecided has neither confirmed nor refuted them, unless it says which it has missed.
func decided(f harness.Finding) []harness.ClaimResult {
	claims := slices.Clone(f.Claims)
	if f.Verdict != harness.Unknown {
		return claims
	}
	explained := slices.ContainsFunc(claims, harness.ClaimResult.Missed)
	for i, c := range claims {
		if c.Outcome == harness.ClaimViolated || c.Outcome == harness.ClaimHeld && !explained {
			claims[i] = NotChecked(c.Name, label.Summary(f))
		}
	}
	return claims
}

// verifiedByOthers reports whether other checkers of the same workload have checked all properties
// of a finding.
func verifiedByOthers(f harness.Finding, all []harness.Finding) bool {
	for _, property := range f.Properties {
		verifies := func(other harness.Finding) bool {
			return partOf(other) == partOf(f) && !other.Unchecked &&
				slices.Contains(other.Properties, property)
		}
		if !slices.ContainsFunc(all, verifies) {
			return false
		}
	}
	return true
}

// Title names a claim in a list: "no lost writes in register".
func Title(c harness.ClaimResult) string {
	if c.Workload == "" {
		return c.Name
	}
	return c.Name + " in " + c.Workload
}
