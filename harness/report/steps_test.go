//go:build !race

package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
)

func TestScenarioDrawsItsSiblingsAndFoldsUnexercisedChecks(t *testing.T) {
	h := checkertest.History(t, "0 put cart milk-1 ok\n1 put cart eggs-1 ok\n0 get cart ok sees=milk-1,eggs-1")
	for _, op := range scenarioHistory()[4:] { // the outcome of the script
		op.Index, op.Time = len(h), time.Minute
		h = append(h, op)
	}

	res, dir := exampleResult("siblings", 1, false), t.TempDir()
	res.Plan.Nodes, res.Phases = fixtureNodes, newFixture().result().Phases
	res.Findings = []harness.Finding{{Checker: "availability", Verdict: harness.Valid, Unchecked: true}}
	writeRunWithReport(t, dir, res, h)

	page, err := os.ReadFile(filepath.Join(dir, IndexFile))
	if err != nil {
		t.Fatal(err)
	}

	rest, found := string(page), false
	for _, want := range []string{
		`<svg class="graph"`, ">put milk<", ">put eggs<", "</svg>", "<summary>Other checks (1)", "not checked",
	} {
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing from the page, or out of order", want)
		}
	}
}
