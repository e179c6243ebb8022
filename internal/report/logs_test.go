package report

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/crash"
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
	h := crash.Lines("n1", crash.Watch{}, []crash.Incident{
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
	if err := errors.Join(Write(dir, res, h), Summary(&out, []harness.Result{res})); err != nil {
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
