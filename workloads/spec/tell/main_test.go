package main

//cartwheel:test slow

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness/report"
	"cartwheel/internal/screen"
	"cartwheel/workloads/spec/mark"
)

// fakeGo "links" a suite by copying its file, which is a shell script.
const fakeGo = `#!/bin/sh
mkdir -p "${6%/*}" && cp "$7" "$6" && ! grep '^#broken' "$7"`

// fakeSuite lists a control, a normal spec and one without the label. Its arguments are the suite's
// name and the commands of the normal spec.
const fakeSuite = `#!/bin/sh
case "$*" in *-ginkgo.timeout=0*) ;; *) exit 3 ;; esac
row() { echo "| $1 | $2 | $3 | $RESULTS/$1/index.html |"; mkdir -p "$RESULTS/$1"; }
case $2 in
-ginkgo.json-report=*) cat >"${2#*=}" <<END
[{"SuiteDescription": "%[1]s", "SpecReports": [
{"LeafNodeType": "It", "State": "passed", "LeafNodeText": "weak", "ContainerHierarchyLabels": [["control"]]},
{"LeafNodeType": "It", "State": "passed", "LeafNodeText": "(b)", "ContainerHierarchyTexts": ["a"]},
{"LeafNodeType": "It", "State": "skipped", "LeafNodeText": "other label"},
{"LeafNodeType": "ReportAfterSuite", "State": "passed"}]}]
END
;;
'-ginkgo.focus=^%[1]s weak$') echo noise; row %[1]s-weak failure "expected failure" ;;
'-ginkgo.focus=^%[1]s a \(b\)$') %[2]s ;;
*) exit 4 ;;
esac
status=$?
case $2 in *focus*) echo "  %[1]s ~ load 1s"; echo "  %[1]s | ran ${2#*=}" ;; esac
exit $status
`

// runCommand runs the command on the fake suites "one", which passes, and "two", whose normal spec
// runs the commands. It returns the output.
func runCommand(ctx context.Context, t *testing.T, commands string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("CLUSTER", "sim")
	t.Setenv("FOCUS", "")
	t.Setenv("RESULTS", filepath.Join(dir, "results"))

	for name, text := range map[string]string{
		"go":                  fakeGo,
		"one/a_suite_test.go": fmt.Sprintf(fakeSuite, "one", "row one valid valid"),
		"two/a_suite_test.go": fmt.Sprintf(fakeSuite, "two", commands),
	} {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	var out bytes.Buffer
	err := run(ctx, []string{"partition", "1", "one", "two"}, screen.New(&out))
	return regexp.MustCompile(`specs in \w+`).ReplaceAllString(out.String(), "specs"), err
}

func TestControlsRunLastAndTheSummaryNamesTheJobsPage(t *testing.T) {
	got, err := runCommand(t.Context(), t, "row two valid valid")
	if err != nil {
		t.Fatal(err)
	}

	order := regexp.MustCompile(`(?s)ran \^one a .*ran \^two a .*weak\$\n.*weak\$\n`)
	const end = `
Ran 4 of 4 specs: 4 passed, 0 failed.
The checkers found no violation in 2 runs, and detected 2 expected failures.
Open the report:      results/index.html
Test your own store:  make install, then in its repository: cartwheel init
`
	if !order.MatchString(got) || !strings.HasSuffix(got, end) || strings.Contains(got, "noise") ||
		strings.Contains(got, "results/one") {
		t.Errorf("got:\n%s\nwant the controls last, no other output of passed specs, and:%s", got, end)
	}
	if to, err := os.Readlink("results/latest"); err != nil || to != "one" {
		t.Errorf("latest is %q (%v), want the first run", to, err)
	}
}

func TestEachGroupEndsWithOneLineInPlaceOfItsSimulatedVerdicts(t *testing.T) {
	got, err := runCommand(t.Context(), t, `echo "sim/two | VALID: nothing wrong"; row two valid valid`)
	if err != nil || strings.Count(got, " passed in simulation: ") != 2 ||
		!strings.Contains(got, "2 passed in simulation: two\n") || strings.Contains(got, "VALID") {
		t.Errorf("got %v, want a line for each of two groups, and no verdict in:\n%s", err, got)
	}
}

func TestEveryKindOfFailureIsShownAndFailsTheCommand(t *testing.T) {
	for commands, want := range map[string]string{
		`row two valid "FAILED invalid"; echo "! FAILED: lost"; false`: "\nFAILED: lost\n",
		`echo "panic: boom" >&2; false`:                                "panic: boom\n",
		`kill -9 $$`:                                                   "FAILED: two a (b): signal: killed",
		"\n#broken source\n":                                           "#broken source",
	} {
		got, err := runCommand(t.Context(), t, commands)
		if err == nil || !strings.Contains(got+err.Error(), want) {
			t.Errorf("%s: got %v, want an error and %q in:\n%s", commands, err, want, got)
		}

		page, err := os.ReadFile("results/index.html")
		if !strings.Contains(string(page), ">failed</b>") || !strings.Contains(got, "results/one/index.html") {
			t.Errorf("%s: want a page that says \"failed\" (%v), and the table in:\n%s", commands, err, got)
		}
	}
}

func TestAnInvalidVariableIsAnErrorAndNoFailedSpec(t *testing.T) {
	for name, value := range map[string]string{
		"SEED": "seven", "TIME": "30", "N": "9", "R": "4", "W": "two", "CLUSTER": "simulated",
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			t.Setenv(name, value)
			var out bytes.Buffer
			err := run(t.Context(), []string{"partition", "1", "one"}, screen.New(&out))

			want := fmt.Sprintf("%s=%q: must be ", name, value)
			if err == nil || !strings.HasPrefix(err.Error(), want) || out.Len() > 0 {
				t.Errorf("got the error %v and the output %q, want only an error that begins with %q", err, &out, want)
			}
		})
	}
}

func TestSimulatedAndRealRunsShareARow(t *testing.T) {
	cart := spec{title: "p cart: no loss", name: "cart", sentence: "no loss", subject: "Siblings"}
	got := describeSpecs([]spec{cart, {title: "p bulk", name: "bulk", subject: "Repair"}, cart}, []*specOutput{
		{title: cart.title, name: "sim/cart", row: tableRow{"sim/cart", "valid", "valid", "/r/1/index.html"}},
		{title: cart.title, name: "cart", failure: []string{"panic"}},
		{title: "p bulk", isSimulated: true, skipped: true, needs: "N > 2"},
	}, "/r")

	want := []report.SpecGroup{
		{Title: "Siblings", Specs: []report.JobSpec{{
			Name: "cart", Sentence: "no loss", Simulated: report.SpecRun{Outcome: "valid", Page: "1/index.html"},
			Real: report.SpecRun{Outcome: "FAILED", Failed: true},
		}}},
		{Title: "Repair", Specs: []report.JobSpec{{Name: "bulk", Simulated: report.SpecRun{Needs: "N > 2"}}}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestSkippedSpecDoesNotCountAsPassed(t *testing.T) {
	got, err := runCommand(t.Context(), t, "echo '"+mark.Skipped+"not today'; echo Ran 0 of 3 Specs")
	want := "Ran 3 of 4 specs: 3 passed, 0 failed.\nSkipped, says \"not today\": two\n"
	if err != nil || !strings.Contains(got, want) {
		t.Errorf("got %v, want %q in:\n%s", err, want, got)
	}
}

func TestSkipDoesNotHideAVerdict(t *testing.T) {
	got, err := runCommand(t.Context(), t, "echo 'two | UNKNOWN: panic'; echo Ran 0 of 3 Specs")
	if want := "skipped after its run had begun"; err == nil || !strings.Contains(got, want) {
		t.Errorf("got %v, want an error and %q in:\n%s", err, want, got)
	}
}

func TestCommandFailsIfEverySpecIsSkipped(t *testing.T) {
	m := newOutputMerger(screen.New(new(bytes.Buffer)), time.Now)
	o := &specOutput{name: "siblings", skipped: true}
	m.handleLine(o, mark.Needs+"N > 2")
	m.recordExit(o, nil)

	if err := m.finish("make", t.TempDir(), nil); err == nil || !strings.Contains(err.Error(), "nothing was tested") {
		t.Errorf("got %v, want an error that nothing was tested", err)
	}
}

func TestCommandFailsIfNoSpecStartsARun(t *testing.T) {
	m := newOutputMerger(screen.New(new(bytes.Buffer)), time.Now)
	m.recordExit(&specOutput{name: "empty"}, nil)

	if err := m.finish("make", t.TempDir(), nil); err == nil || !strings.Contains(err.Error(), "nothing was tested") {
		t.Errorf("got %v, want an error that nothing was tested", err)
	}
}

func TestSummaryCountsEveryRunOfASpec(t *testing.T) {
	got, err := runCommand(t.Context(), t, "row a valid unknown; row b valid valid; row c valid valid")
	want := "no violation in 3 runs, and detected 2 expected failures. " +
		"The specs have passed despite 1 other run that was not valid."
	if err != nil || !strings.Contains(got, want) {
		t.Errorf("got %v, want %q in:\n%s", err, want, got)
	}
}

func TestInterruptedCommandFails(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, err := runCommand(ctx, t, "true"); err == nil || !strings.Contains(got, "Ran 0 of") {
		t.Errorf("got %v, want an error and no runs:\n%s", err, got)
	}
}

func TestLogGetsProgressOnlyAfterSilence(t *testing.T) {
	var out bytes.Buffer
	now := time.Unix(0, 0)
	m := newOutputMerger(screen.New(&out), func() time.Time { return now })
	for second := 1; second <= 25; second++ {
		now = now.Add(time.Second)
		m.handleLine(new(specOutput), fmt.Sprintf("cart ~ load %ds", second))
		m.printStatusIfSilent()
	}
	if got := strings.Join(strings.Fields(out.String()), " "); got != "cart load 10s cart load 20s" {
		t.Errorf("got %q, want the progress at 10s and 20s", got)
	}
}

func TestTableListsFailedRunsFirst(t *testing.T) {
	rows := []tableRow{
		{"a", "valid", "valid", ""},
		{"b", "found", "expected failure", ""},
		{"c", "found", "FAILED valid", ""},
	}
	sortRows(rows)
	if got := rows[0].runName() + rows[1].runName() + rows[2].runName(); got != "cab" {
		t.Errorf("got the order %s, want cab", got)
	}
}

func TestTableHasMoreColumnsForThirdPartyStores(t *testing.T) {
	got := formatTable(parseHeader(mark.HeadOfStores), []tableRow{
		parseRow("| cart | valid | valid | - |"),
		parseRow("| etcd | etcd 3.4 | - | kill | linearizable | valid | valid | - |"),
	})
	const want = `run   store     settings  faults  model         expected  actual  report
cart                                            valid     valid   -
etcd  etcd 3.4  -         kill    linearizable  valid     valid   -`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
