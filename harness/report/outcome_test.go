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
	"cartwheel/harness/finding"
	"cartwheel/harness/history/batch"
)

func TestOnlyChecksThatPassedAreShownAsValid(t *testing.T) {
	checked := func(n int) harness.Finding {
		return finding.Collect(finding.Terms{}).WithCases(n).Finding("some gets", nil, nil)
	}
	measured := func(f harness.Finding) harness.Finding {
		c := batch.NewWholeChecker("c", func(context.Context, []harness.Op) harness.Finding { return f })
		return checker.Measured("recency", c).Check(t.Context(), nil)
	}

	for want, findings := range map[string][]harness.Finding{
		"valid":         {checked(10)},
		"measured":      {measured(checked(1))},
		"not checked":   {checked(0), measured(checked(0)), measured(finding.Unknown("no time"))},
		"not satisfied": {measured(harness.Finding{Verdict: harness.Invalid})},
	} {
		for _, f := range findings {
			f.Checker = "c"
			all := []harness.Result{{Verdict: harness.Valid, Findings: []harness.Finding{f}}}
			var summary, xml strings.Builder
			dir := t.TempDir()
			written := errors.Join(WriteMarkdownSummary(&summary, all), WriteJUnit(&xml, all),
				Write(dir, all[0], batch.Of(nil)))
			page, err := os.ReadFile(filepath.Join(dir, IndexFile))
			if err := errors.Join(written, err); err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(summary.String(), "\n"+strings.ToUpper(want)+" ") ||
				!strings.Contains(string(page), ">"+want+"</b> <b>c</b>") ||
				strings.Contains(xml.String(), "<skipped") == (want == "valid" || want == "measured") {
				t.Errorf("%q is not shown as %s:\n%s%s", f.Summary, want, &summary, &xml)
			}
		}
	}
}

func TestEveryReportLeadsWithWhatHappened(t *testing.T) {
	all := []harness.Result{{
		Verdict: harness.Invalid, Reasons: []string{"headline", "other reason"},
		Findings: []harness.Finding{{Verdict: harness.Invalid, Anomalies: []harness.Anomaly{{
			Story: []string{"A put was lost.", "n1 lost power.", "n2 too.", "The decisive fact."},
			Ops:   []int{1, 2}, Core: make([]int, 500),
		}}}},
	}}

	var screen, text, summary, xml strings.Builder
	dir := t.TempDir()
	written := errors.Join(WriteText(&text, all[0]), WriteMarkdownSummary(&summary, all), WriteJUnit(&xml, all),
		NewScreen(all[0]).Write(&screen), Write(dir, all[0], batch.Of(nil)))
	page, err := os.ReadFile(filepath.Join(dir, IndexFile))
	if err := errors.Join(written, err); err != nil {
		t.Fatal(err)
	}

	for end, report := range map[string]string{
		"other reason": screen.String(), "<details>": summary.String(), "CDATA": xml.String(),
		"</header>": string(page),
	} {
		top, _, _ := strings.Cut(report, end)
		if !strings.Contains(top, "A put was lost.") {
			t.Errorf("a report begins with:\n%s", top)
		}
	}

	for _, report := range []string{screen.String(), text.String(), xml.String(), string(page)} {
		if !strings.Contains(report, "The decisive fact.") {
			t.Errorf("a report lacks the last sentence:\n%s", report)
		}
	}
	if !strings.Contains(text.String(), "counterexample: 2 lines") {
		t.Errorf("the long core is shown:\n%s", &text)
	}
}
