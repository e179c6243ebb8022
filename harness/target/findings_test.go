package target_test

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/search/findings"
	"cartwheel/harness/target"
)

var rewrite = flag.Bool("rewrite", false, "update the tables of findings in the docs")

// inReadme are the findings that README.md shows.
var inReadme = []string{"cassandra/counter", "weaviate/quorum", "minio/lost-write"}

// TestGoldenFindings compares the tables of findings with the target files and the recorded runs.
// Each finding must have been reproduced with the flags that its file has now.
func TestGoldenFindings(t *testing.T) {
	all, err := findings.Select(nil)
	if err != nil {
		t.Fatal(err)
	}

	rows, err := findings.LoadRows("builtin/reproduced.json")
	if err != nil || len(rows) != len(all) {
		t.Errorf("%d findings have %d records: %v; want one each", len(all), len(rows), err)
	}

	defects := "| finding | version | defect | anomaly | source | the test passes with |\n" +
		"| --- | --- | --- | --- | --- | --- |\n"

	best := make([]string, len(inReadme))
	for _, f := range all {
		row := rows[f.Name()]
		if row.Verdict() != harness.Valid || row.Test.Flags != f.Flags(false) ||
			f.HasControl() && row.Control.Flags != f.Flags(true) {
			t.Errorf("%s has not been reproduced as it is now: make findings STORES=%[1]s", f.Name())
		}

		if !f.Defect {
			continue
		}

		passes := "no version or flag that we know of"
		if f.HasControl() {
			passes = "`" + f.Passes + "`"
			if f.Fixed != "" {
				passes = "version " + f.Fixed
			}
		}

		defects += tableRow("`"+f.Name()+"`", row.Test.Version, f.What, "`"+f.Anomaly+"`",
			"["+f.By+"]("+f.Source+")", passes)
		if i := slices.Index(inReadme, f.Name()); i >= 0 {
			store, _, _ := strings.Cut(f.Name(), "/")
			best[i] = tableRow(store+" "+row.Test.Version, f.What, "`cartwheel findings "+f.Name()+"`")
		}
	}

	checkTable(t, "../../docs/reference/FINDINGS.md", defects)
	checkTable(t, "../../README.md", "| store | what happens | reproduce it |\n"+
		"| --- | --- | --- |\n"+strings.Join(best, ""))
}

func TestReproduceNamesTheAffectedVersion(t *testing.T) {
	s, err := target.Named("nats")
	if err != nil {
		t.Fatal(err)
	}

	for want, p := range map[string]target.Publication{
		"cartwheel test --target nats:2.15 --rate 1": {Test: "--rate 1"},
		"cartwheel test --target nats:2.12 --rate 1": {Test: "--rate 1", Version: "2.12"},
		"cartwheel test --target nats --rate 1":      {Test: "--rate 1", Fixed: "2.10"},
		"cartwheel findings nats/flip":               {ID: "flip", Schedule: "[]"},
	} {
		if got := s.Reproduce("nats:2.15", p); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// checkTable finds a table in a page by its first line, and compares the rest.
func checkTable(t *testing.T, page, want string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}

	head, _, _ := strings.Cut(want, "\n")
	before, rest, found := strings.Cut(string(text), head)
	rows, after, _ := strings.Cut(rest, "\n\n")
	switch {
	case found && *rewrite:
		if err := os.WriteFile(page, []byte(before+want+"\n"+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case head+rows+"\n" != want:
		t.Errorf("%s: want this table, which \"make golden\" writes:\n%s", page, want)
	}
}

func tableRow(texts ...string) string { return "| " + strings.Join(texts, " | ") + " |\n" }
