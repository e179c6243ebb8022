package legacy

import "strings"

// IsUnusableBaseline reports whether the problem of a hunt is that its baseline cannot be built or
// does not serve.
func IsUnusableBaseline(problem string) bool {
	return strings.HasPrefix(problem, "there is no baseline to compare with: ") ||
		strings.HasPrefix(problem, "the baseline does not start or serve: ")
}

// IsClaimWithoutResult takes the reason why a claim was not checked. It reports whether the claim is
// about a feature that a failed run has used. Runs now record no result for such a claim.
func IsClaimWithoutResult(reason string) bool {
	return reason == "it was used, but not all checkers passed"
}
