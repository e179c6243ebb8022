// Command tell runs the specs of several Ginkgo suites, and merges their output:
//
//	tell LABEL PARALLEL FOLDER...
//
// It runs the specs that have the label, each in its own process and PARALLEL at a time, in the
// order of the folders. Controls come last. The test binaries are kept in bin/tools. FOCUS and
// CLUSTER select among the specs, as docs/guides/TEST-PARTITION.md describes.
//
// A terminal shows the progress of each run in place; a log gets it only after ten seconds without
// other output. Each group of specs ends with one line. At the end the command prints a summary, and
// writes the page of the job, results/index.html.
//
// If specs have failed, it also prints a table of the runs, and the causes.
// results/latest then points to a failed run, or else to the first one. The exit code is 1 unless
// every spec has passed or skipped itself.
package main
