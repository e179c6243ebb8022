package label

import (
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
)

// What is shown for a finding that does not fail its run, but has not passed either.
const (
	NotChecked   = "not checked"   // the checker saw nothing to check
	NotSatisfied = "not satisfied" // a property that the store does not guarantee
)

// Stored findings have only three verdicts, so the rest is read from their summaries.
var (
	measured = regexp.MustCompile(`^[^:]* is not guaranteed, (?:and|but) ([a-z ]+): `)
	nothing  = regexp.MustCompile(`^(checked (0|no) |0 gets of |checked \d+ \w+, ` +
		`(of which 0 had to be served|0 of them compared))|checked the claim "[^"]*" with 0 requests`)
)

// Outcome returns what to show for a finding: its verdict, [NotChecked] or [NotSatisfied].
func Outcome(f harness.Finding) string {
	summary, result := f.Summary, ""
	if m := measured.FindStringSubmatch(summary); m != nil {
		summary, result = summary[len(m[0]):], m[1]
	}
	// A checker may turn a violation into a warning with advice.
	warned := func(w string) bool { return strings.HasPrefix(w, summary+": ") }
	switch {
	case f.Verdict != harness.Valid:
	case result == "was not satisfied", slices.ContainsFunc(f.Warnings, warned):
		return NotSatisfied
	case strings.HasPrefix(summary, "checked 0 lines of logs and the processes"):
	case result == "could not be checked", nothing.MatchString(summary):
		return NotChecked
	}
	return string(f.Verdict)
}
