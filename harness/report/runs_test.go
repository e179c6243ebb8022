package report

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

// exampleResult returns a result with figures of every group.
func exampleResult(suite string, seed uint64, control bool) harness.Result {
	res := harness.Result{
		Plan: harness.Plan{
			Suite: suite, Workload: suite, Nemesis: "partition", Backend: "sim", Seed: seed,
			Time: 30 * time.Second, Control: control, Read: harness.ReadOptions{R: 2},
			Store: harness.StoreOptions{CheckInterval: time.Minute},
		},
		Verdict: harness.Valid, Reasons: []string{"nothing was found"},
		Findings: []harness.Finding{{Figures: map[string]float64{
			"ok/outside": 90, "fail/outside": 10, "ok/inside": 1, "info/inside": 1,
		}}},
		Stats:   harness.Stats{OK: 91, Fail: 10, Info: 1},
		Latency: harness.Latency{P50: time.Millisecond, P99: time.Second, P999: time.Minute},
		Started: time.Unix(int64(seed), 0),
	}
	if control {
		res.Verdict = harness.Invalid
		res.Findings = append(res.Findings, harness.Finding{
			Verdict: harness.Invalid, Counts: map[string]int{"lost-write": 1234},
			Anomalies: []harness.Anomaly{{Kind: "lost-write"}, {Kind: "divergent"}},
		})
	}
	return res
}

func TestComparableFiguresHaveSettingsAndResults(t *testing.T) {
	got := ComparableFigures(exampleResult("cart-lww", 7, true))
	for _, want := range []Figure{
		{"settings", "workload", "cart-lww"},
		{"result", "verdict", "expected failure"},
		{"anomalies", "lost writes", "1 234"},
		{"anomalies", "divergent keys", "1"},
		{"operations", "outside faults", "90 of 100, 90.0%"},
		{"operations", "inside faults", "1 of 2, 50.0%"},
		{"latency", "p50", "1.00 ms"},
		{"latency", "p99", "1.00 s"},
		{"latency", "p99.9", "60.00 s"},
	} {
		if !slices.Contains(got, want) {
			t.Errorf("got %q, want %q among them", got, want)
		}
	}
}

func TestListOfRunsNeedsNoServer(t *testing.T) {
	dir := t.TempDir()
	evil := `</script><script>alert(1)</script>`
	writeRunFolder(t, filepath.Join(dir, "a"), exampleResult("cart", 1, false))
	writeRunFolder(t, filepath.Join(dir, "b"), exampleResult("cart-lww", 2, true))
	other := exampleResult(evil, 3, false)
	other.Plan.Target, other.Plan.Terms = "olric", harness.Terms{
		Model: "eventual", Version: "0.7", Settings: map[string]string{"quorum": "2"},
	}
	writeRunFolder(t, filepath.Join(dir, "c"), other)
	if err := WriteRunList(dir); err != nil {
		t.Fatal(err)
	}

	data, err := os.ReadFile(filepath.Join(dir, IndexFile))
	page := string(data)
	if err != nil || strings.Contains(page, evil) || strings.Contains(page, ">invalid</a>") {
		t.Errorf("%v; text of a user is part of the page, or a control run is called invalid", err)
	}

	rest := page
	for _, want := range []string{
		"<h2>Tests", `href="c/index.html"`, `olric 0.7<div class="soft">consistency model eventual, quorum=2<`,
		`href="a/index.html"`,
		"<h2>Expected failures", `href="b/index.html"`, "expected failure", `["latency","p99.9"]`,
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("no %q where it belongs", want)
		}
		rest = after
	}
}

func TestForeignIndexFileIsNotOverwritten(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, IndexFile)
	if err := os.WriteFile(file, []byte("my page"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := WriteRunList(dir); err != nil {
		t.Error(err)
	}
	if page, err := os.ReadFile(file); err != nil || string(page) != "my page" {
		t.Errorf("it became %.40q, %v; want it unchanged", page, err)
	}
}

func TestThousandRunsFitIntoAPage(t *testing.T) {
	var runs []runRow
	for i := range runsMax + 5 {
		res := exampleResult("cart", uint64(i), i%2 == 0)
		runs = append(runs, runRow{
			Link: fmt.Sprint("run-", i, "/"), Class: verdictClass(res, res.Verdict), Label: res.Word(),
			Plan: res.Plan, Started: res.Started, figures: ComparableFigures(res),
		})
	}

	page, err := RenderPage(templateFiles, "runs.html", newRunListPage("results", os.DirFS(t.TempDir()), runs, ""))
	if err != nil {
		t.Fatal(err)
	}
	if len(page) > 2<<20 || !strings.Contains(string(page), "5 older runs are not listed") {
		t.Errorf("the page has %d bytes", len(page))
	}
}
