// Package suite resolves the names of a test: built-in stores, target files, client programs, and
// the clusters on which they run.
//
// The command line and the Ginkgo suites fill in the settings, [Config], and call [Run]. The
// settings become one serialisable test, which is stored in the run's folder for [Replay] and
// [Shrink]. [Config.Command] returns the equivalent command line. There is no global registry.
package suite
