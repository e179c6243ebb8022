// Package claim makes a run's list of claims and their results, see [harness.ClaimResult].
//
// A checker that exempts some cases counts them with a [Count]. If nearly all were exempt, it has
// not checked its claim, even though it found no violation. [List] collects the claims of all
// findings. The verdict, the reports, hunts and regression tests derive from that list.
package claim
