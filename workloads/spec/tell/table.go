package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"cartwheel/harness/finding/story"
	"cartwheel/harness/runner"
	"cartwheel/workloads/spec/mark"
)

// A tableRow describes a run. Its first cell is the name, and the last three are the expected
// verdict, the actual verdict and the report. Runs of third-party stores have more cells in
// between.
type tableRow []string

// cellsMin is the length of a row about the reference store.
const cellsMin = 4

func parseRow(line string) tableRow {
	r := strings.Split(strings.Trim(line, mark.Row+" "), " "+mark.Row+" ")
	for len(r) < cellsMin {
		r = append(r, "")
	}
	return r
}

// parseHeader returns the column titles to show for the first row of a suite's table.
func parseHeader(line string) tableRow {
	titles := strings.NewReplacer("promised", "model", "had to be", "expected", "was", "actual")
	return parseRow(titles.Replace(line))
}

func (r tableRow) runName() string    { return r[0] }
func (r tableRow) expected() string   { return r[len(r)-3] }
func (r tableRow) actual() string     { return r[len(r)-2] }
func (r tableRow) reportPath() string { return r[len(r)-1] }

// sortRank orders the table: failed runs first, then those on real nodes, and controls last.
func (r tableRow) sortRank() int {
	switch {
	case strings.HasPrefix(r.actual(), "FAILED"):
		return 0
	case r.expected() != "valid":
		return 3
	case strings.HasPrefix(r.runName(), mark.SimulatedPrefix):
		return 2
	}
	return 1
}

func sortRows(rows []tableRow) {
	slices.SortStableFunc(rows, func(x, y tableRow) int {
		return cmp.Or(cmp.Compare(x.sortRank(), y.sortRank()), cmp.Compare(x.runName(), y.runName()))
	})
}

// formatTable formats rows in columns.
func formatTable(head tableRow, rows []tableRow) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, r := range append([]tableRow{head}, rows...) {
		r = slices.Insert(slices.Clone(r), 1, make([]string, max(0, len(head)-len(r)))...)
		r[len(r)-1] = relativePath(r.reportPath())
		_, _ = w.Write([]byte(strings.Join(r, "\t") + "\n"))
	}
	_ = w.Flush() // writing to a Builder cannot fail
	return strings.TrimRight(b.String(), "\n")
}

// updateLatestLink points results/latest at the first run of a sorted table that has a report.
func updateLatestLink(rows []tableRow) {
	if i := slices.IndexFunc(rows, func(r tableRow) bool { return filepath.IsAbs(r.reportPath()) }); i >= 0 {
		runner.PointLatest(filepath.Dir(rows[i].reportPath()))
	}
}

// relativePath shortens a path below the current folder.
func relativePath(path string) string {
	workDir, _ := os.Getwd() // if it is unknown, Rel fails
	if short, err := filepath.Rel(workDir, path); err == nil && filepath.IsLocal(short) {
		return short
	}
	return path
}

// summarizeRuns says what the runs of passed specs have shown.
func summarizeRuns(rows []tableRow) string {
	verdicts := make(map[string]int)
	for _, r := range rows {
		verdicts[r.actual()]++
	}
	text := "The checkers found no violation in " + story.Count(verdicts["valid"], "run", "runs")
	if n := verdicts["expected failure"]; n > 0 {
		text += ", and detected " + story.Count(n, "expected failure", "expected failures")
	}
	if n := verdicts["unknown"] + verdicts["invalid"]; n > 0 {
		others := story.Count(n, "other run that was", "other runs that were")
		text += ". The specs have passed despite " + others + " not valid"
	}
	return text + "."
}
