package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"cartwheel/workloads/spec/mark"
)

// cellSeparator separates the cells of a row.
const cellSeparator = " " + mark.Row + " "

// RecordExpectedAnomaly names the kind of anomaly that a control must find, for the table.
func RecordExpectedAnomaly(kind string) {
	addHiddenEntry("expects", kind)
}

// PrintSummary prints a table of the runs of a suite, and below it why specs failed. Use it in
// ReportAfterSuite.
func PrintSummary(r ginkgo.Report) { fmt.Print(formatRuns(r)) }

func formatRuns(r ginkgo.Report) string {
	var rows, notes strings.Builder
	head := mark.Head
	for _, s := range r.SpecReports {
		notes.WriteString(formatEnding(s))

		runs := entriesByRun(s)
		for i, entries := range runs {
			if entries["store"] != "" {
				head = mark.HeadOfStores
			}
			rows.WriteString(formatRow(entries, s.Failed() && i == len(runs)-1))
		}
	}

	if rows.Len()+notes.Len() == 0 {
		return ""
	}
	return "\n" + head + "\n" + rows.String() + notes.String()
}

// formatRow returns the line of the table for a run, or "" if the run has no outcome.
func formatRow(entries map[string]string, hasFailed bool) string {
	actual := entries["verdict"]
	if hasFailed {
		actual = strings.TrimSpace("FAILED " + actual)
	}
	if actual == "" {
		return ""
	}

	expected := "valid"
	if _, control := entries["control"]; control {
		expected = cmp.Or(entries["expects"], "failure")
	}

	cells := []string{entries["run"], expected, actual, cmp.Or(entries["report"], "-")}
	if store := entries["store"]; store != "" {
		cells = slices.Insert(cells, 1, store)
	}
	return fmt.Sprintln(mark.Row, strings.Join(cells, cellSeparator), mark.Row)
}

// formatEnding says why a spec has failed, or has skipped itself.
func formatEnding(s ginkgo.SpecReport) string {
	entries := lastEntries(s)
	why, _, _ := strings.Cut(s.FailureMessage(), "\nExpected\n    <harness.Verdict>")
	firstLine, _, _ := strings.Cut(why, "\n")
	switch {
	case !s.Failed() && entries["needs"] != "":
		return mark.Needs + entries["needs"] + "\n"
	case s.State == types.SpecStateSkipped && why != "":
		return mark.Skipped + firstLine + "\n"
	case !s.Failed():
		return ""
	}

	if explanation := entries["explanation"]; explanation != "" && explanation != why {
		why = fmt.Sprintf("%s\nthe failed step is at %s: %s",
			explanation, s.FailureLocation(), strings.TrimSuffix(firstLine, ":"))
	}

	var notes strings.Builder
	if cause := entries["cause"]; cause != "" {
		fmt.Fprintln(&notes, mark.Cause+cause)
	}
	fmt.Fprintf(&notes, "%s\n%s FAILED: %s\n", mark.Failed, mark.Failed, s.FullText())
	for line := range strings.Lines(strings.TrimSpace(why)) {
		fmt.Fprintf(&notes, "%s   %s\n", mark.Failed, strings.TrimRight(line, "\n"))
	}
	return notes.String()
}

// addHiddenEntry records a fact about the current spec for [PrintSummary]. The last value of a name
// counts.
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

// entriesByRun is [lastEntries] for each run of a spec. An entry with the name "run" begins a run.
func entriesByRun(s ginkgo.SpecReport) (runs []map[string]string) {
	for _, e := range s.ReportEntries {
		if e.Name == "run" {
			runs = append(runs, map[string]string{"expects": lastEntries(s)["expects"]})
		}
		if len(runs) > 0 {
			runs[len(runs)-1][e.Name] = e.StringRepresentation()
		}
	}
	return runs
}
