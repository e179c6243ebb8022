// Package suite runs, replays and shrinks tests of built-in stores, target files and client
// programs.
//
// The command line and the Ginkgo suites fill in the settings, [Config], and call [Run]. The
// settings become one serialisable test, which is stored in the run's folder for [Replay] and
// [Shrink]. [Config.Command] returns the equivalent command line. There is no global registry.
package suite
