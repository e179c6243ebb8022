package spec

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"cartwheel/workloads/spec/mark"
)

// cellSeparator separates the cells of a row.
const cellSeparator = " " + mark.Row + " "

// Expects names the kind of anomaly that a control must find, for the table.
func Expects(kind string) {
	addHiddenEntry("expects", kind)
}

// Tell prints a table of the runs of a suite, and below it why specs failed. Use it in
// ReportAfterSuite.
func Tell(r ginkgo.Report) { fmt.Print(formatRuns(r)) }

func formatRuns(r ginkgo.Report) string {
	var rows, notes strings.Builder
	head := mark.Head
	for _, s := range r.SpecReports {
		entries := lastEntries(s)
		if needs := entries["needs"]; needs != "" {
			fmt.Fprintln(&notes, mark.Needs+needs)
		}
		if cause := entries["cause"]; cause != "" && s.Failed() {
			fmt.Fprintln(&notes, mark.Cause+cause)
		}

		actual := entries["verdict"]
		if s.Failed() {
			actual = strings.TrimSpace("FAILED " + actual)
			fmt.Fprintf(&notes, "%s\n%s FAILED: %s\n", mark.Failed, mark.Failed, s.FullText())
			why, _, _ := strings.Cut(s.FailureMessage(), "\nExpected\n    <harness.Verdict>")
			if explanation := entries["explanation"]; explanation != "" && explanation != why {
				why = fmt.Sprintf("%s\nthe failed step is at %s", explanation, s.FailureLocation())
			}
			for line := range strings.Lines(strings.TrimSpace(why)) {
				fmt.Fprintf(&notes, "%s   %s\n", mark.Failed, strings.TrimRight(line, "\n"))
			}
		}
		if actual == "" || entries["run"] == "" {
			continue
		}

		expected := "valid"
		if _, control := entries["control"]; control {
			expected = cmp.Or(entries["expects"], "failure")
		}

		run := entries["run"]
		if store := entries["store"]; store != "" {
			head, run = mark.HeadOfStores, run+cellSeparator+store
		}

		fmt.Fprintln(&rows, mark.Row, strings.Join([]string{
			run, expected, actual, cmp.Or(entries["report"], "-"),
		}, cellSeparator), mark.Row)
	}

	if rows.Len()+notes.Len() == 0 {
		return ""
	}
	return "\n" + head + "\n" + rows.String() + notes.String()
}

// addHiddenEntry records a fact about the current spec for [Tell]. The last value of a name counts.
func addHiddenEntry(name, value string) {
	ginkgo.AddReportEntry(name, value, ginkgo.ReportEntryVisibilityNever)
}

// lastEntries returns the value of a spec's last report entry with each name.
func lastEntries(s ginkgo.SpecReport) map[string]string {
	entries := make(map[string]string)
	for _, e := range s.ReportEntries {
		entries[e.Name] = e.StringRepresentation()
	}
	return entries
}
