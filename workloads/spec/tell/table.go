package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"cartwheel/harness/runner"
	"cartwheel/workloads/spec/mark"
)

// A row is a run. Its first cell is the name, and the last ones are the expected and the actual
// verdict, and the report. Those between, if any, say more about it.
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

// rank sorts runs by how much one wants to see them: those that failed, the main ones, controls.
func (r row) rank() int {
	switch {
	case strings.HasPrefix(r.actual(), "FAILED"):
		return 0
	case r.expected() != "valid":
		return 2
	}
	return 1
}

// table sorts the runs and puts them below each other. Reports are named from the current folder.
func table(head row, rows []row) string {
	slices.SortStableFunc(rows, func(x, y row) int {
		return cmp.Or(cmp.Compare(x.rank(), y.rank()), cmp.Compare(x.run(), y.run()))
	})
	here, _ := os.Getwd() // without it, paths stay whole
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, r := range append([]row{head}, rows...) {
		r = slices.Insert(slices.Clone(r), 1, make([]string, max(0, len(head)-len(r)))...)
		if path, err := filepath.Rel(here, r.report()); err == nil && filepath.IsLocal(path) {
			r[len(r)-1] = path
		}
		_, _ = w.Write([]byte(strings.Join(r, "\t") + "\n"))
	}
	_ = w.Flush() // a Builder takes all
	return strings.TrimRight(b.String(), "\n")
}

// pointLatest points results/latest at the first run of a sorted table that has a report.
func pointLatest(rows []row) {
	for _, r := range rows {
		if filepath.IsAbs(r.report()) {
			runner.PointLatest(filepath.Dir(r.report()))
			return
		}
	}
}
