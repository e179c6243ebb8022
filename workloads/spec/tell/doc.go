// Command tell merges the output of several Ginkgo suites while they run. It reads what
// "go test -json" prints. A terminal shows the progress of each run in place; a log gets it only
// when nothing else was printed for ten seconds. Last come a table of the runs, why specs failed,
// and the suites' own summaries. results/latest then points to the most interesting run.
package main
