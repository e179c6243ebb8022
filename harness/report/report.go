package report

import (
	"io"
	"net/http"

	"cartwheel/harness"
	"cartwheel/harness/target"
	"cartwheel/internal/report"
	"cartwheel/internal/search/hunt"
)

// JUnit writes results for CI systems, as XML. Each run is a suite, and each checker a test:
// invalid is a failure, and unknown an error. The test "run" is an error if the run is
// inconclusive.
func JUnit(w io.Writer, results []harness.Result) error {
	return report.WriteJUnit(w, results)
}

// HuntJUnit is [JUnit] for many seeds. Each group of failures is a test, and so are "all seeds".
func HuntJUnit(w io.Writer, r hunt.Result) error {
	return report.WriteHuntJUnit(w, r)
}

// Summary writes results as Markdown, for the page of a CI job: the verdicts with their reasons,
// and the output of [Text], folded.
func Summary(w io.Writer, results []harness.Result) error {
	return report.WriteMarkdownSummary(w, results)
}

// HuntSummary is [Summary] for many seeds.
func HuntSummary(w io.Writer, r hunt.Result) error {
	return report.WriteHuntMarkdown(w, r)
}

// A Figure is one setting or result of a run, formatted for comparison with other runs.
type Figure = report.Figure

// Figures returns the settings and results by which a run is compared with others. Values that the
// run did not record are omitted.
func Figures(res harness.Result) []Figure {
	return report.ComparableFigures(res)
}

// Compare prints two runs side by side: the settings in which they differ, and all results. A line
// in which they differ begins with ≠.
func Compare(w io.Writer, a, b harness.Result) error {
	return report.WriteRunComparison(w, a, b)
}

// A Side is one of two configurations being compared, with all its runs.
type Side = report.Side

// Contrast compares the runs of two configurations. It prints the counts of verdicts, anomalies
// and acknowledged operations, and the latencies.
func Contrast(w io.Writer, a, b Side) error {
	return report.WriteConfigComparison(w, a, b)
}

// A CoverageRow counts how often a kind of fault was injected under a workload.
type CoverageRow = report.CoverageRow

// Coverage counts the faults of runs by kind, name, workload, cluster and store.
func Coverage(runs []harness.Result) []CoverageRow {
	return report.CountFaultCoverage(runs)
}

// WriteCoverage prints the rows as a table, with totals.
func WriteCoverage(w io.Writer, rows []CoverageRow) error {
	return report.WriteFaultCoverage(w, rows)
}

// HuntFile is the page that WriteHunt writes. It is not index.html, so that merging a hunt in the
// top-level results folder does not overwrite the list of runs.
const HuntFile = report.HuntPageFile

// WriteHunt makes the page of a hunt in its folder.
func WriteHunt(dir string, r hunt.Result) error {
	return report.WriteHuntPage(dir, r)
}

// HuntText returns the result of a hunt as plain text.
func HuntText(r hunt.Result) string {
	return report.HuntText(r)
}

// IndexFile is the page that Write makes in a run's folder.
const IndexFile = report.IndexFile

// Write writes index.html into a run's folder, along with the checkers' visualizations and the
// minimal counterexample histories. It replaces the files of an earlier report. The history may be
// empty. If the folder has a trace, the page shows the part that explains the first anomaly.
func Write(dir string, res harness.Result, h []harness.Op) error {
	return report.Write(dir, res, h)
}

// WriteFor writes the report for an imported history into dir, along with the history as it was
// parsed. It creates dir if needed.
func WriteFor(dir string, res harness.Result, h []harness.Op) error {
	return report.WriteForImported(dir, res, h)
}

// Stored returns the results of all runs in a results folder, newest first. A damaged run gets the
// verdict unknown.
func Stored(results string) ([]harness.Result, error) {
	return report.ReadStoredResults(results)
}

// WriteIndex writes a static page that lists all runs into the results folder, as [IndexFile].
// Concurrent writers are serialized, so the last one lists every run. An existing file of that
// name is left unchanged if it is not a list of runs.
func WriteIndex(results string) error {
	return report.WriteRunList(results)
}

// Handler serves a results folder: an index of its runs at the root, and their files below. It
// reads the folder on each request, follows no symbolic link out of it, and is safe for concurrent
// use.
func Handler(results string) (http.Handler, error) {
	return report.Handler(results)
}

// Text prints the result of a run in plain lines, the verdict first and the page's path
// last. The verdict is coloured if w is a terminal.
func Text(w io.Writer, res harness.Result) error {
	return report.WriteText(w, res)
}

// Plan prints what a run is about to do.
func Plan(w io.Writer, p harness.Plan) error {
	return report.WritePlan(w, p)
}

// Fault describes a fault and its nodes: "partition halves, n1 n2 ⇹ n3 n4 n5".
func Fault(f harness.Fault) string {
	return report.DescribeFault(f)
}

// WriteStore writes a page into a run's folder that lists the store's guarantees for each setting,
// published findings, and the commands that reproduce them. name is the store's shell-quoted name
// on the command line; if it is empty, the commands are omitted. A later [Write] links the page.
func WriteStore(dir string, s target.Store, name string, terms harness.Terms) error {
	return report.WriteStorePage(dir, s, name, terms)
}
