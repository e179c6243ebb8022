// Package claim helps checkers to give the results of their claims, see [harness.ClaimResult].
//
// A checker that exempts some cases counts them with a [CaseCounter]. If nearly all cases were
// exempt, the checker has not checked its claim, even though it found no violation. The runner
// collects the claims of all findings in one list, from which the verdict, the reports, hunts and
// regression tests derive.
package claim
