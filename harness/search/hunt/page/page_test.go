package page

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

func TestHuntPageShowsRareFailuresAndEscapesText(t *testing.T) {
	const text = "<script>"
	seed := result.Example{Seed: 4711, Repeat: text}
	sample := result.Sample{Example: seed, Shape: text, Size: text}
	r := result.Result{
		Plan: result.Plan{Seeds: 2e6, Parts: 2, Flags: []string{text}}, Build: text,
		Verdict: harness.Invalid, Tally: result.Tally{Seeds: 1e6, Failures: 3},
		Problems: []string{"missing part numbers: 1", text},
		Groups: []result.Group{{
			End: text, Checker: text, What: text,
			Count: 3, First: seed, Problem: text, Samples: []result.Sample{sample},
		}},
	}

	dir := t.TempDir()
	if err := WritePage(dir, r); err != nil {
		t.Fatal(err)
	}

	page, err := os.ReadFile(filepath.Join(dir, PageFile))
	if err != nil || strings.Contains(string(page), text) {
		t.Fatalf("got %v and\n%s\nwant a page without %q", err, page, text)
	}

	for _, want := range []string{
		"INVALID", "1000000 of 2000000 seeds", "3 seeds (0.00030%)", "missing part numbers: 1",
		"1 of 1 shrunk, first seed 4711",
	} {
		if !strings.Contains(string(page), want) || !strings.Contains(Text(r), want) {
			t.Errorf("the page or this text lacks %q:\n%s", want, Text(r))
		}
	}
}

// huntWithLostWrite returns a hunt with one failure, whose run has no folder.
func huntWithLostWrite(dir, value string) (result.Result, harness.Anomaly) {
	lost := harness.Anomaly{
		Kind: "lost-write", Key: "k1", Story: []string{"A write was lost.", "No node has it."},
		Table: &harness.EvidenceTable{Rows: []harness.EvidenceRow{
			{Op: 4711, Process: "2", Nodes: "n1", What: "put " + value, Result: "ok"},
			{Op: 4799, Nodes: "n1 n2 n3", What: "final read", Result: "nothing"},
		}},
	}
	g := result.GroupOf(failure.Failure{Name: "lost-write under power", Anomaly: lost}, result.Example{Run: "runs/1"})
	g.Count = 1
	return result.Result{
		Plan: result.Plan{Target: "db"}, Verdict: harness.Invalid, Tally: result.Tally{Seeds: 1, Failures: 1},
		Groups: []result.Group{g}, Folder: dir,
	}, lost
}

func TestHuntPageShowsTheEvidenceAsATable(t *testing.T) {
	dir := t.TempDir()
	r, lost := huntWithLostWrite(dir, "eggs")
	expectPage := func(what string, wants ...string) {
		t.Helper()
		err := WritePage(dir, r)
		page, _ := os.ReadFile(filepath.Join(dir, PageFile))
		for _, want := range append(wants, "A write was lost.") {
			if err != nil || !strings.Contains(string(page), want) || strings.Contains(string(page), "<pre>") {
				t.Errorf("%s: got %v, want %q and no terminal text in\n%s", what, err, want, page)
			}
		}
	}
	expectPage("without the run's folder", "<td>put eggs</td>", "<a>#4711</a>", "No node has it.")

	stored := r.Groups[0].Violation
	r.Groups[0].Violation = nil
	expectPage("of an earlier release, without the folder")

	data, err := json.Marshal(harness.Result{Findings: []harness.Finding{{Anomalies: []harness.Anomaly{{}, lost}}}})
	run := filepath.Join(dir, "runs", "1")
	err = errors.Join(err, os.MkdirAll(run, 0o755), os.WriteFile(filepath.Join(run, "verdict.json"), data, 0o644))
	if err != nil {
		t.Fatal(err)
	}
	expectPage("with the folder", "<td>put eggs</td>", `href="./runs/1/index.html#op-4711"`)

	r.Plan.Target, r.Groups = "", []result.Group{{End: "invalid", Count: 1, Violation: stored}}
	expectPage("in simulation", "<td>put eggs</td>")
}

func TestEveryReportOfAHuntSaysWhatIsNew(t *testing.T) {
	r := result.Result{
		Verdict: harness.Invalid, Tally: result.Tally{Seeds: 2, Failures: 1, Known: 1}, Folder: "out",
		Plan: result.Plan{
			Target: "db", Known: map[string]string{"a under power": "<script>"},
			Earlier: map[string]result.Seen{"b under kill": {Last: "2026-01-02"}},
		},
	}

	for _, name := range []string{"a under power", "a under kill"} {
		r.Groups = append(r.Groups,
			result.Group{Name: name, Count: 1, First: result.Example{Run: "runs/1"}})
	}

	var xml, summary strings.Builder
	dir := t.TempDir()
	if err := errors.Join(WritePage(dir, r), WriteJUnit(&xml, r), WriteMarkdown(&summary, r)); err != nil {
		t.Fatal(err)
	}

	page, _ := os.ReadFile(filepath.Join(dir, PageFile))
	if strings.Contains(string(page), "<script>") || strings.Count(xml.String(), "<failure") != 2 {
		t.Errorf("want an escaped page and 2 JUnit failures, got %s\n%s", page, &xml)
	}

	for _, text := range []string{
		strings.ReplaceAll(string(page), "</span>", ":"), xml.String(), summary.String(),
	} {
		for _, want := range []string{
			"INVALID: a under kill is new", "db, 2 runs", "new: a under kill", "known: a under power",
			"not seen since 2026-01-02: b under kill", "cartwheel replay out/runs/1", "- failure: ",
			"No run had a verified fault of the kind kill",
		} {
			if !strings.Contains(text, want) || strings.Contains(text, "confidence") {
				t.Errorf("want %q and no confidence interval in\n%s", want, text)
			}
		}
	}
}

func TestHuntSaysWhatItLeftOut(t *testing.T) {
	var r result.Result
	r.Plan.Target, r.Plan.Unavailable = "db", []string{"workload cart", "fault clock", "fault disk"}
	r.Plan.Offered, r.Tally.Limits = []string{"fault kill"}, []string{"1 MB"}
	r.Tally.Leads = []result.Lead{{Text: "n1 was slow", Outcome: "seed 7 was valid"}}
	expectInOrder(t, r, "not tried: fault kill", "not possible here: workload cart and faults clock, disk",
		"limit: 1 MB", "followed up: n1 was slow; result: seed 7 was valid")
}

func TestValidHuntNamesItsOpenLeads(t *testing.T) {
	r := result.Result{Verdict: harness.Valid}
	r.Plan.Target, r.Tally.Seeds, r.Tally.Valid = "db", 2, 2
	r.Tally.Limits = []string{"a", "b", "c", "d", "e"}
	r.Tally.Leads = []result.Lead{{Name: "slow", Text: "n1 was slow"}, {Name: "lost", Text: "n2 lost a write"}}

	r.Tally.Followed = []string{"slow"}
	expectInOrder(t, r, "no failure of db was found in 2 runs; 1 suspicious observation is still open",
		"suspicious in seed 0, not followed up: n2 lost a write")

	r.Tally.Followed = []string{"slow", "lost"}
	expectNowhere(t, r, "still open")
}

func TestHuntWithoutRunsOfTheSearchDoesNotCountOperations(t *testing.T) {
	var r result.Result
	r.Plan.Target = "db"
	expectInOrder(t, r, "finished no run of the search")
	expectNowhere(t, r, "0 successful operations")

	r.Tally.Seeds = 1
	expectInOrder(t, r, "tried 0 successful operations")
}

func TestNewFailureSaysWhetherTheStoreHasChanged(t *testing.T) {
	for earlier, want := range map[string]string{"a": "late discovery", "b": "regression", "": ""} {
		p := huntPage{result.Result{Plan: result.Plan{Image: "a", EarlierImage: earlier}}}
		got := strings.Join(p.newNamedFailure(result.Group{Name: "crash in f", Count: 1}).Notes, "")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("after %q: got %q, want %q", earlier, got, want)
		}
	}
}

func TestKnownFailureSaysIfItHadNoControl(t *testing.T) {
	for seeds, notes := range map[int]int{1: 1, 2: 0} {
		p := huntPage{result.Result{
			Plan: result.Plan{
				Offered: []string{"fault kill", "fault pause"}, Known: map[string]string{"a under kill": "r"},
			},
			Tally: result.Tally{Seeds: seeds, Tried: map[string]result.Row{"fault kill": {Runs: 1}}},
		}}
		if got := p.newNamedFailure(
			result.Group{Name: "a under kill", Count: 1}).Notes; len(got) != notes {
			t.Errorf("after %d runs: got %q; want %d notes", seeds, got, notes)
		}
	}
}

func TestHuntWarnsFirstIfBothBuildsRunTheSamePrograms(t *testing.T) {
	r := huntOf("abc")
	r.Verdict, r.Plan.Baseline.SamePrograms = harness.Valid, true
	expectInOrder(t, r, "NO REGRESSION", "both builds run the same programs", "The baseline is")
}
