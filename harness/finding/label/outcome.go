package label

import "cartwheel/harness"

// What is shown for a finding that does not fail its run, but has not passed either.
const (
	NotChecked   = "not checked"   // the checker saw nothing to check
	NotSatisfied = "not satisfied" // the store does not claim it
)

// FindingOutcome returns what to show for a finding: its verdict, [NotChecked] or [NotSatisfied].
func FindingOutcome(f harness.Finding) string {
	switch {
	case f.Verdict != harness.Valid:
	case f.Unsatisfied:
		return NotSatisfied
	case f.Unchecked:
		return NotChecked
	}
	return string(f.Verdict)
}
