package report

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/history/batch"
)

func TestCrashesAndWarningsLinkToTheirLines(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"logs/n1.log": "oops\npanic: <b>\n", "logs/n1.log.times": "1\n2\n", "data/n1.tar.gz": "x",
	} {
		path := filepath.Join(dir, name)
		_ = os.MkdirAll(filepath.Dir(path), 0o755) // writing fails then
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	h := crash.HistoryLines("n1", crash.NodeObservation{}, []crash.Incident{
		{Type: crash.Exception, At: time.Millisecond, Log: "n1.log", Line: 1, Message: "oops"},
		{
			Type: crash.Fatal, At: 2 * time.Millisecond, Log: "n1.log", Line: 2, Site: "a.go:1",
			Text: []string{"panic: <b>"},
		},
	})
	for i := range h {
		h[i].Index = i
	}

	res := harness.Result{
		Verdict: harness.Invalid, Findings: []harness.Finding{crash.Checker().Check(t.Context(), h)},
	}
	var out strings.Builder
	if err := errors.Join(Write(dir, res, batch.Of(h)), WriteMarkdownSummary(&out, []harness.Result{res})); err != nil {
		t.Fatal(err)
	}

	page, _ := os.ReadFile(filepath.Join(dir, IndexFile))
	out.Write(page)
	for _, want := range []string{
		`href="logs.html#line=2&amp;log=n1.log"`, `href="logs.html#line=1&amp;log=n1.log"`,
		"<pre>panic: &lt;b&gt;</pre>", `href="data/n1.tar.gz"`, "  warning: n1 logged an exception",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %s", want)
		}
	}
}

func TestStoryHasTheLinesAboutItsKeyAndTheErrorsOfItsTime(t *testing.T) {
	dir := t.TempDir()
	_ = os.Mkdir(filepath.Join(dir, "logs"), 0o755) // writing fails then
	for name, text := range map[string]string{
		"n1.log": "error: too early\nrepaired p-k1 <b>\nrepaired p-k12\nERROR: timeout 1\n" +
			"ERROR: timeout 2\nall is well\nflushed p-k1 too late\n",
		"n1.log.times": "1000\n5100\n5200\n5600\n5700\n5800\n9000\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, "logs", name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	h := append([]harness.Op{
		{Kind: harness.Invoke, F: harness.Get, Key: "k1", Node: "n1", Time: 5 * time.Second},
		{Kind: harness.OK, F: harness.Get, Key: "k1", Node: "n1", Time: 6 * time.Second},
	}, crash.HistoryLines("n1", crash.NodeObservation{},
		[]crash.Incident{{Type: crash.Start, At: 5500 * time.Millisecond}})...)
	for i := range h {
		h[i].Index = i
	}

	res := harness.Result{Verdict: harness.Invalid, Findings: []harness.Finding{{
		Verdict: harness.Invalid, Anomalies: []harness.Anomaly{{Kind: "phantom", Key: "k1", Ops: []int{0, 1}}},
	}}}
	res.Plan.Terms.Prefix = "p-"
	if err := Write(dir, res, batch.Of(h)); err != nil {
		t.Fatal(err)
	}

	page, _ := os.ReadFile(filepath.Join(dir, IndexFile))
	const want = "<pre>&#43;5.100 s  n1.log: repaired p-k1 &lt;b&gt;\n&#43;5.500 s  n1 has started\n" +
		"&#43;5.600 s  n1.log: ERROR: timeout 1</pre>"
	if _, got, _ := strings.Cut(string(page), "restarts at that time:</p>"); !strings.HasPrefix(got, want) {
		t.Errorf("got %.400s, want the prefix %s", got, want)
	}
}
