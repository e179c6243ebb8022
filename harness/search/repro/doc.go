// Package repro reproduces failures on real nodes. Timing there is not deterministic, so a replay
// of a failed run fails again only with some probability.
//
// A [Case] has all that is needed to replay a failure. Saved as a file, a case is a regression
// test. A [Runner] finds the case that reproduces a failure, and checks whether the failure is
// fixed. A [Minimizer] makes the case smaller. Hunts, "cartwheel shrink" and "cartwheel regress"
// share these types. A replay ends as soon as its failure occurs ([RunUntilFailure]). The package
// starts no node itself.
package repro
