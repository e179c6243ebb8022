package label

import (
	"slices"

	"cartwheel/harness"
)

// Claim names a claim in a list: "no lost writes in register".
func Claim(c harness.ClaimResult) string {
	if c.Workload == "" {
		return c.Name
	}
	return c.Name + " in " + c.Workload
}

// ClaimsBeyondSummaries returns the claims of a run that add to the summaries of its findings:
// those that a checker has listed itself, and those of the target. What the target has not
// exercised matters only if all checkers have passed.
func ClaimsBeyondSummaries(res harness.Result) []harness.ClaimResult {
	return slices.DeleteFunc(slices.Clone(res.Claims), func(c harness.ClaimResult) bool {
		return slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
			if c.Checker == "" {
				return c.Unexercised && f.Verdict != harness.Valid
			}
			return f.Checker == c.Checker && FindingSummary(f) == c.Detail
		})
	})
}
