package report

import (
	"bytes"
	"encoding/xml"
	"strings"
	"testing"

	"github.com/jstemmer/go-junit-report/v2/junit"

	"cartwheel/harness"
)

func TestJUnitResultsMatchVerdicts(t *testing.T) {
	lost := harness.Finding{
		Checker: "lost-write", Verdict: harness.Invalid, Summary: "1 write was lost",
		Anomalies: []harness.Anomaly{{Kind: "lost-write", Key: "k", Story: []string{"w1 & w2 <met>"}}},
	}

	fine := harness.Finding{Checker: "replicas", Verdict: harness.Valid, Summary: "all agree"}
	for _, c := range []struct {
		name             string
		res              harness.Result
		failures, errors int
		says             string
	}{
		{"valid", harness.Result{Verdict: harness.Valid, Findings: []harness.Finding{fine}}, 0, 0, "all agree"},
		{"invalid", harness.Result{
			Verdict: harness.Invalid, Findings: []harness.Finding{lost, fine},
		}, 1, 0, "w1 & w2 <met>"},
		{"control characters", harness.Result{Verdict: harness.Invalid, Findings: []harness.Finding{{
			Checker: "sets", Verdict: harness.Invalid, Summary: "\x1b[31m is lost",
			Anomalies: []harness.Anomaly{{Kind: "lost", Key: "k", Story: []string{"a\x00b ]]> c"}}},
		}}}, 1, 0, `a\u0000b ]]> c`},
		{"not proven", harness.Result{
			Verdict: harness.Unknown, Findings: []harness.Finding{fine},
			Reasons: []string{"fault f1 is not proven"},
		}, 0, 1, "fault f1 is not proven"},
		{"nothing was judged", harness.Result{
			Verdict: harness.Unknown, Reasons: []string{"no engine"},
		}, 0, 1, "no engine"},
		{"expected failure", harness.Result{
			Verdict: harness.Invalid, Findings: []harness.Finding{lost},
			Plan: harness.Plan{Control: true},
		}, 0, 0, "1 write was lost"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var b bytes.Buffer
			if err := WriteJUnit(&b, []harness.Result{c.res, c.res}); err != nil {
				t.Fatal(err)
			}
			var got junit.Testsuites
			if err := xml.Unmarshal(b.Bytes(), &got); err != nil {
				t.Fatalf("%v\n%s", err, b.Bytes())
			}
			if got.Failures != 2*c.failures || got.Errors != 2*c.errors || got.Tests != 2*(len(c.res.Findings)+1) {
				t.Errorf("got %d tests, %d failures, %d errors; want %d and %d of each run\n%s",
					got.Tests, got.Failures, got.Errors, c.failures, c.errors, b.Bytes())
			}
			if !strings.Contains(texts(got), c.says) {
				t.Errorf("%q is missing:\n%s", c.says, b.Bytes())
			}
		})
	}
}

// texts returns what the tests of a report say.
func texts(all junit.Testsuites) string {
	var b strings.Builder
	for _, s := range all.Suites {
		for _, c := range s.Testcases {
			for _, r := range []*junit.Result{c.Failure, c.Error} {
				if r != nil {
					b.WriteString(r.Message + r.Data)
				}
			}
			if c.SystemOut != nil {
				b.WriteString(c.SystemOut.Data)
			}
		}
	}
	return b.String()
}

func TestSummaryEscapesMarkdown(t *testing.T) {
	f := newFixture()
	res := f.result()
	res.Reasons[0] = "key [a](b) *lost* <b>\n```"
	var b bytes.Buffer
	if err := WriteMarkdownSummary(&b, []harness.Result{res}); err != nil {
		t.Fatal(err)
	}

	got := b.String()
	for what, want := range map[string]string{
		"the verdict":        ": invalid\n",
		"a literal reason":   "- key \\[a](b) \\*lost\\* &lt;b> \\`\\`\\`\n",
		"a fence that holds": "\n````text\n",
		"the story":          "the two writes are concurrent",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing: %q in\n%s", what, want, got)
		}
	}
}
