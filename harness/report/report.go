package report

import (
	"io"
	"net/http"

	"cartwheel/harness"
	"cartwheel/harness/hunt"
	"cartwheel/harness/target"
	"cartwheel/internal/report"
)

// JUnit writes results for CI systems, as XML. Each run is a suite, and each checker a test:
// invalid is a failure, and unknown an error. The test "run" is an error if the run is
// inconclusive.
func JUnit(w io.Writer, results []harness.Result) error {
	return report.JUnit(w, results)
}

// HuntJUnit is [JUnit] for many seeds. Each group of failures is a test, and so are "all seeds".
func HuntJUnit(w io.Writer, r hunt.Result) error {
	return report.HuntJUnit(w, r)
}

// Summary writes results as Markdown, for the page of a CI job: the verdicts with their reasons,
// and the output of [Text], folded.
func Summary(w io.Writer, results []harness.Result) error {
	return report.Summary(w, results)
}

// HuntSummary is [Summary] for many seeds.
func HuntSummary(w io.Writer, r hunt.Result) error {
	return report.HuntSummary(w, r)
}

// A Figure is one thing by which runs are compared, as text.
type Figure = report.Figure

// Figures returns the settings and results by which a run is compared with others. It has
// no figure for what is not known of the run.
func Figures(res harness.Result) []Figure {
	return report.Figures(res)
}

// Compare prints two runs side by side: the settings in which they differ, and all results. A line
// in which they differ begins with ≠.
func Compare(w io.Writer, a, b harness.Result) error {
	return report.Compare(w, a, b)
}

// A Side is one of two ways to run a store, with all its runs.
type Side = report.Side

// Contrast prints what came of two ways to run a store: how often each verdict and each kind of
// anomaly appeared, what was acknowledged, and latencies.
func Contrast(w io.Writer, a, b Side) error {
	return report.Contrast(w, a, b)
}

// A CoverageRow counts how often a kind of fault was injected under a workload.
type CoverageRow = report.CoverageRow

// Coverage counts the faults of runs by kind, name, workload, cluster and store.
func Coverage(runs []harness.Result) []CoverageRow {
	return report.Coverage(runs)
}

// WriteCoverage prints a table of the rows, and what they add up to.
func WriteCoverage(w io.Writer, rows []CoverageRow) error {
	return report.WriteCoverage(w, rows)
}

// HuntFile is the page that WriteHunt makes. It is no index.html, so that a hunt that is merged in
// the folder of all results does not replace their list.
const HuntFile = report.HuntFile

// WriteHunt makes the page of a hunt in its folder.
func WriteHunt(dir string, r hunt.Result) error {
	return report.WriteHunt(dir, r)
}

// HuntText returns the result of a hunt as plain text.
func HuntText(r hunt.Result) string {
	return report.HuntText(r)
}

// IndexFile is the page that Write makes in a run's folder.
const IndexFile = report.IndexFile

// Write makes index.html in a run's folder, and beside it each picture that a checker drew and each
// history of the few operations that show an anomaly by themselves. Files of an earlier report are
// replaced. The history may be empty. Where the folder has a trace, the page shows what of it
// explains the first anomaly.
func Write(dir string, res harness.Result, h []harness.Op) error {
	return report.Write(dir, res, h)
}

// WriteFor makes the page of an imported history in a folder of its own, which may
// be new, and beside it the history as it was understood.
func WriteFor(dir string, res harness.Result, h []harness.Op) error {
	return report.WriteFor(dir, res, h)
}

// Stored finds the results of all runs in a folder of results, newest first. What is damaged
// is unknown.
func Stored(results string) ([]harness.Result, error) {
	return report.Stored(results)
}

// WriteIndex writes the list of all runs into their folder, as [IndexFile]. The page needs no
// server. Programs that write it at the same time wait for each other, so that the last one lists
// all. If the folder has such a file that is no list of runs, it stays as it is.
func WriteIndex(results string) error {
	return report.WriteIndex(results)
}

// Handler shows a folder of results: an index of its runs at the root, and their files
// below. It reads the folder at each request, follows no link that leads out of it, and is safe
// for concurrent use.
func Handler(results string) (http.Handler, error) {
	return report.Handler(results)
}

// Text prints the result of a run in plain lines, the verdict first and the page's path
// last. The verdict is coloured if w is a terminal.
func Text(w io.Writer, res harness.Result) error {
	return report.Text(w, res)
}

// Plan prints what a run is about to do.
func Plan(w io.Writer, p harness.Plan) error {
	return report.Plan(w, p)
}

// Fault says in words what a fault is and whom it hits: "partition halves, n1 n2 ⇹ n3 n4 n5".
func Fault(f harness.Fault) string {
	return report.Fault(f)
}

// WriteStore makes a page in a run's folder with a store's guarantees for each setting,
// what others have found, and the commands that show it. The name is the store's on a command line,
// quoted for a shell; without one there are no commands. A later [Write] links the page.
func WriteStore(dir string, s target.Store, name string, terms harness.Terms) error {
	return report.WriteStore(dir, s, name, terms)
}
