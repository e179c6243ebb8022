package report

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/verdict/junit"
	"cartwheel/internal/output"
	"cartwheel/internal/plaintext"
)

// The kinds of the files for CI systems, about runs or about a search. Other tools write JUnit
// XML, too; ours is known by its test for the whole run or search.
var (
	JUnitKind = output.NewKind("a file that --junit has written",
		`<\?xml .*\n<testsuites(?s:.*)\n\t\t<testcase name="(?:run|all seeds)" classname=`)
	SummaryKind = output.NewKind("a summary, and its name does not end with .md",
		`(?s:.*)\n<details><summary>details</summary>\n`)
)

// WriteJUnit writes results for CI systems, as XML. Each run is a suite, and each checker a test:
// invalid is a failure, and unknown an error. The test "run" is an error if the run is
// inconclusive.
func WriteJUnit(w io.Writer, results []harness.Result) error {
	var suites []*junit.Suite
	for _, res := range results {
		s := junit.ForRun(runTitle(res), res)
		verdict := verdictClass(res, res.Verdict)
		for _, f := range res.Findings {
			s.Add(f.Checker, findingClass(res, f), label.SummaryWithExample(f), findingText(res, f))
			if f.Verdict != harness.Valid {
				verdict = string(harness.Valid) // the checker's test has failed already
			}
		}
		s.AddUncheckedClaims(label.ClaimsBeyondSummaries(res))
		s.Add("run", verdict, strings.Join(res.Reasons, "; "), "")
		suites = append(suites, s)
	}
	return junit.WriteAll(w, suites...)
}

func findingText(res harness.Result, f harness.Finding) string {
	var b bytes.Buffer
	t := &textWriter{w: bufio.NewWriter(&b)}
	t.writeFinding(res, f)
	_ = t.w.Flush() // writing to a buffer cannot fail
	return b.String()
}

// WriteMarkdownSummary writes results as Markdown, for the page of a CI job: the verdicts with
// their reasons, and the output of [WriteText], folded.
func WriteMarkdownSummary(w io.Writer, results []harness.Result) error {
	for _, res := range results {
		var text strings.Builder
		if err := WriteText(&text, res); err != nil {
			return err
		}

		first, more := headline(res)
		reasons := append([]string{withoutExample(first, res.Findings)}, more...)
		if an := firstViolation(res); an != nil {
			reasons = slices.Insert(reasons, 1, label.Statement(*an))
		}

		for _, f := range res.Findings {
			if outcome := label.FindingOutcome(f); outcome != string(f.Verdict) {
				reasons = append(reasons, outcome+": "+label.Finding(f))
			}
		}

		for _, warning := range warnings(res) {
			reasons = append(reasons, "warning: "+warning)
		}

		err := WriteSummarySection(w, runTitle(res), res.Word(), MarkdownList(reasons), text.String())
		if err != nil {
			return err
		}
	}
	return nil
}

// MarkdownList returns the texts that are not empty as a Markdown list.
func MarkdownList(texts []string) (list string) {
	for _, text := range texts {
		list += plaintext.PrefixLines("- ", plaintext.EscapeMarkdown(strings.ReplaceAll(text, "\n", " ")))
	}
	return list
}

// WriteSummarySection writes one verdict of a summary. The body is Markdown, and the details are
// plain text. Both end with a newline.
func WriteSummarySection(w io.Writer, title, verdict, body, details string) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s: %s\n\n%s", plaintext.EscapeMarkdown(title), verdict, body)
	fence := fenceFor(details, "```")
	fmt.Fprintf(&b, "\n<details><summary>details</summary>\n\n%stext\n%s%s\n\n</details>\n\n",
		fence, plaintext.EscapeMultiline(details), fence)
	if _, err := w.Write(b.Bytes()); err != nil {
		return fmt.Errorf("write summary: %w", err)
	}
	return nil
}

// runTitle returns a run's name in a list of runs.
func runTitle(res harness.Result) string {
	name := cmp.Or(res.Plan.Suite, "history")
	if res.Plan.Backend != "" {
		name += " on " + describeBackend(res.Plan.Backend)
	}
	return plaintext.Line(name)
}
