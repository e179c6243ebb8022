// Package engine turns a test into a run. It knows no store and no kind of cluster.
//
// A [Test] is one serialisable value. The command line, the Ginkgo suites and package cartwheel
// produce it. [PrepareRun] checks it against a [Store], which brings its own settings, workloads
// and checkers, and [Run.ExecuteOn] executes it on a cluster. The run's folder keeps the test, so
// that a replay or a shrink can [LoadTest] it.
package engine
