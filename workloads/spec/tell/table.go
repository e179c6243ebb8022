package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"cartwheel/harness/checker/story"
	"cartwheel/harness/runner"
	"cartwheel/workloads/spec/mark"
)

// A row describes a run. Its first cell is the name, and the last three are the expected verdict,
// the actual verdict and the report. Runs of third-party stores have more cells in between.
type row []string

func rowOf(line string) row {
	r := strings.Split(strings.Trim(line, mark.Row+" "), " "+mark.Row+" ")
	for len(r) < 4 {
		r = append(r, "")
	}
	return r
}

// headOf returns the column titles to show for the first row of a suite's table.
func headOf(line string) row {
	titles := strings.NewReplacer("promised", "model", "had to be", "expected", "was", "actual")
	return rowOf(titles.Replace(line))
}

func (r row) run() string      { return r[0] }
func (r row) expected() string { return r[len(r)-3] }
func (r row) actual() string   { return r[len(r)-2] }
func (r row) report() string   { return r[len(r)-1] }

// rank orders the table: failed runs first, controls last.
func (r row) rank() int {
	switch {
	case strings.HasPrefix(r.actual(), "FAILED"):
		return 0
	case r.expected() != "valid":
		return 2
	}
	return 1
}

// table sorts the rows and formats them in columns.
func table(head row, rows []row) string {
	slices.SortStableFunc(rows, func(x, y row) int {
		return cmp.Or(cmp.Compare(x.rank(), y.rank()), cmp.Compare(x.run(), y.run()))
	})
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, r := range append([]row{head}, rows...) {
		r = slices.Insert(slices.Clone(r), 1, make([]string, max(0, len(head)-len(r)))...)
		r[len(r)-1] = relative(r.report())
		_, _ = w.Write([]byte(strings.Join(r, "\t") + "\n"))
	}
	_ = w.Flush() // writing to a Builder cannot fail
	return strings.TrimRight(b.String(), "\n")
}

// pointLatest points results/latest at the first run of a sorted table that has a report. It
// returns the path of that report, or "" if there is none.
func pointLatest(rows []row) string {
	for _, r := range rows {
		if filepath.IsAbs(r.report()) {
			dir, page := filepath.Split(r.report())
			runner.PointLatest(filepath.Clean(dir))
			return relative(filepath.Join(dir, "..", "latest", page))
		}
	}
	return ""
}

// relative shortens a path below the current folder.
func relative(path string) string {
	here, _ := os.Getwd() // if it is unknown, Rel fails
	if short, err := filepath.Rel(here, path); err == nil && filepath.IsLocal(short) {
		return short
	}
	return path
}

// conclusion says what the runs of passed specs have shown.
func conclusion(rows []row) string {
	verdicts := make(map[string]int)
	for _, r := range rows {
		verdicts[r.actual()]++
	}
	text := "The checkers found no violation in " + story.Count(verdicts["valid"], "run", "runs")
	if n := verdicts["expected failure"]; n > 0 {
		text += ", and detected the expected one in " + story.Count(n, "control", "controls")
	}
	return text + "."
}
