// Package launch runs a test: it resolves the names of the store and its programs, provides the
// cluster, and executes the run on it.
//
// [Run] is the one entry, for the command line, the Ginkgo suites, hunts, replays and shrinking.
// Its argument is a [Job]. [Survey], [WithClient] and [BuildStore] take a job too, and stop before
// the load.
package launch
