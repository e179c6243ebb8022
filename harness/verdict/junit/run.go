package junit

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// WriteRun writes a test case for each checker of a run, and one for the run as a whole.
func WriteRun(w io.Writer, res harness.Result) error {
	s := ForRun(res.Plan.Suite, res)
	s.Class, s.Timestamp = "cartwheel."+res.Plan.Suite, res.Started.UTC().Format("2006-01-02T15:04:05")
	add := func(name string, v harness.Verdict, message string, details []string) {
		if v == harness.Invalid && res.Found() {
			v, message = harness.Valid, res.Word()+": "+message
		}
		// Worst maps "" to unknown
		s.Add(name, string(harness.Worst(v)), message, strings.Join(details, "\n"))
	}

	for _, f := range res.Findings {
		var lines []string
		for _, a := range f.Anomalies {
			lines = append(lines, fmt.Sprintf("%s, %s:", a.Kind, plaintext.Line(cmp.Or(a.Site, "key "+a.Key))))
			for _, line := range evidence.Explain(a) {
				lines = append(lines, "  "+line)
			}
		}
		for _, w := range f.Warnings {
			lines = append(lines, "warning: "+plaintext.Line(w))
		}
		if outcome := label.FindingOutcome(f); outcome != string(f.Verdict) {
			s.Add(f.Checker, outcome, f.Summary, strings.Join(lines, "\n"))
		} else if f.Verdict == harness.Invalid {
			add(f.Checker, f.Verdict, label.SummaryWithExample(f), lines)
		} else {
			add(f.Checker, f.Verdict, f.Summary, lines)
		}
	}

	s.AddUncheckedClaims(label.ClaimsBeyondSummaries(res))
	headline := ""
	if len(res.Reasons) > 0 {
		headline = res.Reasons[0]
	}

	var lines []string
	for _, r := range slices.Concat(res.Reasons, []string{"repeat: " + res.Plan.Repeat}) {
		lines = append(lines, plaintext.EscapeAndIndent(r, "  | "))
	}

	add("verdict", res.Verdict, headline, lines)
	return s.Write(w)
}
