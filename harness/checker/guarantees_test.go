package checker

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/finding/anomalykind"
)

const guaranteesFile = "../../docs/store/GUARANTEES.md"

const guaranteesHead = `# Guarantees

What the reference store guarantees depends on its clients' options. The checkers follow this
table, which is generated from their code (` + "`harness/checker/promises.go`" + `, ` + "`make golden`" + `).

| cell | meaning |
| --- | --- |
| **yes** | guaranteed: a violation is a bug, and makes a run invalid |
| **clients** | guaranteed to clients that remember what they have seen and retry until they see that much |
| **measured** | not guaranteed: violations are counted, and never make a run invalid |

| mode | meaning |
| --- | --- |
| *write-back* | strict quorums with R+W > N, and reads that repair replicas before they answer |
| *strict* | strict quorums with R+W > N |
| *weak* | R+W <= N, and only owners count |
| *sloppy* | fallback nodes count, too: the usual mode |
| *lww* | the last write wins |

The last column has the ids and names under which violations are reported. Background work that is
still pending at the end is reported as ` + "`unfinished`" + ` (unfinished background task).

`

// TestGuaranteesGolden compares docs/store/GUARANTEES.md with the table; -rewrite regenerates the file.
func TestGuaranteesGolden(t *testing.T) {
	var b strings.Builder
	b.WriteString(guaranteesHead)
	b.WriteString("| property | checker |")
	for _, m := range Modes {
		fmt.Fprintf(&b, " %s |", m)
	}

	fmt.Fprintf(&b, " anomalies |\n%s\n", strings.Repeat("| --- ", len(Modes)+3)+"|")
	var notes []string
	for _, g := range guaranteeTable {
		says := g.property
		if g.note != "" {
			if !slices.Contains(notes, g.note) {
				notes = append(notes, g.note)
			}
			says += fmt.Sprintf(" (%d)", slices.Index(notes, g.note)+1)
		}
		fmt.Fprintf(&b, "| %s | `%s` |", says, g.checker)
		for _, m := range Modes {
			fmt.Fprintf(&b, " %s |", g.describeForMode(m))
		}
		var anomalies []string
		for _, kind := range g.kinds {
			anomalies = append(anomalies, fmt.Sprintf("`%s` (%s)", kind, anomalykind.Singular(kind)))
		}
		fmt.Fprintf(&b, " %s |\n", strings.Join(anomalies, ", "))
	}

	b.WriteString("\n")
	for i, n := range notes {
		fmt.Fprintf(&b, "%d. %s.\n", i+1, n)
	}

	if f := flag.Lookup("rewrite"); f != nil && f.Value.String() == "true" {
		if err := os.WriteFile(guaranteesFile, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	got, err := os.ReadFile(guaranteesFile)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != b.String() {
		t.Errorf("%s is out of date: run 'make golden' and review the diff", guaranteesFile)
	}
}

func (g guarantee) describeForMode(m Mode) string {
	switch {
	case g.modes[m]:
		return "yes"
	case g.holdsWithSessions:
		return "clients"
	}
	return "measured"
}

// Every row names an existing checker, every kind of anomaly is in one row only, and a mode
// guarantees all that a weaker mode does.
func TestGuaranteeTableIsConsistent(t *testing.T) {
	seen := make(map[string]bool)
	for _, g := range guaranteeTable {
		if All()[g.checker] == nil {
			t.Errorf("%s: there is no checker %q", g.property, g.checker)
		}
		for _, kind := range g.kinds {
			if seen[kind] {
				t.Errorf("%s is in two rows, want one", kind)
			}
			seen[kind] = true
		}
		for i, m := range Modes[:len(Modes)-1] {
			if g.modes[Modes[i+1]] && !g.modes[m] {
				t.Errorf("%s: promised by %s and not by %s", g.property, Modes[i+1], m)
			}
		}
	}
}
