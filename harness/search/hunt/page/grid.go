package page

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// A huntGrid shows the result of each workload under each kind of fault.
type huntGrid struct {
	Kinds []string
	Rows  []gridRow
}

type gridRow struct {
	Workload string
	Cells    []gridCell
}

type gridCell struct {
	gridMark
	Counts   string
	Failures []namedFailure
}

// A gridMark is one of the results that a cell can show.
type gridMark struct{ Label, Class, Meaning string }

var (
	markNew       = gridMark{"NEW", "new", "a new failure or a regression"}
	markSuspected = gridMark{"NEW?", "suspected", "may be a regression, but not proven here"}
	markFailed    = gridMark{"fail", "failed", "an old or undecided failure"}
	markPassed    = gridMark{"ok", "passed", "passed"}
	markUnclear   = gridMark{"?", "unclear", "not fully checked, or failed under another fault"}
	markUntried   = gridMark{"-", "untried", "not tried"}
)

// Grid returns nil for a simulation, and for parts that an earlier release has written.
func (p huntPage) Grid() *huntGrid {
	if len(p.Tally.Grid) == 0 {
		return nil
	}

	workloads := p.availableWorkloadsOrFaults(result.WorkloadRowName(""))
	kinds := p.availableWorkloadsOrFaults(result.FaultRowName(""))
	for workload, row := range p.Tally.Grid {
		workloads, kinds = append(workloads, workload), slices.AppendSeq(kinds, maps.Keys(row))
	}

	sortedWithout := func(names []string, special string) []string {
		return slices.DeleteFunc(failure.Union(names), func(name string) bool { return name == special })
	}
	g := &huntGrid{Kinds: append([]string{result.NoFaultsColumn}, sortedWithout(kinds, result.NoFaultsColumn)...)}
	failures := p.Failures()
	workloads = append(sortedWithout(workloads, result.WholeClusterRow), result.WholeClusterRow)
	for _, workload := range workloads {
		row := gridRow{Workload: workload}
		for _, kind := range g.Kinds {
			row.Cells = append(row.Cells, gridCellOf(p.Tally.Grid[workload][kind], failures))
		}
		g.Rows = append(g.Rows, row)
	}
	return g
}

// availableWorkloadsOrFaults returns the available workloads or kinds of fault, given the prefix of
// their rows.
func (p huntPage) availableWorkloadsOrFaults(prefix string) (names []string) {
	for _, row := range p.Plan.Offered {
		if name, ok := strings.CutPrefix(row, prefix); ok {
			names = append(names, name)
		}
	}
	return names
}

func gridCellOf(c result.Cell, failures []namedFailure) gridCell {
	cell := gridCell{
		Counts: fmt.Sprintf("%s: %d passed, %d failed", report.FormatCount(c.Runs, "run", "runs"), c.Passed, c.Failed),
	}
	isElsewhere := func(f namedFailure) bool { return !slices.Contains(c.Failures, f.Name) }
	isProven := false
	for _, f := range failures {
		if names := slices.DeleteFunc(append([]namedFailure{f}, f.Related...), isElsewhere); len(names) > 0 {
			cell.Failures = append(cell.Failures, f)
			isProven = isProven || slices.ContainsFunc(names, namedFailure.FailsHunt)
		}
	}

	switch {
	case isProven:
		cell.gridMark = markNew
	case slices.ContainsFunc(cell.Failures, namedFailure.needsAction):
		cell.gridMark = markSuspected
	case c.Failed > 0:
		cell.gridMark = markFailed
	case c.Passed > 0 && c.Suspicious == 0:
		cell.gridMark = markPassed
	case c.Runs > 0:
		cell.gridMark = markUnclear
	default:
		cell.gridMark = markUntried
	}
	return cell
}

// Legend explains the marks that occur in the grid.
func (g *huntGrid) Legend() string {
	used := map[gridMark]bool{}
	for _, row := range g.Rows {
		for _, c := range row.Cells {
			used[c.gridMark] = true
		}
	}
	var parts []string
	for _, m := range []gridMark{markNew, markSuspected, markFailed, markPassed, markUnclear, markUntried} {
		if used[m] {
			parts = append(parts, fmt.Sprintf("%q: %s.", m.Label, m.Meaning))
		}
	}
	return strings.Join(parts, " ")
}

// lines returns the heading and the rows, with each cell escaped and the cells joined.
func (g *huntGrid) lines(escape func(string) string, separator string) (lines []string) {
	table := [][]string{append([]string{"workload"}, g.Kinds...)}
	for _, row := range g.Rows {
		words := []string{row.Workload}
		for _, c := range row.Cells {
			words = append(words, c.Label)
		}
		table = append(table, words)
	}

	for _, words := range table {
		for i, word := range words {
			words[i] = escape(word)
		}
		lines = append(lines, strings.Join(words, separator))
	}
	return lines
}

func (g *huntGrid) text() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, strings.Join(g.lines(plaintext.Line, "\t"), "\n"))
	_ = w.Flush() // writing to a builder cannot fail
	return b.String() + g.Legend() + "\n"
}

func (g *huntGrid) markdown() string {
	rule := "---" + strings.Repeat(" | :-:", len(g.Kinds))
	lines := slices.Insert(g.lines(plaintext.EscapeMarkdown, " | "), 1, rule)
	return "| " + strings.Join(lines, " |\n| ") + " |\n\n" + g.Legend() + "\n"
}
