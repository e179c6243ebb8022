// Package launch runs a test: it resolves the names of the store and its programs, provides the
// cluster, and executes the run on it.
//
// [Run] is the one entry. Package suite calls it for the command line and the Ginkgo suites; hunts,
// replays and shrinking call it with their own [engine.Test]. [Survey], [WithClient] and
// [BuildStore] take the same arguments, and stop before the load.
package launch
