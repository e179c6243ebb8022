// Package suite resolves the names of a test: built-in stores, target files, client programs, and
// the clusters on which they run.
//
// The command line and the Ginkgo suites fill in [Knobs] and call [Run]. The knobs become one
// serialisable test, which the run's folder keeps for [Replay] and [Shrink]; [Knobs.Command] is the
// command line for it. Nothing registers itself.
package suite
