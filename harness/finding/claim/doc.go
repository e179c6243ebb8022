// Package claim helps checkers to report their claims, see [harness.ClaimResult].
//
// A checker counts the cases of a claim with a [CaseCounter]. If nearly all cases were exempt, it has
// not checked the claim, even though it found no violation. Whether that makes the run unknown is not
// the checker's decision: package verdict plans which claims a run must check.
package claim
