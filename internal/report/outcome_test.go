package report

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/finding"
)

func TestOnlyChecksThatPassedAreShownAsValid(t *testing.T) {
	checked := func(what string) harness.Finding {
		return finding.Collect(finding.Terms{}).Finding(what, nil, nil)
	}
	measured := func(f harness.Finding) harness.Finding {
		c := finding.NewChecker("c", func(context.Context, []harness.Op) harness.Finding { return f })
		return checker.Measured("recency", c).Check(t.Context(), nil)
	}
	for want, findings := range map[string][]harness.Finding{
		"valid": {
			checked("10 local copies"), measured(checked("1 get")),
			checked("0 lines of logs and the processes of 3 nodes"),
		},
		"not checked": {
			checked("0 local copies"), checked("9 requests, of which 0 had to be served"),
			measured(checked("0 gets")), measured(finding.Unknown("no time")),
		},
		"not satisfied": {
			measured(harness.Finding{Verdict: harness.Invalid, Summary: "2 stale-read in 9 gets"}),
			{Verdict: harness.Valid, Summary: "1 lost", Warnings: []string{"1 lost: pass a flag"}},
		},
	} {
		for _, f := range findings {
			f.Checker = "c"
			all := []harness.Result{{Verdict: harness.Valid, Findings: []harness.Finding{f}}}
			var summary, xml strings.Builder
			dir := t.TempDir()
			written := errors.Join(Summary(&summary, all), JUnit(&xml, all), Write(dir, all[0], nil))
			page, err := os.ReadFile(filepath.Join(dir, IndexFile))
			if err := errors.Join(written, err); err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(summary.String(), "\n"+strings.ToUpper(want)+" ") ||
				!strings.Contains(string(page), ">"+want+"</b> <b>c</b>") ||
				strings.Contains(xml.String(), "<skipped") == (want == "valid") {
				t.Errorf("%q is not shown as %s:\n%s%s", f.Summary, want, &summary, &xml)
			}
		}
	}
}
