package target_test

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/search/published"
	"cartwheel/harness/target"
	"cartwheel/internal/manualtest"
)

var rewrite = flag.Bool("rewrite", false, "update the tables of findings in the docs")

// inReadme are the findings that README.md shows.
var inReadme = []string{"cassandra/counter", "weaviate/quorum", "minio/lost-write"}

// TestGoldenFindings compares the tables of findings with the target files and the recorded runs.
// Each finding must have been reproduced with the flags that its file has now.
func TestGoldenFindings(t *testing.T) {
	all, err := published.Select(nil)
	if err != nil {
		t.Fatal(err)
	}

	rows, err := published.LoadRows("builtin/reproduced.json")
	if err != nil || len(rows) != len(all) {
		t.Errorf("%d findings have %d records: %v; want one each", len(all), len(rows), err)
	}

	defects := manualtest.Table{
		Page: "../../docs/reference/FINDINGS.md", Heading: "Defects",
		Columns: []string{"finding", "version", "defect", "anomaly", "source", "the test passes with"},
	}
	best := manualtest.Table{
		Page: "../../README.md", Heading: "Bugs in real stores",
		Columns: []string{"store", "what happens", "reproduce it"},
		Rows:    make([][]string, len(inReadme)),
	}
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

		defects.AddRow("`"+f.Name()+"`", row.Test.Version, f.What, "`"+f.Anomaly+"`",
			"["+f.By+"]("+f.Source+")", passes)
		if i := slices.Index(inReadme, f.Name()); i >= 0 {
			store, _, _ := strings.Cut(f.Name(), "/")
			best.Rows[i] = []string{store + " " + row.Test.Version, f.What, "`cartwheel findings " + f.Name() + "`"}
		}
	}

	defects.Check(t, *rewrite)
	best.Check(t, *rewrite)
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
