package manualtest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A Table is a Markdown table in a page of the manual.
type Table struct {
	Page    string // the path of the page
	Heading string // the title of the section whose first table this is
	Columns []string
	Rows    [][]string
}

// AddRow appends a row.
func (table *Table) AddRow(cells ...string) { table.Rows = append(table.Rows, cells) }

// Check fails the test if the page has another table. With rewrite, it updates the page instead.
func (table *Table) Check(t testing.TB, rewrite bool) {
	t.Helper()
	text, err := os.ReadFile(table.Page)
	if err != nil {
		t.Fatal(err)
	}

	section := regexp.MustCompile(`(?m)^#+ ` + regexp.QuoteMeta(table.Heading) + `\n(?:[^#|\n].*\n|\n)*((?:\|.*\n)+)`)
	match := section.FindSubmatchIndex(text)
	if match == nil {
		t.Fatalf("%s has no table under the heading %q", table.Page, table.Heading)
	}
	before, got, after := text[:match[2]], text[match[2]:match[3]], text[match[3]:]

	want := table.markdown()
	if rewrite {
		if err := os.WriteFile(table.Page, slices.Concat(before, []byte(want), after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("%s: the table under %q is out of date; run 'make golden' (-want +got):\n%s",
			table.Page, table.Heading, diff)
	}
}

func (table *Table) markdown() string {
	rule := slices.Repeat([]string{"---"}, len(table.Columns))

	var b strings.Builder
	for _, cells := range slices.Concat([][]string{table.Columns, rule}, table.Rows) {
		for _, cell := range cells {
			b.WriteString("| " + strings.ReplaceAll(cell, "|", `\|`) + " ")
		}
		b.WriteString("|\n")
	}
	return b.String()
}
