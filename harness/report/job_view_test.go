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

func TestJobViewFoldsEpisodesAndCountsTheirFailures(t *testing.T) {
	runs := []runRow{
		{Link: "a/", Ops: 5, verifiedFaults: 1},
		{Link: "b/", Ops: 7, verifiedFaults: 2, Plan: harness.Plan{Episode: "pause"}},
		{Link: "other/", Ops: 100},
	}
	view, others := newJobView(Job{Groups: []SpecGroup{{Specs: []JobSpec{
		{Name: "cart", Real: SpecRun{Page: "a/index.html"}},
		{Name: "all.pause", Simulated: SpecRun{Page: "b/index.html", Failed: true}},
	}}}}, runs)

	table := view.Tables[0]
	if len(table.Rows) != 1 || len(table.Episodes) != 1 || table.FailedEpisodes() != 1 {
		t.Errorf("got %+v, want one row, and one episode that has failed", table)
	}
	if view.Operations() != 12 || view.Faults() != 3 || len(others) != 1 {
		t.Errorf("got %d operations, %d faults and %d other runs, want 12, 3 and 1",
			view.Operations(), view.Faults(), len(others))
	}
}

func TestPageOfAJobThatHasPassedLeadsWithTheSiblingsOfItsFirstSpec(t *testing.T) {
	results := t.TempDir()
	h := checkertest.History(t, `0 put cart milk ok sees=milk token=A
		1 put cart eggs ok sees=eggs token=B
		0 get cart ok sees=milk,eggs token=C`)
	for _, op := range scenarioHistory()[4:] { // the outcome of the script
		op.Index = len(h)
		h = append(h, op)
	}

	dir, res := filepath.Join(results, "scenario"), exampleResult("scenario", 2, false)
	res.Stats = harness.Stats{OK: 3}
	writeRunWithReport(t, dir, res, h)
	if err := saveHistory(dir, h); err != nil {
		t.Fatal(err)
	}

	for _, hasPassed := range []bool{true, false} {
		err := WriteJob(results, Job{
			Ended: time.Unix(4, 0), Passed: hasPassed, Summary: []string{"Done."},
			Groups: []SpecGroup{{Specs: []JobSpec{{Name: "siblings", Real: SpecRun{Page: "scenario/index.html"}}}}},
		})
		page, readErr := os.ReadFile(filepath.Join(results, IndexFile))
		if got := strings.Contains(string(page), "causal graph of key"); err != nil || got != hasPassed {
			t.Errorf("passed: %t: got a picture: %t, and the errors %v and %v", hasPassed, got, err, readErr)
		}
	}
}
