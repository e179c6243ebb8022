package label

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// Claim names a claim in a list: "no lost writes in register".
func Claim(c harness.ClaimResult) string {
	return ClaimName(c) + story.With(" in ", c.Workload)
}

// ClaimName returns the display name of a claim. A user's own checker keeps its words.
func ClaimName(c harness.ClaimResult) string {
	if c.Checker != "" && CheckerNames[strings.TrimPrefix(c.Checker, c.Workload+" ")] == "" {
		return c.Name
	}
	return cmp.Or(shownNames[c.Name], c.Name)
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
